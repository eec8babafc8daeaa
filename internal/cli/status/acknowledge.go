package status

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxAcknowledged is the maximum number of alarm IDs in one AcknowledgeAlarms request.
const maxAcknowledged = 200

func acknowledgeCommand(a *cli.App) *cobra.Command {
	var all bool
	var by string
	filter := &assayv1.ListAlarmsRequest{}
	cmd := &cobra.Command{
		Use:     "ack [ID...]",
		Aliases: []string{"acknowledge"},
		Short:   "Record that you have seen active alarms",
		Long: "Record that you have seen active alarms. They stay active until their cause is gone, except that\n" +
			"acknowledging ends the alarms expiry_corrected and rollback_passes_defects.\n" +
			"An ID is the beginning of an alarm's id, as 'assay alarms' shows it.\n\n" + cli.ExitStatusHelp,
		Example: "  assay alarms ack 0c9a1c52\n" +
			"  assay alarms ack --all --line line-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			if all == (len(args) > 0) {
				return fmt.Errorf("%w: give either the ids that 'assay alarms' shows, or --all", usage.Err)
			}
			return cli.Call(a, cmd, "acknowledge alarms", assayv1.NewAlarmServiceClient,
				func(ctx context.Context, c assayv1.AlarmServiceClient) error {
					active, err := c.ListAlarms(ctx, filter)
					if err != nil {
						return err
					}
					ids, err := selectAlarms(active.GetAlarms(), args, filter)
					if err != nil {
						return err
					}
					var done []*assayv1.Alarm
					for part := range slices.Chunk(ids, maxAcknowledged) {
						resp, err := c.AcknowledgeAlarms(ctx, &assayv1.AcknowledgeAlarmsRequest{Ids: part, By: by})
						if err != nil {
							return err
						}
						done = append(done, resp.GetAlarms()...)
					}
					return printAlarms(a, done, "No alarm is active.")
				})
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "acknowledge all active alarms, or those of --line and --station")
	cmd.Flags().StringVar(&filter.Line, "line", "", "only the alarms of this line")
	cmd.Flags().StringVar(&filter.Station, "station", "", "only the alarms of this station")
	cmd.Flags().StringVar(&by, "by", cli.CurrentUser(), "your name (ignored if you use a credential)")
	return cmd
}

// selectAlarms expands the ID prefixes that the user typed into full alarm IDs. With no prefixes, it selects all active
// alarms. If filter names a line or station, plant-wide alarms are left out.
func selectAlarms(active []*assayv1.Alarm, prefixes []string, filter *assayv1.ListAlarmsRequest) ([]string, error) {
	var all, ids []string
	for _, alarm := range active {
		if alarm.GetStation() != "" || filter.GetLine()+filter.GetStation() == "" {
			all = append(all, alarm.GetId())
		}
	}
	if len(prefixes) == 0 {
		return all, nil
	}
	for _, prefix := range prefixes {
		found := slices.DeleteFunc(slices.Clone(all), func(id string) bool { return !strings.HasPrefix(id, prefix) })
		if len(found) != 1 || prefix == "" {
			return nil, fmt.Errorf("%d active alarms have the id %q: give one that 'assay alarms' shows",
				len(found), prefix)
		}
		ids = append(ids, found[0])
	}
	return ids, nil
}

func forgetCameraCommand(a *cli.App) *cobra.Command {
	req := &assayv1.ForgetCameraRequest{}
	cmd := &cobra.Command{
		Use:   "forget-camera LINE/STATION/CAMERA",
		Short: "Clear the alarm of a camera that was removed for good",
		Long: "Clear the alarm of a camera whose client has vanished and will not return.\n" +
			"The camera is watched again when it connects.\n\n" + cli.ExitStatusHelp,
		Example: "  assay alarms forget-camera line-1/station-1/top --reason 'station dismantled'",
		Args:    cli.Args(1, 1, "LINE/STATION/CAMERA"),
		RunE: func(cmd *cobra.Command, args []string) error {
			names := strings.SplitN(args[0], "/", 3)
			if len(names) != 3 {
				return fmt.Errorf("%w: %q names no camera: write LINE/STATION/CAMERA", usage.Err, args[0])
			}
			req.Line = names[0]
			req.Station = names[1]
			req.Camera = names[2]
			return cli.Call(a, cmd, "forget camera", assayv1.NewAlarmServiceClient,
				func(ctx context.Context, c assayv1.AlarmServiceClient) error {
					_, err := c.ForgetCamera(ctx, req)
					if err == nil {
						fmt.Fprintf(a.Out, "Camera %s is no longer expected.\n", args[0])
					}
					return err
				})
		},
	}
	cmd.Flags().StringVar(&req.By, "by", cli.CurrentUser(), "your name (ignored if you use a credential)")
	cmd.Flags().StringVar(&req.Reason, "reason", "", "reason, for the audit log")
	return cmd
}
