package status

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// AlarmsCommand returns "assay alarms".
func AlarmsCommand(a *cli.App) *cobra.Command {
	var history bool
	req := &assayv1.ListAlarmEventsRequest{}
	cmd := &cobra.Command{
		Use:   "alarms",
		Short: "Show the active alarms, or past ones (--history)",
		Long: "Show the active alarms. --history shows when alarms were raised and cleared, the latest first.\n" +
			"camera_away, disk_space, consumer_failing and unobserved are on by default. The plant's setting\n" +
			"alarms.rules turns these off, and others on.\n\n" + cli.ExitStatusHelp,
		Example: "  assay alarms\n" +
			"  assay alarms --history --line line-1",
		Args: cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			conn, err := a.Dial()
			if err != nil {
				return err
			}
			defer conn.Close()
			ctx, cancel := cli.CallContext(cmd.Context())
			defer cancel()
			client := assayv1.NewAlarmServiceClient(conn)
			if history {
				resp, err := client.ListAlarmEvents(ctx, req)
				if err != nil {
					return a.WrapError("list alarm events", err)
				}
				return printAlarms(a, resp.GetEvents(), "No alarm was recorded.")
			}
			resp, err := client.ListAlarms(ctx,
				&assayv1.ListAlarmsRequest{Line: req.GetLine(), Station: req.GetStation()})
			if err != nil {
				return a.WrapError("list alarms", err)
			}
			return printAlarms(a, resp.GetAlarms(), "No alarm is active.")
		},
	}
	cmd.Flags().BoolVar(&history, "history", false, "show each raise and clear instead of the active alarms")
	cmd.Flags().StringVar(&req.Line, "line", "", "only alarms that concern this line")
	cmd.Flags().StringVar(&req.Station, "station", "", "only alarms that concern this station")
	cmd.Flags().Int32Var(&req.PageSize, "limit", 100, "events to show with --history, at most 1000")
	cmd.AddCommand(acknowledgeCommand(a), forgetCameraCommand(a))
	return cmd
}

func printAlarms(a *cli.App, alarms []*assayv1.Alarm, emptyText string) error {
	if len(alarms) == 0 && !a.JSON {
		fmt.Fprintln(a.Out, emptyText)
	}
	for _, alarm := range alarms {
		if !a.JSON {
			fmt.Fprintf(a.Out, "%.8s  %s  %-7s  %s\n", alarm.GetId(),
				cli.FormatTimestamp(cmp.Or(alarm.GetClearedAt(), alarm.GetRaisedAt())),
				proto.EnumName(alarm.GetState()), describeAlarm(alarm))
		} else if err := a.PrintProto(alarm); err != nil {
			return err
		}
	}
	return nil
}

func describeAlarm(a *assayv1.Alarm) string {
	where := ""
	if a.GetStation() != "" {
		where = " at " + a.GetLine() + "/" + a.GetStation()
	}
	text := a.GetKind() + where + ": " + a.GetMessage()
	if a.GetAcknowledgedBy() != "" {
		text += fmt.Sprintf(" (acknowledged by %s at %s)",
			a.GetAcknowledgedBy(), cli.FormatTimestamp(a.GetAcknowledgedAt()))
	}
	return cli.Sanitize(text)
}
