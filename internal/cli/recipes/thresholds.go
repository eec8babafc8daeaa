package recipes

import (
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// ThresholdsCommand returns "assay thresholds".
func ThresholdsCommand(a *cli.App) *cobra.Command {
	req := &assayv1.GetCollectionScoresRequest{}
	var class string
	cmd := &cobra.Command{
		Use:   "thresholds RECIPE",
		Short: "Show how good and defective parts scored, and propose review_at and reject_at",
		Long: "Show how a recipe's last parts and the tested images of its collection scored, by class and by label,\n" +
			"and what the current and the proposed thresholds would have done to them. It changes nothing.\n\n" +
			"  MISSED          defective parts in which no defect is called\n" +
			"  FALSE CALLS     good parts that get REVIEW or FAIL\n" +
			"  FALSE REJECTS   good parts that get FAIL\n" +
			"  SAVED           false calls that would now pass\n" +
			"  UNKNOWN         parts whose verdict depends on scores that were not recorded\n\n" +
			"See docs/how-to/learn.md#thresholds.\n\n" + cli.ExitStatusHelp,
		Example: "  assay thresholds bottle\n" +
			"  assay thresholds board-top --class short --last 5000",
		Args: cli.Args(1, 1, "the name of a recipe"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Recipe = args[0]
			conn, err := a.Dial()
			if err != nil {
				return err
			}
			defer conn.Close()
			ctx, cancel := cli.CallContext(cmd.Context())
			defer cancel()
			report, err := assayv1.NewCollectionServiceClient(conn).GetCollectionScores(ctx, req)
			if err != nil {
				return a.WrapError("read scores", err)
			}
			if class != "" {
				names := proto.MapSlice(report.GetClasses(), (*assayv1.ClassScores).GetClass)
				i := slices.Index(names, class)
				if i < 0 {
					return fmt.Errorf("class %q has no thresholds: name one of %q", class, names)
				}
				report.Classes = report.GetClasses()[i : i+1]
			}
			if a.JSON {
				return a.PrintProto(report)
			}
			return printScores(a, report)
		},
	}
	cmd.Flags().StringVar(&req.Draft, "draft", "", "show the scores of this draft")
	cmd.Flags().StringVar(&class, "class", "", "only this key of the recipe's classes")
	cmd.Flags().Int32Var(&req.Last, "last", 1000, "how many of the newest parts to read, up to 10000")
	return cmd
}

func printScores(a *cli.App, r *assayv1.GetScoresResponse) error {
	fmt.Fprintf(a.Out, "Recipe %s revision %d, model %s@%s: the last %d parts.\n",
		cli.Sanitize(r.GetRecipe().GetName()), r.GetRecipe().GetRevision(), r.GetModel().GetName(),
		r.GetModel().GetVersion(), r.GetParts())
	if r.GetNotJudged()+r.GetOtherModel()+r.GetOtherSettings() > 0 {
		fmt.Fprintf(a.Out,
			"Left out: %d not judged, %d of another model version, %d of another template, alignment or tiling.\n",
			r.GetNotJudged(), r.GetOtherModel(), r.GetOtherSettings())
	}
	for _, c := range r.GetClasses() {
		fmt.Fprintf(a.Out, "\nClass %s\n", cli.Sanitize(c.GetClass()))
		err := a.PrintTable("SCORE\tGOOD\tDEFECTIVE\tOTHER DEFECT\tUNDECIDED",
			func(w io.Writer) { writeScoreHistogram(w, c.GetParts()) })
		if err != nil {
			return err
		}
		fmt.Fprintln(a.Out)
		err = a.PrintTable(
			"\tREVIEW_AT\tREJECT_AT\tPASS\tREVIEW\tFAIL\tUNKNOWN\tMISSED\tFALSE CALLS\tFALSE REJECTS\tSAVED",
			func(w io.Writer) {
				writeOutcomeRow(w, "current", c.GetCurrent())
				writeOutcomeRow(w, "proposed", c.GetProposal())
			},
		)
		if err != nil {
			return err
		}
		printEscapeRates(a.Out, c)
		if c.GetProposal() == nil {
			fmt.Fprintln(a.Out,
				"No proposal: it needs 5 parts with a scored defect of this class. Decide more on the review page.")
		} else if 2*c.GetProposal().GetPass() < c.GetCurrent().GetPass() {
			fmt.Fprintln(
				a.Out,
				"The proposal stops most parts that pass now, because a known defect scores as low. "+
					"Improve the model or the image.",
			)
		}
		if d := c.GetWeakestConfirmed(); d != nil {
			fmt.Fprintf(a.Out, "A review_at above %.3f would pass the confirmed defect of result %s.\n",
				d.GetScore(), cli.Sanitize(d.GetResult()))
		}
	}
	fmt.Fprintln(a.Out, "\nMISSED counts only defects that operators found. Undecided parts may have more.")
	for _, change := range r.GetHistory()[:min(len(r.GetHistory()), 5)] {
		fmt.Fprintln(a.Out, "Changed:", cli.Sanitize(change))
	}
	return nil
}

func printEscapeRates(out io.Writer, c *assayv1.ClassScores) {
	if c.GetCurrent().GetEscapes().GetOf() == 0 {
		fmt.Fprintln(
			out,
			"Escape rate: unknown. Calls alone do not show it: set spot_check, and decide the spot checks.",
		)
	}
	line := func(name string, r *assayv1.Rate) {
		if r.GetOf() > 0 {
			fmt.Fprintf(out, "Escape rate by spot checks, %s: %s %% (95 %% interval: %s to %s).\n", name,
				cli.FormatPercent(r.GetValue()), cli.FormatPercent(r.GetLow()), cli.FormatPercent(r.GetHigh()))
		}
	}
	line("current", c.GetCurrent().GetEscapes())
	line("proposed", c.GetProposal().GetEscapes())
}

// writeScoreHistogram writes a histogram of the parts' scores, with one table row for each non-empty bin.
func writeScoreHistogram(w io.Writer, parts []*assayv1.ScoredPart) {
	const bins = 20
	truths := []inspection.Truth{
		inspection.TruthGood,
		inspection.TruthDefective,
		inspection.TruthOtherDefect,
		inspection.TruthUndecided,
	}
	var counts [bins + 1][4]int // the first row is for parts without a score
	for _, p := range parts {
		truth := inspection.Truth(proto.EnumName(p.GetTruth()))
		score := p.GetScore()
		row := 0
		if truth == inspection.TruthDefective {
			score = p.GetDefectScore()
		}
		if score >= 0 {
			row = min(int(score*bins+1e-6)+1, bins)
		}
		if column := slices.Index(truths, truth); column >= 0 {
			counts[row][column]++
		}
	}
	for row, n := range counts {
		name := fmt.Sprintf("%.2f-%.2f", float64(row-1)/bins, float64(row)/bins)
		if row == 0 {
			name = "no score"
		}
		if n != [4]int{} {
			fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%d\n", name, n[0], n[1], n[2], n[3])
		}
	}
}

func writeOutcomeRow(w io.Writer, name string, o *assayv1.ThresholdOutcome) {
	if o == nil {
		return
	}
	reject := "never"
	if at := o.GetThresholds().GetRejectAt(); at != inspection.NeverReject {
		reject = strconv.FormatFloat(at, 'g', -1, 64)
	}
	fmt.Fprintf(w, "%s\t%g\t%s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%d\n", name, o.GetThresholds().GetReviewAt(), reject,
		o.GetPass(), o.GetReview(), o.GetFail(), o.GetUnknown(), o.GetMissed(), o.GetFalseCalls(), o.GetFalseRejects(),
		o.GetSaved())
}
