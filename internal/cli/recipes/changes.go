package recipes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// changeTimeout is the time limit for slow calls. The node may have to receive template images, load a model, or
	// test the change on stored images.
	changeTimeout = time.Hour
)

// call connects to the node and passes a RecipeService client to the callback, with a time limit of changeTimeout. An
// error from the callback is prefixed with `action`.
func call(
	a *cli.App,
	cmd *cobra.Command,
	action string,
	do func(context.Context, assayv1.RecipeServiceClient) error,
) error {
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(cmd.Context(), changeTimeout)
	defer cancel()
	if err := do(ctx, assayv1.NewRecipeServiceClient(conn)); err != nil {
		return a.WrapError(action, err)
	}
	return nil
}

// recipeFile is a recipe file that has been loaded and validated, together with its template images.
type recipeFile struct {
	path   string
	text   []byte
	recipe *inspection.Recipe
}

func applyCommand(a *cli.App) *cobra.Command {
	flags := cli.ChangeFlags{OfProduct: true}
	var draft, override bool
	var models []string
	cmd := &cobra.Command{
		Use:   "apply FILE...",
		Short: "Activate recipe files and their templates on all nodes",
		Long: "Make each file, with its templates, the active revision of its recipe on all nodes. The node first\n" +
			"checks that it can run the recipe. An unchanged file has no effect.\n\n" +
			"To keep you from overwriting someone else's change, a file must be based on the active revision.\n" +
			"'assay recipes export' writes that revision into the file's first line, and this command updates\n" +
			"the line. A file without the line can only create a new recipe.\n\n" +
			"The gate blocks a change that would pass a confirmed defect, or that lacks a replay report\n" +
			"required by the recipe. The change is then saved as a draft. With --draft, the files are saved as\n" +
			"one draft and not released. See docs/how-to/release.md.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay recipes apply my-recipes/*.yaml --reason \"tighter limits for lot 7\"",
		Args:    cli.Args(1, math.MaxInt, "at least one file"),
		RunE: func(cmd *cobra.Command, paths []string) error {
			if err := flags.Validate(); err != nil {
				return err
			}
			if flags.Base != 0 && len(paths) > 1 {
				return fmt.Errorf("%w: --base applies to one recipe: apply one file at a time", usage.Err)
			}
			files, err := loadFiles(paths)
			if err != nil {
				return err
			}
			if draft || len(models) > 0 {
				d, err := saveDraft(a, cmd, files, models, flags)
				if err != nil {
					return err
				}
				if draft {
					return printSavedDraft(a, d)
				}
				return releaseFiles(a, cmd, files,
					&assayv1.ReleaseDraftRequest{Id: d.GetId(), By: flags.By, Reason: flags.Reason, Override: override})
			}
			// Collect the errors, so that one outdated file does not stop the other files from being applied.
			var errs []error
			for _, f := range files {
				errs = append(errs, applyFile(a, cmd, f, flags, override))
			}
			return errors.Join(errs...)
		},
	}
	flags.Register(cmd, "the file's first line")
	cmd.Flags().BoolVar(&draft, "draft", false, "only save the files as a draft")
	cmd.Flags().StringArrayVar(&models, "model", nil, "NAME@VERSION to activate together with the files")
	cmd.Flags().BoolVar(&override, "override", false, cli.OverrideHelp)
	cmd.MarkFlagsMutuallyExclusive("draft", "override")
	return cmd
}

// loadFiles loads all recipe files and joins their errors, so that nothing is applied if any file is invalid.
func loadFiles(paths []string) (files []recipeFile, _ error) {
	var errs []error
	definedBy := map[string]string{}
	for _, path := range paths {
		r, text, err := cli.LoadRecipe(path)
		if err == nil && definedBy[r.Name] != "" {
			err = fmt.Errorf("%s and %s both define the recipe %q: apply one of them", definedBy[r.Name], path, r.Name)
		}
		if err != nil {
			errs = append(errs, err)
			continue
		}
		definedBy[r.Name] = path
		files = append(files, recipeFile{path, text, r})
	}
	return files, errors.Join(errs...)
}

func applyFile(a *cli.App, cmd *cobra.Command, f recipeFile, flags cli.ChangeFlags, override bool) error {
	messages := cli.RecipeMessages(f.recipe, f.text)
	messages[0].Base = flags.BaseOf(f.text)
	messages[0].By = flags.By
	messages[0].Reason = flags.Reason
	messages[0].Override = override
	return call(a, cmd, "apply "+f.path, func(ctx context.Context, c assayv1.RecipeServiceClient) error {
		stream, err := c.ApplyRecipe(ctx)
		if err != nil {
			return err
		}
		for _, m := range messages {
			if err := stream.Send(m); errors.Is(err, io.EOF) {
				break // CloseAndRecv returns the real error
			} else if err != nil {
				return err
			}
		}
		resp, err := stream.CloseAndRecv()
		if err != nil {
			return err
		}
		cli.UpdateBaseLine(cmd, f.path, f.text, resp.GetRevision().GetNumber())
		if a.JSON {
			return a.PrintProto(resp)
		}
		printNotes(a, "Note", resp.GetNotes())
		return a.PrintChange(resp.GetRevision(), resp.GetChanged())
	})
}

func retireCommand(a *cli.App) *cobra.Command {
	flags := cli.ChangeFlags{OfProduct: true}
	var force bool
	cmd := &cobra.Command{
		Use:     "retire NAME",
		Aliases: []string{"archive"},
		Short:   "Take a recipe out of service on all nodes",
		Long: "Take a recipe out of service on all nodes. Its frames are then UNDETERMINED, and its model is unloaded\n" +
			"unless another recipe uses it. Its history stays, and 'restore' brings it back.\n\n" + cli.ExitStatusHelp,
		Example: "  assay recipes retire board-top --reason \"end of production\"",
		Args:    cli.Args(1, 1, "the name of a recipe"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := flags.Validate(); err != nil {
				return err
			}
			return call(a, cmd, "retire", func(ctx context.Context, c assayv1.RecipeServiceClient) error {
				req := &assayv1.RetireRecipeRequest{
					Name:   args[0],
					Base:   flags.Base,
					Force:  force,
					By:     flags.By,
					Reason: flags.Reason,
				}
				if req.GetBase() == 0 {
					active, err := c.GetRecipe(ctx, &assayv1.GetRecipeRequest{Name: args[0]})
					if err != nil {
						return err
					}
					req.Base = active.GetRecipe().GetRef().GetRevision()
				}
				resp, err := c.RetireRecipe(ctx, req)
				if err != nil {
					return err
				}
				if a.JSON {
					return a.PrintProto(resp)
				}
				_, err = fmt.Fprintf(a.Out, "%s: retired in revision %d\n", args[0], resp.GetRevision().GetNumber())
				return errors.Join(err, a.PrintWarning(resp.GetRevision().GetWarning()))
			})
		},
	}
	flags.Register(cmd, "the active one")
	cmd.Flags().BoolVar(&force, "force", false, "retire the recipe even if it got a frame in the last 10 minutes")
	return cmd
}
