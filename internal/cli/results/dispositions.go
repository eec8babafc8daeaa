package results

import (
	"fmt"
	"io"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// printDispositions lists the dispositions on a result, in order. A disposition that was later taken back is labelled
// "(withdrawn)".
func printDispositions(a *cli.App, result *assayv1.Result) error {
	r := proto.ToResult(result)
	if len(r.Dispositions) == 0 {
		return nil
	}
	active := map[string]bool{}
	for _, d := range inspection.ActiveDispositions(r.Dispositions) {
		active[d.ID] = true
	}
	fmt.Fprintln(a.Out, "\nDispositions:")
	return a.PrintTable("  AT\tBY\tDISPOSITION\tTARGET\tCOMMENT", func(w io.Writer) {
		for _, d := range r.Dispositions {
			kind := string(d.Kind)
			if d.OfContainment() {
				kind += " (" + d.Bulk + ")"
			} else if d.Bulk != "" {
				kind += " (bulk)"
			}
			if d.Kind != inspection.Withdrawn && !active[d.ID] {
				kind += " (withdrawn)"
			}
			fmt.Fprintf(w, "  %s\t%s\t%s\t%s\t%s\n", cli.FormatTime(d.At), cli.Sanitize(d.Operator), cli.Sanitize(kind),
				cli.Sanitize(describeTarget(r, d)), cli.OneLine(cli.OrDash(d.Comment)))
		}
	})
}

// describeTarget says what the disposition d applies to: a reported defect, a missed defect, an earlier disposition, or
// the whole frame.
func describeTarget(r inspection.Result, d inspection.Disposition) string {
	switch d.Kind {
	case inspection.RealDefect, inspection.FalseCall:
		class := d.Class
		if d.ClassNumber != 0 {
			class = "given the class " + class
		}
		if class == "" && d.Judgement < len(r.Judgements) {
			for _, c := range r.Judgements[d.Judgement].Defects {
				if c.ID == d.DefectID {
					class = c.Class
				}
			}
		}
		return fmt.Sprintf("defect %d of judgement %d, %s", d.DefectID, d.Judgement, cli.OrDash(class))
	case inspection.Escape:
		if d.Box == (inspection.Box{}) {
			return "a missed defect, " + cli.OrDash(d.Class)
		}
		return fmt.Sprintf("a missed defect, %s at %s px", cli.OrDash(d.Class), formatBox(proto.FromBox(d.Box), 1))
	case inspection.Withdrawn:
		for _, w := range r.Dispositions {
			if w.ID == d.Of {
				return string(w.Kind) + ", " + describeTarget(r, w)
			}
		}
	case inspection.Inconclusive, inspection.JudgedGood, inspection.JudgedBad, inspection.Contained:
	}
	return "the frame"
}
