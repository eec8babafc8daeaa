// Package challenges has "assay challenges": the stations' checks with master parts.
package challenges

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/containments"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type client = assayv1.ChallengeServiceClient

// Command returns "assay challenges".
func Command(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "challenges [LINE/STATION]",
		Short: "Show whether each station has proved itself with its master parts",
		Long: "Show the checks with master parts that the recipes' key challenge asks for, and what to do next.\n" +
			"A station is listed from its first frame with such a recipe.\n\n" + cli.ExitStatusHelp,
		Example: "  assay challenges\n" +
			"  assay challenges history line-1/aoi",
		Args: cli.Args(0, 1, "a station as LINE/STATION, or none"),
		RunE: func(cmd *cobra.Command, args []string) error {
			all, err := list(a, cmd, args)
			if err != nil {
				return err
			}
			return printChallenges(a, all)
		},
	}
	cmd.AddCommand(historyCommand(a), holdCommand(a), resumeCommand(a))
	return cmd
}

func list(a *cli.App, cmd *cobra.Command, args []string) (all []*assayv1.Challenge, err error) {
	req := &assayv1.ListChallengesRequest{}
	if req.Line, req.Station, err = cli.ParseStation(args); err != nil {
		return nil, err
	}
	err = cli.Call(
		a,
		cmd,
		"list challenges",
		assayv1.NewChallengeServiceClient,
		func(ctx context.Context, c client) error {
			resp, err := c.ListChallenges(ctx, req)
			all = resp.GetChallenges()
			return err
		},
	)
	return all, err
}

func historyCommand(a *cli.App) *cobra.Command {
	req := &assayv1.ListChallengeEventsRequest{}
	cmd := &cobra.Command{
		Use:     "history [LINE/STATION]",
		Short:   "Show each run of a master and each check, the latest first",
		Long:    "Show each run of a master with what it proved, and each check.\n\n" + cli.ExitStatusHelp,
		Example: "  assay challenges history line-1/aoi --limit 20",
		Args:    cli.Args(0, 1, "a station as LINE/STATION, or none"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if req.Line, req.Station, err = cli.ParseStation(args); err != nil {
				return err
			}
			return cli.Call(a, cmd, "list the history", assayv1.NewChallengeServiceClient,
				func(ctx context.Context, c client) error {
					resp, err := c.ListChallengeEvents(ctx, req)
					if err != nil {
						return err
					}
					return printEvents(a, resp.GetEvents())
				})
		},
	}
	cmd.Flags().Int32Var(&req.PageSize, "limit", 100, "events to show, at most 1000")
	return cmd
}

func holdCommand(a *cli.App) *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use:   "hold LINE/STATION",
		Short: "Hold all parts between a station's last good check and its failed one",
		Long: "Hold all parts that a station inspected between its last good check and its last failed one, as one\n" +
			"containment. Without --reason it is a dry run. 'assay containments undo' withdraws the holds.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay challenges hold line-1/aoi\n" +
			"  assay challenges hold line-1/aoi --reason \"the ring light had failed\"",
		Args: cli.Args(1, 1, "a station as LINE/STATION"),
		RunE: func(cmd *cobra.Command, args []string) error {
			all, err := list(a, cmd, args)
			if err != nil {
				return err
			}
			scope := suspectScope(all)
			switch {
			case scope == nil:
				return fmt.Errorf("no check of %s has failed: 'assay containments hold' holds any time range", args[0])
			case reason == "":
				return containments.Hold(a, cmd, scope)
			}
			return containments.HoldAndApply(a, cmd, scope, reason)
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "hold the parts; operators see it beside each held image")
	return cmd
}

// suspectScope returns the parts that the last failed check of one station has put in doubt, or nil. It includes the
// ranges of other recipes whose checks are still failed.
func suspectScope(all []*assayv1.Challenge) *assayv1.ContainmentScope {
	var scope *assayv1.ContainmentScope
	for _, c := range all {
		if r := c.GetSuspect(); r != nil && r.GetTo().AsTime().After(scope.GetTo().AsTime()) {
			scope = &assayv1.ContainmentScope{
				Line:    c.GetLine(),
				Station: c.GetStation(),
				From:    r.GetFrom(),
				To:      r.GetTo(),
			}
		}
	}
	for _, c := range all {
		if from := c.GetSuspect().GetFrom(); hasFailed(c) && from.AsTime().Before(scope.GetFrom().AsTime()) {
			scope.From = from
		}
	}
	return scope
}

func resumeCommand(a *cli.App) *cobra.Command {
	req := &assayv1.ResumeStationRequest{}
	cmd := &cobra.Command{
		Use:   "resume LINE/STATION",
		Short: "Let a station go on without a good check, if a master is lost or damaged",
		Long: "End a station's failed and overdue checks without a good one. The audit log marks this as an\n" +
			"override. The parts that the station inspected while it was stopped stay refused.\n\n" + cli.ExitStatusHelp,
		Example: "  assay challenges resume line-1/aoi --reason \"MASTER-NG is broken; checked with a scrap part\"",
		Args:    cli.Args(1, 1, "a station as LINE/STATION"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if req.Line, req.Station, err = cli.ParseStation(args); err != nil {
				return err
			}
			if req.GetReason() == "" {
				return fmt.Errorf("%w: say why with --reason", usage.Err)
			}
			return cli.Call(
				a,
				cmd,
				"resume",
				assayv1.NewChallengeServiceClient,
				func(ctx context.Context, c client) error {
					resp, err := c.ResumeStation(ctx, req)
					if err != nil {
						return err
					}
					if !a.JSON {
						fmt.Fprintf(
							a.Out,
							"%s goes on without a good check. The audit log marks the override.\n",
							args[0],
						)
						if len(resp.GetChallenges()) == 0 {
							return nil
						}
					}
					return printChallenges(a, resp.GetChallenges())
				},
			)
		},
	}
	cmd.Flags().StringVar(&req.Reason, "reason", "", "why the station may go on (required)")
	cmd.Flags().StringVar(&req.By, "by", cli.CurrentUser(), "who decides")
	return cmd
}
