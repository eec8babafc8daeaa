package collectioncmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func widenCommand(a *cli.App) *cobra.Command {
	req := &assayv1.WidenLimitsRequest{}
	cmd := &cobra.Command{
		Use:   "widen RECIPE",
		Short: "Offer wider limits for good images that the recipe refuses",
		Long: "Show the image limits, area_px and length_px that would admit the collection's good images, and the\n" +
			"bad images that would then pass. Nothing changes until you repeat the command with --accept, which\n" +
			"saves a draft.\n\n" + cli.ExitStatusHelp,
		Example: "  assay collection widen cups --keep image.min_sharpness",
		Args:    cli.Args(1, 1, "the name of a recipe"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Recipe = args[0]
			return callUntimed(a, cmd, "widen the limits", func(ctx context.Context, conn *grpc.ClientConn) error {
				return widen(ctx, a, assayv1.NewCollectionServiceClient(conn), req)
			})
		},
	}
	cmd.Flags().StringVar(&req.Draft, "draft", "", "build on this draft instead of the active version")
	cmd.Flags().StringSliceVar(&req.Keep, "keep", nil, "the key of a limit that must stay as it is (repeatable)")
	cmd.Flags().StringVar(&req.Accept, "accept", "", "save the offer with this id as a draft")
	registerBy(cmd, &req.By)
	return cmd
}

func widen(ctx context.Context, a *cli.App, c client, req *assayv1.WidenLimitsRequest) error {
	offer, err := c.WidenLimits(ctx, req)
	switch {
	case err != nil:
		return err
	case a.JSON:
		return a.PrintProto(offer)
	case offer.GetDraft() != "":
		printDraft(a.Out, offer.GetDraft())
		return nil
	}
	all, err := read(ctx, c, req.GetRecipe(), req.GetDraft())
	if err != nil {
		return err
	}
	for _, l := range offer.GetLimits() {
		fmt.Fprintf(a.Out, "%s can be widened from %s to %s. Good images that it refuses: %s\n",
			l.GetKey(), formatLimit(l.GetFrom()), formatLimit(l.GetTo()), nameImages(all, l.GetImages()))
	}
	if ids := offer.GetStillRefused(); len(ids) > 0 {
		fmt.Fprintf(a.Out, "Good images that stay refused, so check their labels: %s\n", nameImages(all, ids))
	}
	if offer.GetOffer() == "" {
		fmt.Fprintln(a.Out, "There is no limit to widen.")
		return nil
	}
	fmt.Fprintf(a.Out, "Bad images that would then pass: %s\n", nameImages(all, offer.GetWouldPass()))
	fmt.Fprintf(
		a.Out,
		"Reduced images that could no longer be judged: %d in the collection, and %d of recorded parts.\n",
		offer.GetReducedImages(),
		offer.GetReducedFrames(),
	)
	command := "assay collection widen " + req.GetRecipe()
	if req.GetDraft() != "" {
		command += " --draft " + req.GetDraft()
	}
	if len(req.GetKeep()) > 0 {
		command += " --keep " + strings.Join(req.GetKeep(), ",")
	}
	_, err = fmt.Fprintf(a.Out, "No limit has changed. To widen them: %s --accept %s\n", command, offer.GetOffer())
	return err
}

// formatLimit writes a limit as a recipe does, for example as 12.5 or [900, 1200].
func formatLimit(numbers []float64) string {
	texts := proto.MapSlice(numbers, func(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) })
	if len(texts) == 1 {
		return texts[0]
	}
	return "[" + strings.Join(texts, ", ") + "]"
}

// nameImages returns the number of the images with the given ids, followed by their names.
func nameImages(all *assayv1.GetCollectionResponse, ids []string) string {
	var names []string
	for _, im := range all.GetImages() {
		if it := im.GetItem(); slices.Contains(ids, it.GetId()) {
			names = append(names, cli.OneLine(cmp.Or(it.GetFile(), it.GetSerial(), it.GetId())))
		}
	}
	if len(names) == 0 {
		return "none."
	}
	slices.Sort(names)
	return fmt.Sprintf("%d (%s).", len(names), strings.Join(names, ", "))
}
