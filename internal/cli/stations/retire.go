package stations

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// retireCommand returns "assay stations retire".
func retireCommand(a *cli.App) *cobra.Command {
	req := &assayv1.RemoveStationRequest{}
	cmd := &cobra.Command{
		Use:   "retire LINE/STATION",
		Short: "Take a station that is no longer used off the list",
		Long: "Retire a station that has no camera and no PLC. Its job order and its alarms end. Its results stay, and\n" +
			"its findings stop their parts until a person ends them.\n\n" + cli.ExitStatusHelp,
		Example: "  assay stations retire line-1/aoi --reason \"the line was dismantled\"",
		Args:    cli.Args(1, 1, "a station as LINE/STATION"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if req.Line, req.Station, err = cli.ParseStation(args); err != nil {
				return err
			}
			return cli.Call(a, cmd, "retire the station", assayv1.NewSetupServiceClient,
				func(ctx context.Context, c client) error {
					resp, err := c.RemoveStation(ctx, req)
					if err == nil && a.JSON {
						return a.PrintProto(resp)
					}
					if err == nil {
						fmt.Fprintf(a.Out, "Station %s is retired.\n", cli.Sanitize(args[0]))
					}
					return err
				})
		},
	}
	cmd.Flags().StringVar(&req.Reason, "reason", "", "reason, for the audit log")
	cmd.Flags().StringVar(&req.By, "by", cli.CurrentUser(), "your name, for the audit log")
	return cmd
}
