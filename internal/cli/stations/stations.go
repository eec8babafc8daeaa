// Package stations implements "assay stations". The command lists stations and switches them between setup and
// production. It also confirms, with a known good part, that a recipe's tools measure correctly on a given camera.
package stations

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type client = assayv1.SetupServiceClient

// Command returns "assay stations".
func Command(a *cli.App) *cobra.Command {
	req := &assayv1.ListStationsRequest{}
	cmd := &cobra.Command{
		Use:   "stations [LINE/STATION]",
		Short: "List the stations with mode, job order and cameras, or show one with its PLC's handshake",
		Long: "List the stations that have a mode, a job order, a camera or a PLC, or had parts in the last seven\n" +
			"days. If you name a station, the latest requests from its line controller are shown too.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay stations\n" +
			"  assay stations line-1/aoi",
		Args: cli.Args(0, 1, "a station as LINE/STATION, or none"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if req.Line, req.Station, err = cli.ParseStation(args); err != nil {
				return err
			}
			return cli.Call(a, cmd, "list stations", assayv1.NewSetupServiceClient,
				func(ctx context.Context, c client) error {
					resp, err := c.ListStations(ctx, req)
					if err == nil && req.GetRetired() && len(resp.GetStations()) == 0 && !a.JSON {
						fmt.Fprintln(a.Out, "No station is retired.")
						return nil
					}
					if err != nil {
						return err
					}
					return printStations(a, resp.GetStations()...)
				})
		},
	}
	setup := modeCommand(a, assayv1.StationMode_STATION_MODE_SETUP, &cobra.Command{
		Use:   "setup LINE/STATION",
		Short: "Switch a station to setup mode, in which no part passes",
		Long: "Switch a station to setup mode. In this mode, the camera, the PLC and the interlock let no part\n" +
			"pass. The station's frames are kept for a short time, so that you can view them and teach from\n" +
			"them. They are left out of the review queue, the yield and all deliveries.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay stations setup line-1/aoi --reason \"a new lens\"",
	})
	live := modeCommand(a, assayv1.StationMode_STATION_MODE_PRODUCTION, &cobra.Command{
		Use:   "live LINE/STATION",
		Short: "End a station's setup mode",
		Long: "End a station's setup mode. Images that are taken after the command returns count as production.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay stations live line-1/aoi --reason \"ten good and two bad parts were judged right\"",
	})
	cmd.Flags().BoolVar(&req.Retired, "retired", false, "list the retired stations instead")
	cmd.AddCommand(setup, live, retireCommand(a), bindingsCommand(a), confirmCommand(a))
	return cmd
}

// modeCommand adds flags and a RunE function to cmd, so that the command switches a station to the given mode.
func modeCommand(a *cli.App, mode assayv1.StationMode, cmd *cobra.Command) *cobra.Command {
	req := &assayv1.SetStationModeRequest{Mode: mode}
	cmd.Args = cli.Args(1, 1, "a station as LINE/STATION")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if req.Line, req.Station, err = cli.ParseStation(args); err != nil {
			return err
		}
		if req.GetReason() == "" {
			return fmt.Errorf("%w: say why with --reason", usage.Err)
		}
		return cli.Call(a, cmd, "switch the station", assayv1.NewSetupServiceClient,
			func(ctx context.Context, c client) error {
				resp, err := c.SetStationMode(ctx, req)
				if err != nil {
					return err
				}
				return printStations(a, resp.GetStation())
			})
	}
	cmd.Flags().StringVar(&req.Reason, "reason", "", "reason, for the audit log (required)")
	cmd.Flags().StringVar(&req.By, "by", cli.CurrentUser(), "your name, for the audit log")
	return cmd
}
