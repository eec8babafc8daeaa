package recipes

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/internal/cli"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// saveDraft saves recipe files and model versions on the node as one draft, without activating them.
func saveDraft(
	a *cli.App,
	cmd *cobra.Command,
	files []recipeFile,
	models []string,
	flags cli.ChangeFlags,
) (*assayv1.Draft, error) {
	var messages []*assayv1.ApplyRecipeRequest
	for _, f := range files {
		more := cli.RecipeMessages(f.recipe, f.text)
		more[0].Base = flags.BaseOf(f.text)
		messages = append(messages, more...)
	}
	conn, err := a.Dial()
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(cmd.Context(), changeTimeout)
	defer cancel()
	req := &assayv1.SaveDraftRequest{Models: models, By: flags.By, Reason: flags.Reason}
	return a.SaveDraft(ctx, conn, req, messages)
}

// releaseFiles releases a draft that was saved from the files, and updates their first lines.
func releaseFiles(a *cli.App, cmd *cobra.Command, files []recipeFile, req *assayv1.ReleaseDraftRequest) error {
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(cmd.Context(), changeTimeout)
	defer cancel()
	resp, err := assayv1.NewDraftServiceClient(conn).ReleaseDraft(ctx, req)
	if err != nil {
		return a.WrapError("release draft "+req.GetId(), err)
	}
	for _, r := range resp.GetRecipes() {
		for _, f := range files {
			if f.recipe.Name == r.GetName() {
				cli.UpdateBaseLine(cmd, f.path, f.text, r.GetNumber())
			}
		}
	}
	if a.JSON {
		return a.PrintProto(resp)
	}
	return PrintRelease(a, req.GetId(), resp)
}

func printSavedDraft(a *cli.App, d *assayv1.Draft) error {
	if a.JSON {
		return a.PrintProto(d)
	}
	_, err := fmt.Fprintf(a.Out, "Draft %s is saved: %s. Nothing has changed on the line.\n"+
		"To test it:    assay replay %[1]s\nTo release it: assay recipes release %[1]s --reason TEXT\n",
		d.GetId(), labelOf(d))
	printStale(a, d)
	return err
}

func releaseCommand(a *cli.App) *cobra.Command {
	req := &assayv1.ReleaseDraftRequest{}
	cmd := &cobra.Command{
		Use:   "release DRAFT",
		Short: "Make a draft active on all nodes",
		Long: "Make a draft active on all nodes. Its recipes and model versions are activated together, or not at\n" +
			"all. DRAFT is an id from 'assay drafts', a recipe file, or MODEL@VERSION.\n\n" +
			"The gate blocks a draft that would pass a confirmed defect. The command then prints the misses and\n" +
			"false calls before and after the draft, and lists the newly missed images. If the gain is worth it,\n" +
			"name each of them with --accept. The gate also blocks a draft whose false calls rise sharply, whose\n" +
			"model has forgotten images, or whose thresholds belong to another model version. You can accept each\n" +
			"of these objections on its own. If the active revision has a release rule, the draft also needs a\n" +
			"report from 'assay replay' that meets the rule, whatever you accept. See\n" +
			"docs/how-to/release.md.\n\n" + cli.ExitStatusHelp,
		Example: "  assay recipes release 3f9a1c07be42 --reason \"fewer false calls on the new lot\"",
		Args:    cli.Args(1, 1, "one draft"),
		RunE: func(cmd *cobra.Command, args []string) error {
			conn, err := a.Dial()
			if err != nil {
				return err
			}
			defer conn.Close()
			ctx, cancel := context.WithTimeout(cmd.Context(), changeTimeout)
			defer cancel()
			text, notAFile := os.ReadFile(args[0])
			if req.Id, err = a.ResolveDraft(ctx, conn, args[0], req.GetBy(), req.GetReason()); err != nil {
				return err
			}
			resp, err := assayv1.NewDraftServiceClient(conn).ReleaseDraft(ctx, req)
			if status.Code(err) == codes.FailedPrecondition && !a.JSON {
				// If this call fails, the refusal below still says what to do.
				check, _ := assayv1.NewDraftServiceClient(conn).
					CheckDraft(ctx, &assayv1.CheckDraftRequest{Id: req.GetId()})
				cli.PrintTradeOff(ctx, a.Out, conn, req.GetId(), check.GetObjections())
			}
			if err != nil {
				return a.WrapError("release", err)
			}
			if notAFile == nil && len(resp.GetRecipes()) == 1 {
				cli.UpdateBaseLine(cmd, args[0], text, resp.GetRecipes()[0].GetNumber())
			}
			if a.JSON {
				return a.PrintProto(resp)
			}
			return PrintRelease(a, req.GetId(), resp)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&req.By, "by", cli.CurrentUser(), "your name (ignored if you use a credential)")
	flags.StringVar(&req.Reason, "reason", "", cli.ProductReasonHelp)
	flags.BoolVar(&req.Override, "override", false, cli.OverrideHelp)
	flags.StringArrayVar(&req.Accept, "accept", nil, cli.AcceptHelp)
	return cmd
}

func printNotes(a *cli.App, title string, notes []*assayv1.Problem) {
	for _, note := range notes {
		fmt.Fprintf(a.Out, "%s: %s\n", title, cli.OneLine(note.GetText()))
	}
}

// PrintRelease says what the release of the draft with the given ID has changed.
func PrintRelease(a *cli.App, id string, resp *assayv1.ReleaseDraftResponse) error {
	if len(resp.GetRecipes())+len(resp.GetModels()) == 0 {
		_, err := fmt.Fprintf(a.Out, "Nothing has changed: all of draft %s is active already.\n", id)
		return err
	}
	fmt.Fprintf(a.Out, "Draft %s is released.\n", id)
	for _, m := range resp.GetModels() {
		fmt.Fprintf(a.Out, "%s@%s is active\n", cli.Sanitize(m.GetName()), cli.Sanitize(m.GetVersion()))
	}
	if len(resp.GetRecipes()) == 0 {
		fmt.Fprintln(a.Out, cli.KeptThresholds)
	}
	printNotes(a, "Note", resp.GetNotes())
	for _, warning := range resp.GetWarnings() {
		fmt.Fprintf(a.Out, "Warning: %s\n", cli.OneLine(warning))
	}
	for _, r := range resp.GetRecipes() {
		if err := a.PrintChange(r, true); err != nil {
			return err
		}
	}
	return nil
}
