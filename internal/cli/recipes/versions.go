package recipes

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func versionsCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "versions RECIPE",
		Short: "List a product's releases, whether they changed a check, a threshold or a model",
		Long: "List a product's releases, the latest first. 'assay recipes restore' goes back to one of them.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay recipes versions cups",
		Args:    cli.Args(1, 1, "the name of a recipe"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return cli.Call(a, cmd, "list the releases", assayv1.NewDraftServiceClient,
				func(ctx context.Context, c assayv1.DraftServiceClient) error {
					resp, err := c.ListReleases(ctx, &assayv1.ListReleasesRequest{Name: args[0]})
					if err != nil {
						return err
					}
					if a.JSON {
						return a.PrintProto(resp)
					}
					return a.PrintGrid([]cli.Column{
						{Name: "RELEASE"},
						{Name: "CHANGED"},
						{Name: "REVISION", DropPriority: 3},
						{Name: "MODELS"},
						{Name: "TIME", DropPriority: 2},
						{Name: "BY", DropPriority: 1},
						{Name: "REASON"},
					}, proto.MapSlice(resp.GetReleases(), releaseRow))
				})
		},
	}
}

func releaseRow(r *assayv1.Release) []string {
	var changed, versions []string
	if r.GetChecksChanged() {
		changed = append(changed, "checks")
	}
	if r.GetThresholdsChanged() {
		changed = append(changed, "thresholds")
	}
	if r.GetModelChanged() {
		changed = append(changed, "model")
	}
	for _, m := range r.GetModels() {
		versions = append(versions, m.GetName()+"@"+m.GetVersion())
	}
	return []string{
		fmt.Sprint(r.GetNumber()),
		cli.OrDash(strings.Join(changed, ",")),
		fmt.Sprint(r.GetRevision()),
		cli.OrDash(strings.Join(versions, ",")),
		cli.FormatTimestamp(r.GetTime()),
		r.GetAuthor(),
		cli.OneLine(r.GetReason()),
	}
}

func restoreCommand(a *cli.App) *cobra.Command {
	req := &assayv1.RestoreReleaseRequest{}
	cmd := &cobra.Command{
		Use:   "restore RECIPE",
		Short: "Go back to the recipe and the models of an earlier release",
		Long: "Undo a product's latest release. This also brings a retired recipe back. If somebody has gone back\n" +
			"already, nothing changes.\n\n" +
			"The node first tries the defects that were confirmed since, for at most five seconds. If one would\n" +
			"pass or stays untried, the command says so, and changes nothing without --override. Afterwards the\n" +
			"node replays all confirmed defects, and raises an alarm if one passes.\n\n" +
			"With --to, restore a release from 'assay recipes versions'. Going back by more than one release passes\n" +
			"the gate like any other change.\n\n" + cli.ExitStatusHelp,
		Example: "  assay recipes restore cups --reason \"the new model flags the new lot\"\n" +
			"  assay recipes restore cups --to 3 --reason \"the old supplier is back\"",
		Args: cli.Args(1, 1, "the name of a recipe"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Name = args[0]
			conn, err := a.Dial()
			if err != nil {
				return err
			}
			defer conn.Close()
			ctx, cancel := context.WithTimeout(cmd.Context(), changeTimeout)
			defer cancel()
			client := assayv1.NewDraftServiceClient(conn)
			history, err := client.ListReleases(ctx, &assayv1.ListReleasesRequest{Name: req.GetName()})
			if err != nil {
				return a.WrapError("list the releases", err)
			}
			latest := history.GetReleases()[0]
			// If two people react to the same problem, the second must not bring back what the first has withdrawn.
			if req.GetTo() == 0 && latest.GetRollback() {
				return fmt.Errorf(
					"%s has gone back already (%s), so nothing is changed: for another release, give --to",
					cli.Sanitize(latest.GetAuthor()),
					cli.OneLine(latest.GetReason()),
				)
			}
			req.Base = latest.GetNumber()
			req.To = cmp.Or(req.GetTo(), req.GetBase()-1)
			resp, err := client.RestoreRelease(ctx, req)
			if err != nil {
				return a.WrapError("restore", err)
			}
			if a.JSON {
				return a.PrintProto(resp)
			}
			fmt.Fprintf(a.Out, "The recipe and the models of release %d are active.\n", req.GetTo())
			printNotes(a, "Warning", resp.GetNotes())
			return a.PrintWarning(strings.Join(resp.GetWarnings(), "; "))
		},
	}
	flags := cmd.Flags()
	flags.Int32Var(&req.To, "to", 0, "the number of the release (default: the one before the latest)")
	flags.StringVar(&req.By, "by", cli.CurrentUser(), "your name (ignored if you use a credential)")
	flags.StringVar(&req.Reason, "reason", "", cli.ProductReasonHelp)
	flags.BoolVar(&req.Override, "override", false, cli.OverrideHelp)
	return cmd
}
