package collectioncmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func registerBy(cmd *cobra.Command, by *string) {
	cmd.Flags().StringVar(by, "by", cli.CurrentUser(), "your name (ignored if you use a credential)")
}

func collectCommand(a *cli.App) *cobra.Command {
	req := &assayv1.CollectImagesRequest{}
	cmd := &cobra.Command{
		Use:   "collect RECIPE [RESULT...]",
		Short: "Add the line's next parts, or recorded results, without a label",
		Long: "Keep the next production frames of a recipe whole, and add them to its collection. They have no label\n" +
			"until you confirm them with 'assay collection label'.\n\n" + cli.ExitStatusHelp,
		Example: "  assay collection collect cups --next 140",
		Args:    cli.Args(1, 101, "a recipe, and at most 100 result ids"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Recipe = args[0]
			req.Results = args[1:]
			if cmd.Flags().Changed("next") == (len(args) > 1) {
				return fmt.Errorf("%w: give either --next or result ids", usage.Err)
			}
			return cli.Call(
				a,
				cmd,
				"collect",
				assayv1.NewCollectionServiceClient,
				func(ctx context.Context, c client) error {
					resp, err := c.CollectImages(ctx, req)
					switch {
					case err != nil:
					case a.JSON:
						return a.PrintProto(resp)
					case len(args) == 1 && req.GetNext() == 0:
						fmt.Fprintln(a.Out, "No more parts are collected.")
					default:
						fmt.Fprintf(a.Out, "To see the images that have been collected: assay collection %s\n", args[0])
					}
					return err
				},
			)
		},
	}
	cmd.Flags().Int32Var(&req.Next, "next", 0, "how many frames to collect, up to 1000; 0 stops collecting")
	registerBy(cmd, &req.By)
	return cmd
}

// labelFlags contains the flags of "assay collection label" that must be parsed.
type labelFlags struct {
	label, use string
	boxes      []string
}

func (f labelFlags) apply(req *assayv1.UpdateTestItemsRequest) (err error) {
	labels := map[string]assayv1.Truth{"good": assayv1.Truth_TRUTH_GOOD, "bad": assayv1.Truth_TRUTH_DEFECTIVE}
	if req.Truth = labels[f.label]; req.GetTruth() == assayv1.Truth_TRUTH_UNSPECIFIED && f.label != "" {
		return fmt.Errorf("%w: --label is %q: give good or bad", usage.Err, f.label)
	}
	req.SetBoxes = len(f.boxes) > 0
	for _, text := range f.boxes {
		if text == "none" {
			continue
		}
		box, err := parseBox(text)
		if err != nil {
			return fmt.Errorf("%w, or none", err)
		}
		req.Boxes = append(req.Boxes, box)
	}
	req.Use, err = cli.ParseUse(f.use)
	return err
}

func parseBox(text string) (*assayv1.Box, error) {
	var b inspection.Box
	if _, err := fmt.Sscanf(text+"\n", "%g,%g,%g,%g\n", &b.X1, &b.Y1, &b.X2, &b.Y2); err != nil {
		return nil, fmt.Errorf("%w: --box is %q: give left,top,right,bottom in px", usage.Err, text)
	}
	return proto.FromBox(b), nil
}

func labelCommand(a *cli.App) *cobra.Command {
	req := &assayv1.UpdateTestItemsRequest{}
	var parsed labelFlags
	var unlabelled bool
	cmd := &cobra.Command{
		Use:   "label RECIPE [ITEM...]",
		Short: "Confirm collected images, or change labels, boxes and use",
		Long: "Change images of a collection. No result and no verdict changes. Calling a bad image good, removing\n" +
			"a box, and moving an image from testing to teaching need a reason if the image is bad, and the admin\n" +
			"role if the recipe has a release rule. Under such a rule, every change that takes an image out of one\n" +
			"of its counts needs a reason, which the next release shows. A part that did not pass on the line\n" +
			"is labelled good only if it is the only item that you name.\n\n" + cli.ExitStatusHelp,
		Example: "  assay collection label cups 208f21b5ff2d93c47320dc96cf64a647 --label bad --box 10,20,60,45\n" +
			"  assay collection label cups --unlabelled --label good --use teaching",
		Args: cli.Args(1, 1001, "a recipe, and at most 1000 items"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Name = args[0]
			req.Items = args[1:]
			if unlabelled == (len(args) > 1) {
				return fmt.Errorf("%w: give either --unlabelled or the ids of items", usage.Err)
			}
			if err := parsed.apply(req); err != nil {
				return err
			}
			return cli.Call(a, cmd, "change the images", assayv1.NewTestSetServiceClient,
				func(ctx context.Context, c testSetClient) error { return label(ctx, a, c, req) })
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&unlabelled, "unlabelled", false, "change all images without a label, up to 1000")
	flags.StringVar(&parsed.label, "label", "", "the new label: good or bad")
	flags.StringVar(&parsed.use, "use", "", cli.UseHelp)
	flags.StringArrayVar(
		&parsed.boxes,
		"box",
		nil,
		"replace the boxes: left,top,right,bottom in px, or none (repeatable)",
	)
	flags.StringVar(&req.Reason, "reason", "", "reason, for the audit log")
	registerBy(cmd, &req.By)
	return cmd
}

// label sends the request. If the request names no items, it applies to the items without a label.
func label(ctx context.Context, a *cli.App, c testSetClient, req *assayv1.UpdateTestItemsRequest) error {
	if len(req.GetItems()) == 0 {
		set, err := c.GetTestSet(
			ctx,
			&assayv1.GetTestSetRequest{Name: req.GetName(), Kind: "undecided", PageSize: 1000},
		)
		if err != nil || len(set.GetItems()) == 0 {
			return cmp.Or(err, errors.New("every image has a label: name the items that you want to change"))
		}
		req.Items = proto.MapSlice(set.GetItems(), (*assayv1.TestItem).GetId)
		req.InBulk = true
	}
	resp, err := c.UpdateTestItems(ctx, req)
	if err != nil {
		return err
	}
	if a.JSON {
		return a.PrintProto(resp)
	}
	printLeftOut(a.Out, req.GetName(), resp)
	_, err = fmt.Fprintf(a.Out, "Changed images: %d.\n", resp.GetUpdated())
	return err
}

// printLeftOut says which images were not labelled good, and why.
func printLeftOut(out io.Writer, recipe string, resp *assayv1.UpdateTestItemsResponse) {
	notPassed := resp.GetNotPassed()
	names := slices.Collect(maps.Values(notPassed))
	for _, name := range resp.GetLeftOut() {
		if !slices.Contains(names, name) {
			fmt.Fprintf(
				out,
				"%s stays without a label, because an operator has judged the part bad.\n",
				cli.OneLine(name),
			)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(notPassed)) {
		fmt.Fprintf(out, "%s (item %s) is left out, because the part did not pass.\n", cli.OneLine(notPassed[id]), id)
	}
	if len(notPassed) > 0 {
		fmt.Fprintf(out, "Look at the marks of each such part in the product's tab Images. If it is good, confirm it "+
			"there, or with 'assay collection label %s ITEM --label good --use teaching'.\n", recipe)
	}
}

func printDraft(out io.Writer, id string) {
	fmt.Fprintf(out, "Draft %s is saved. To release it: assay recipes release %[1]s --reason TEXT\n", id)
}

func thresholdCommand(a *cli.App) *cobra.Command {
	req := &assayv1.SaveThresholdsRequest{Thresholds: &assayv1.Thresholds{}}
	cmd := &cobra.Command{
		Use:   "threshold RECIPE",
		Short: "Set a threshold so that learning keeps it",
		Long: "Set the thresholds of one class. For a taught model, this also writes the matching review_share.\n" +
			"'assay thresholds RECIPE' shows the scores from which to choose.\n\n" + cli.ExitStatusHelp,
		Example: "  assay collection threshold cups --review-at 0.61 --reason \"fewer false calls\"",
		Args:    cli.Args(1, 1, "the name of a recipe"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Recipe = args[0]
			if !cmd.Flags().Changed("review-at") {
				return fmt.Errorf("%w: give --review-at", usage.Err)
			}
			return callUntimed(a, cmd, "save the threshold", func(ctx context.Context, conn *grpc.ClientConn) error {
				return saveThreshold(ctx, a, conn, req)
			})
		},
	}
	flags := cmd.Flags()
	flags.Float64Var(&req.Thresholds.ReviewAt, "review-at", 0, "the score from which a part gets REVIEW (required)")
	flags.Float64Var(
		&req.Thresholds.RejectAt,
		"reject-at",
		0,
		"the score for FAIL, or 2 for never (default: unchanged)",
	)
	flags.StringVar(&req.Class, "class", "", "the key of the class, if the recipe has several")
	flags.StringVar(&req.Draft, "draft", "", "change this draft instead of the active version")
	flags.StringVar(&req.Reason, "reason", "", cli.ProductReasonHelp)
	flags.BoolVar(&req.Override, "override", false, cli.OverrideHelp)
	registerBy(cmd, &req.By)
	return cmd
}

func saveThreshold(ctx context.Context, a *cli.App, conn *grpc.ClientConn, req *assayv1.SaveThresholdsRequest) error {
	scores, err := assayv1.NewCollectionServiceClient(conn).GetCollectionScores(ctx,
		&assayv1.GetCollectionScoresRequest{Recipe: req.GetRecipe(), Draft: req.GetDraft(), Last: 1})
	if err != nil {
		return err
	}
	classes := proto.MapSlice(scores.GetClasses(), (*assayv1.ClassScores).GetClass)
	if len(classes) == 1 {
		req.Class = cmp.Or(req.GetClass(), classes[0])
	}
	at := slices.Index(classes, req.GetClass())
	if at < 0 {
		return fmt.Errorf("%w: the recipe has thresholds for the classes %q: name one with --class", usage.Err, classes)
	}
	current := scores.GetClasses()[at].GetCurrent().GetThresholds()
	req.Thresholds.RejectAt = cmp.Or(req.GetThresholds().GetRejectAt(), current.GetRejectAt())
	req.Digest = scores.GetRecipe().GetDigest()
	req.ModelDigest = scores.GetModel().GetDigest()
	resp, err := assayv1.NewThresholdServiceClient(conn).SaveThresholds(ctx, req)
	switch {
	case err != nil:
		return err
	case a.JSON:
		return a.PrintProto(resp)
	case resp.GetDraft() != "":
		printDraft(a.Out, resp.GetDraft())
	default:
		fmt.Fprintf(a.Out, "Revision %d is active.\n", resp.GetRevision())
	}
	if resp.GetMarginNotKept() {
		fmt.Fprintf(
			a.Out,
			"The threshold flags none of the %d good parts. A new version's threshold "+
				"will lie just above all good scores, so your margin is not kept.\n",
			resp.GetShareParts(),
		)
	} else if resp.GetReviewShare() > 0 {
		fmt.Fprintf(a.Out, "Learning keeps the review share of %.4g %%, which was measured on %d good parts.\n",
			100*resp.GetReviewShare(), resp.GetShareParts())
	}
	if resp.GetShareUndecided() > 0 {
		fmt.Fprintf(a.Out, "Fewer than 50 good parts are confirmed, so %d flagged parts that nobody has decided "+
			"were counted as good.\n", resp.GetShareUndecided())
	}
	return a.PrintWarning(resp.GetWarning())
}
