// Package collectioncmd implements "assay teach" and "assay collection", which teach and test a product on its images.
package collectioncmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type client = assayv1.CollectionServiceClient

// pollEvery is how often the progress of a test is read.
const pollEvery = 500 * time.Millisecond

// Command returns "assay collection".
func Command(a *cli.App) *cobra.Command {
	var draftID string
	var all bool
	cmd := &cobra.Command{
		Use:   "collection RECIPE",
		Short: "Test a product on its images, and add, label or remove images",
		Long: "Judge the images of a product's collection that have no score yet. Then list the mistakes and the\n" +
			"images without a label, and say what would help. See docs/how-to/collection.md.\n\n" +
			"The collection is the test set that has the product's name. It grows by itself with escapes, confirmed\n" +
			"defects, false calls and a sample of checked good parts. You can keep further sets for 'assay replay'\n" +
			"under names of the form RECIPE:LABEL.\n\n" + cli.ExitStatusHelp,
		Example: "  assay collection add cups ./samples --use testing\n" +
			"  assay collection cups\n" +
			"  assay collection add cups:golden ./samples",
		Args: cli.Args(1, 1, "the name of a recipe"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return callUntimed(a, cmd, "test the collection", func(ctx context.Context, conn *grpc.ClientConn) error {
				resp, err := test(ctx, assayv1.NewCollectionServiceClient(conn), args[0], draftID)
				if err != nil {
					return err
				}
				if a.JSON {
					return a.PrintProto(resp)
				}
				return cmp.Or(printImages(a, resp.GetImages(), all), printSummary(a, resp.GetSummary()))
			})
		},
	}
	cmd.Flags().StringVar(&draftID, "draft", "", "test this draft instead of the active version")
	cmd.Flags().BoolVar(&all, "all", false, "also list the images that are judged correctly")
	cmd.AddCommand(addCommand(a), showCommand(a), removeCommand(a), deleteCommand(a))
	cmd.AddCommand(listCommand(a), collectCommand(a), labelCommand(a), widenCommand(a), thresholdCommand(a))
	return cmd
}

// callUntimed is like cli.Call without its timeout, because teaching and testing take minutes.
func callUntimed(
	a *cli.App,
	cmd *cobra.Command,
	action string,
	call func(context.Context, *grpc.ClientConn) error,
) error {
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := call(cmd.Context(), conn); err != nil {
		return a.WrapError(action, err)
	}
	return nil
}

// test waits until a version has judged all images, and returns them.
func test(ctx context.Context, c client, name, draftID string) (*assayv1.GetCollectionResponse, error) {
	for {
		resp, err := c.TestCollection(
			ctx,
			&assayv1.TestCollectionRequest{Recipe: name, Draft: draftID, By: cli.CurrentUser()},
		)
		switch {
		case err != nil:
			return nil, err
		case resp.GetSummary().GetPending() == 0:
			return read(ctx, c, name, draftID)
		case resp.GetSummary().GetProblem() != "":
			return nil, errors.New(cli.OneLine(resp.GetSummary().GetProblem()))
		case !syncutil.Sleep(ctx, pollEvery):
			return nil, ctx.Err()
		}
	}
}

// read returns all pages of a collection.
func read(ctx context.Context, c client, name, draftID string) (*assayv1.GetCollectionResponse, error) {
	all := &assayv1.GetCollectionResponse{}
	req := &assayv1.GetCollectionRequest{Recipe: name, Draft: draftID, PageSize: 1000}
	for {
		page, err := c.GetCollection(ctx, req)
		all.Summary = page.GetSummary()
		all.Images = append(all.Images, page.GetImages()...)
		if req.PageToken = page.GetNextPageToken(); req.GetPageToken() == "" {
			return all, err
		}
	}
}

func printImages(a *cli.App, images []*assayv1.CollectionImage, all bool) error {
	var rows [][]string
	for _, im := range images {
		if !all && im.GetOutcome() == assayv1.TestOutcome_TEST_OUTCOME_CORRECT {
			continue
		}
		it := im.GetItem()
		score := "-"
		if im.GetScore() >= 0 {
			score = fmt.Sprintf("%.3f", im.GetScore())
		}
		name := cmp.Or(it.GetFile(), it.GetSerial(), "-")
		if im.GetProblem() != "" {
			name += " (" + cli.OneLine(im.GetProblem()) + ")"
		}
		use := cli.OrDash(proto.EnumName(it.GetUse()))
		rows = append(rows, []string{it.GetId(), proto.EnumName(im.GetOutcome()), score, use, name})
	}
	if len(rows) == 0 {
		return nil
	}
	columns := []cli.Column{{Name: "ITEM"}, {Name: "RESULT"}, {Name: "SCORE"}, {Name: "USE"}, {Name: "SERIAL OR FILE"}}
	err := a.PrintGrid(columns, rows)
	fmt.Fprintln(a.Out)
	return err
}

var sourceNames = map[assayv1.ScoreSource]string{
	assayv1.ScoreSource_SCORE_SOURCE_CHOSEN:   "test images",
	assayv1.ScoreSource_SCORE_SOURCE_HELD_OUT: "taught, held out",
	assayv1.ScoreSource_SCORE_SOURCE_RECORDED: "from the line",
	assayv1.ScoreSource_SCORE_SOURCE_LEARNED:  "taught, not held out",
}

func printSummary(a *cli.App, s *assayv1.CollectionSummary) error {
	fmt.Fprintf(a.Out, "%d images: %d could not be judged, and %d have no label.\n",
		s.GetImages(), s.GetNotJudged(), s.GetUnlabelled())
	fmt.Fprintln(a.Out, cli.FormatMistakes(nil, s.GetMistakes()))
	if s.GetToCollect() > 0 {
		fmt.Fprintf(a.Out, "The next %d parts will be collected.\n", s.GetToCollect())
	}
	err := a.PrintTable("PARTS\tGOOD FLAGGED\tBAD PASSED", func(w io.Writer) {
		for _, n := range s.GetCounts() {
			fmt.Fprintf(w, "%s\t%d of %d\t%d of %d\n",
				sourceNames[n.GetSource()], n.GetFlagged(), n.GetGood(), n.GetMissed(), n.GetBad())
		}
	})
	if s.GetMistakes().GetOfObjects() {
		fmt.Fprintln(a.Out, "Each marked object counts as a bad part. Any other image counts as one part, "+
			"however many objects it shows.")
	}
	for _, note := range s.GetNotes() {
		fmt.Fprintf(a.Out, "Note: %s.\n", cli.OneLine(note.GetText()))
	}
	if s.GetRelabelled() > 0 {
		fmt.Fprintf(
			a.Out,
			"Images whose label has changed since they were taught: %d. The model still follows the old "+
				"label, so teach again: assay teach --name %s\n",
			s.GetRelabelled(),
			s.GetRecipe().GetName(),
		)
	}
	for _, advice := range s.GetAdvice() {
		switch advice {
		case assayv1.Advice_ADVICE_MORE_GOOD_PARTS:
			fmt.Fprintf(
				a.Out,
				"More good parts may help: %d are used for teaching, and a line should have about 150.\n",
				s.GetGoodTeachingParts(),
			)
		case assayv1.Advice_ADVICE_MORE_BAD_PARTS:
			fmt.Fprintf(a.Out, "More bad parts may help: a person has chosen %d, and a reliable test needs 30.\n",
				s.GetIndependentBadParts())
		case assayv1.Advice_ADVICE_SMALLER_REGION:
			fmt.Fprintln(a.Out, "A smaller region may help: a marked defect is under three of the model's pixels.")
		case assayv1.Advice_ADVICE_UNSPECIFIED:
		}
	}
	return err
}
