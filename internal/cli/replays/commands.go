package replays

import (
	"context"
	"fmt"
	"math"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const replayArg = "the id of a replay"

func listCommand(a *cli.App) *cobra.Command {
	req := &assayv1.ListReplaysRequest{}
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List replays, the newest first",
		Long:    "List replays with their progress, the newest first.\n\n" + cli.ExitStatusHelp,
		Example: "  assay replay list --recipe cups",
		Args:    cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cli.Call(a, cmd, "list replays", assayv1.NewReplayServiceClient,
				func(ctx context.Context, c assayv1.ReplayServiceClient) error {
					resp, err := c.ListReplays(ctx, req)
					if err != nil {
						return err
					}
					return printList(a, resp.GetReplays())
				})
		},
	}
	cmd.Flags().StringVar(&req.Recipe, "recipe", "", "only those of this recipe")
	cmd.Flags().StringVar(&req.Draft, "draft", "", "only those of the draft with this id")
	cmd.Flags().Int32Var(&req.PageSize, "limit", 20, "how many to list, up to 1000")
	return cmd
}

func printList(a *cli.App, all []*assayv1.Replay) error {
	var rows [][]string
	for _, r := range all {
		if a.JSON {
			if err := a.PrintProto(r); err != nil {
				return err
			}
		}
		changed := "-"
		if r.GetReport() != nil {
			changed = fmt.Sprint(r.GetReport().GetChanged())
		}
		rows = append(rows, []string{
			r.GetId(), cli.FormatTimestamp(r.GetStartedAt()), r.GetDraft().GetRecipe().GetName(),
			cli.OrDash(r.GetDraftId()), proto.EnumName(r.GetState()), progress(r), changed, cli.OrDash(r.GetPurpose()),
			r.GetSource(),
		})
	}
	switch {
	case a.JSON:
		return nil
	case len(rows) == 0:
		_, err := fmt.Fprintln(a.Out, "There is no replay. Start one with 'assay replay DRAFT'.")
		return err
	}
	return a.PrintGrid([]cli.Column{
		{Name: "REPLAY"},
		{Name: "STARTED", DropPriority: 1},
		{Name: "RECIPE"},
		{Name: "DRAFT"},
		{Name: "STATE"},
		{Name: "IMAGES"},
		{Name: "CHANGED"},
		{Name: "FOR", DropPriority: 2},
		{Name: "ON"},
	}, rows)
}

func showCommand(a *cli.App) *cobra.Command {
	s := &session{app: a}
	var wait bool
	cmd := &cobra.Command{
		Use:   "show ID",
		Short: "Show a replay's report, or its progress",
		Long: "Show the stored report of a replay, or how far it has come.\n\n" +
			"Exit status: 0 it runs or is done, 1 an error or it ended without a report, 2 wrong usage.",
		Example: "  assay replay show r-5f0c2a91d7 --wait",
		Args:    cli.Args(1, 1, replayArg),
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.with(cmd, func(ctx context.Context) error {
				call, cancel := cli.CallContext(ctx)
				defer cancel()
				resp, err := s.client.GetReplay(call, &assayv1.GetReplayRequest{Id: args[0]})
				if err != nil {
					return a.WrapError("read the replay", err)
				}
				r := resp.GetReplay()
				if wait {
					if r, err = s.follow(ctx, r); err != nil {
						return err
					}
				}
				return s.print(ctx, r)
			})
		},
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "follow a running replay until it ends")
	return cmd
}

func imagesCommand(a *cli.App) *cobra.Command {
	s := &session{app: a}
	var name string
	cmd := &cobra.Command{
		Use:   "images ID",
		Short: "List all changed results of a replay, or its other images",
		Long: "List the images of a replay with both verdicts. With --json each has both judgements.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay replay images r-5f0c2a91d7\n" +
			"  assay replay images r-5f0c2a91d7 --state missing",
		Args: cli.Args(1, 1, replayArg),
		RunE: func(cmd *cobra.Command, args []string) error {
			state := proto.ParseReplayImageState(name)
			if state == 0 && name != "all" {
				return fmt.Errorf("%w: --state %q: give changed, missing, unjudged, same, open or all", usage.Err, name)
			}
			return s.with(cmd, func(ctx context.Context) error {
				return s.printImages(ctx, args[0], state, math.MaxInt)
			})
		},
	}
	cmd.Flags().StringVar(&name, "state", "changed", "changed, missing, unjudged, same, open or all")
	return cmd
}

func cancelCommand(a *cli.App) *cobra.Command {
	req := &assayv1.CancelReplayRequest{}
	cmd := &cobra.Command{
		Use:     "cancel ID",
		Aliases: []string{"stop"},
		Short:   "Stop a running replay",
		Long: "Stop a replay on all nodes. A replay started with --live keeps its report. Any other replay ends\n" +
			"without a report.\n\n" + cli.ExitStatusHelp,
		Example: "  assay replay cancel r-5f0c2a91d7",
		Args:    cli.Args(1, 1, replayArg),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Id = args[0]
			return cli.Call(a, cmd, "cancel the replay", assayv1.NewReplayServiceClient,
				func(ctx context.Context, c assayv1.ReplayServiceClient) error {
					resp, err := c.CancelReplay(ctx, req)
					if err != nil {
						return err
					}
					if a.JSON {
						return a.PrintProto(resp.GetReplay())
					}
					if resp.GetReplay().GetLive() != nil {
						_, err = fmt.Fprintf(a.Out, "Replay %s has ended. See 'assay replay show %[1]s'.\n",
							req.GetId())
						return err
					}
					_, err = fmt.Fprintf(a.Out, "Replay %s is cancelled after %s images.\n", req.GetId(),
						progress(resp.GetReplay()))
					return err
				})
		},
	}
	cmd.Flags().StringVar(&req.By, "by", cli.CurrentUser(), "your name (ignored if you use a credential)")
	return cmd
}
