// Package challenges implements "assay challenges".
package challenges

import (
	"context"
	"fmt"
	"strings"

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
		Short: "Show whether each station has passed its test with known good and bad parts",
		Long: "Show the state of each station's challenge, and what to do next. A challenge tests a station with\n" +
			"known good and bad parts, called challenge parts. A station is listed once it has inspected a\n" +
			"frame with a recipe that has the key 'challenge'.\n\n" + cli.ExitStatusHelp,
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
	cmd.AddCommand(historyCommand(a), holdCommand(a), freeCommand(a), resumeCommand(a))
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
		Short:   "Show past challenges and the runs of challenge parts, the latest first",
		Long:    "Show past challenges, and the outcome of each run of a challenge part.\n\n" + cli.ExitStatusHelp,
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
		Use:   "hold LINE/STATION [ID]",
		Short: "Put the suspect parts of a failed challenge on hold",
		Long: "Put the suspect parts of a failed challenge on hold, so that operators decide on each. Parts are\n" +
			"suspect if the station inspected them between its last good challenge and the failed one.\n\n" +
			"Without --reason, this is a dry run that only lists the parts. The holds form one containment. If\n" +
			"you undo it with 'assay containments undo', the parts become suspect again. If several failed\n" +
			"challenges have suspect parts, give the ID that 'assay challenges' shows.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay challenges hold line-1/aoi\n" +
			"  assay challenges hold line-1/aoi --reason \"the ring light had failed\"",
		Args: cli.Args(1, 2, suspectArgs),
		RunE: func(cmd *cobra.Command, args []string) error {
			_, scope, err := findSuspects(a, cmd, args)
			switch {
			case err != nil:
				return err
			case reason == "":
				return containments.Hold(a, cmd, scope)
			}
			return containments.HoldAndApply(a, cmd, scope, reason)
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "",
		"reason that operators see beside each held image; omit it for a dry run")
	return cmd
}

const suspectArgs = "a station as LINE/STATION, and the id of a failed challenge"

// findSuspects returns the ID and scope of a suspect range: the parts that a station may have misjudged before it
// failed a challenge. args[0] is the station. args[1] is the range's ID, and may be omitted if the station has only one
// range.
func findSuspects(a *cli.App, cmd *cobra.Command, args []string) (id string, _ *assayv1.ContainmentScope, _ error) {
	all, err := list(a, cmd, args)
	if err != nil {
		return "", nil, err
	}
	var found []*assayv1.SuspectRange
	for _, c := range all {
		for _, r := range c.GetSuspects() {
			if len(args) == 1 || args[1] == r.GetId() {
				found = append(found, r)
			}
		}
	}
	switch {
	case len(found) == 0:
		return "", nil, fmt.Errorf("%s has no suspect parts: see 'assay challenges'", strings.Join(args, " "))
	case len(found) > 1:
		return "", nil, fmt.Errorf("%d failed challenges of %s have suspect parts: name one, as 'assay "+
			"challenges' shows",
			len(found), args[0])
	}
	return found[0].GetId(), &assayv1.ContainmentScope{
		Line:    all[0].GetLine(),
		Station: all[0].GetStation(),
		From:    found[0].GetFrom(),
		To:      found[0].GetTo(),
	}, nil
}

func freeCommand(a *cli.App) *cobra.Command {
	req := &assayv1.FreeSuspectsRequest{}
	cmd := &cobra.Command{
		Use:   "free LINE/STATION ID",
		Short: "Free the suspect parts of a failed challenge",
		Long: "Free the suspect parts of a failed challenge, if you know that the station judged them correctly.\n" +
			"The audit log records this waiver as an override. A stopped station stays stopped, and parts on\n" +
			"hold stay on hold.\n\n" +
			"'assay challenges' shows the ID. The ID is required so that repeating the command cannot free the\n" +
			"parts of a later failure.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay challenges free line-1/aoi ID --reason \"CHECK-GOOD was dusty\"",
		Args:    cli.Args(1, 2, suspectArgs),
		RunE: func(cmd *cobra.Command, args []string) error {
			if req.GetReason() == "" {
				return fmt.Errorf("%w: say why with --reason", usage.Err)
			}
			id, scope, err := findSuspects(a, cmd, args)
			if err != nil {
				return err
			}
			if len(args) == 1 {
				return fmt.Errorf("%w: the ID is missing. For the challenge that failed at %s, give %s "+
					"after the station",
					usage.Err, cli.FormatTimestamp(scope.GetTo()), cli.Sanitize(id))
			}
			req.Id = id
			req.Line = scope.GetLine()
			req.Station = scope.GetStation()
			free := func(ctx context.Context, c client) error {
				resp, err := c.FreeSuspects(ctx, req)
				if err != nil {
					return err
				}
				done := fmt.Sprintf("The suspect parts from %s to %s are freed",
					cli.FormatTimestamp(scope.GetFrom()), cli.FormatTimestamp(scope.GetTo()))
				return printOverride(a, done, resp.GetChallenges())
			}
			return cli.Call(a, cmd, "free", assayv1.NewChallengeServiceClient, free)
		},
	}
	cmd.Flags().StringVar(&req.Reason, "reason", "", "why the parts can be trusted (required)")
	cmd.Flags().StringVar(&req.By, "by", cli.CurrentUser(), "your name, for the audit log")
	return cmd
}

func resumeCommand(a *cli.App) *cobra.Command {
	req := &assayv1.ResumeStationRequest{}
	cmd := &cobra.Command{
		Use:   "resume LINE/STATION",
		Short: "Resume a station without a challenge, if a challenge part is lost or damaged",
		Long: "Let a station resume production although its challenge has failed or is overdue. The audit log\n" +
			"records this as an override. The interlock still refuses the suspect parts, and the parts that\n" +
			"were inspected while the station was stopped.\n\n" +
			"The same command within ten minutes is taken for a retry, and is refused. If the station has\n" +
			"stopped again, give another reason.\n\n" + cli.ExitStatusHelp,
		Example: "  assay challenges resume line-1/aoi --reason \"CHECK-BAD is broken; checked with a scrap part\"",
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
					return printOverride(a, args[0]+" resumes without a passed challenge", resp.GetChallenges())
				},
			)
		},
	}
	cmd.Flags().StringVar(&req.Reason, "reason", "", "why the station may go on (required)")
	cmd.Flags().StringVar(&req.By, "by", cli.CurrentUser(), "your name, for the audit log")
	return cmd
}
