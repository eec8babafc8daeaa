package evalcmd

import (
	"context"
	"fmt"
	"io"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/teach/eval"
	"github.com/assay-vision/assay/internal/teach/eval/chart"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// detectionMetrics are the metrics of a detector: one report for each IoU threshold.
type detectionMetrics struct {
	reports  []eval.Report
	minScore float64 // minScore is the score below which detections are ignored.
	// counts is nil unless the recipe counts objects.
	counts *countMetrics
}

func evalDetection(ctx context.Context, a *cli.App, rec *recordedSet, run *evalRun, o evalOptions) (metrics, error) {
	var detections []eval.Detection
	f := detectionMetrics{minScore: o.reportAt, counts: newCountMetrics(run.rules, run.set.Truths)}
	err := eachResult(ctx, a, rec, run, func(image int, _ *assayv1.Result, j *assayv1.Judgement) error {
		boxes := candidates(run.rules, j, image, o.reportAt)
		detections = append(detections, boxes...)
		f.counts.add(image, boxes, j)
		return nil
	})
	if err != nil {
		return nil, err
	}
	for _, iou := range o.ious {
		report, err := eval.Evaluate(run.set.Classes, run.set.Truths, detections, iou)
		if err != nil {
			return nil, fmt.Errorf("the model's classes and the set's do not agree: %w", err)
		}
		f.reports = append(f.reports, report)
	}
	return f, nil
}

// candidates returns the model's boxes. The defects that a rule has added, such as a wrong count, are none. A box of a
// counted class is called if it is counted.
func candidates(r *inspection.Recipe, j *assayv1.Judgement, image int, minScore float64) []eval.Detection {
	var out []eval.Detection
	for _, d := range proto.MapSlice(j.GetDefects(), proto.ToDefect) {
		if d.Score >= minScore && r.IsScored(d) {
			isCalled := d.Called && d.Verdict == inspection.Fail || r.Tool(d.Tool).Counts(d)
			out = append(
				out,
				eval.Detection{Image: image, Class: d.Class, Score: d.Score, Called: isCalled, Box: d.Box},
			)
		}
	}
	return out
}

func (f detectionMetrics) print(a *cli.App) error {
	head := "CLASS"
	for _, r := range f.reports {
		head += fmt.Sprintf("\tAP@%g", r.IoU)
	}
	first := f.reports[0]
	err := a.PrintTable(head+"\tTRUTHS\tPRECISION\tRECALL\tF\tFOUND\tFALSE\tMISSED", func(w io.Writer) {
		row := func(name string, ap func(eval.Report) float64, truths int, c eval.Counts) {
			fmt.Fprint(w, name)
			for _, r := range f.reports {
				fmt.Fprint(w, "\t", cli.FormatPercent(ap(r)))
			}
			fmt.Fprintf(w, "\t%d\t%s\t%s\t%s\t%d\t%d\t%d\n", truths, cli.FormatPercent(c.Precision()),
				cli.FormatPercent(c.Recall()), cli.FormatPercent(c.F1()), c.TruePositives, c.FalsePositives,
				c.FalseNegatives)
		}
		for i, c := range first.Classes {
			row(cli.Sanitize(c.Class), func(r eval.Report) float64 {
				return r.Classes[i].AP
			}, c.Truths, c.Counts)
		}
		row("all (mean AP)", func(r eval.Report) float64 {
			return r.MeanAP
		}, first.Truths(), first.Total)
	})
	fmt.Fprintf(
		a.Out,
		"Precision, recall and F are at the recipe's %s, with an overlap above %g. "+
			"AP counts candidates from a score of %g on.\n",
		f.threshold(),
		first.IoU,
		f.minScore,
	)
	if f.counts != nil {
		fmt.Fprintln(a.Out, f.counts)
	}
	return err
}

// threshold names the key from whose score a box counts for precision and recall.
func (f detectionMetrics) threshold() string {
	if f.counts != nil {
		return "present_at"
	}
	return "reject_at"
}

// classMetricsJSON is the JSON form of the detection metrics for one class, or for all classes together.
type classMetricsJSON struct {
	Class     string   `json:"class"`
	AP        *float64 `json:"ap"`
	Truths    int      `json:"truths"`
	Precision *float64 `json:"precision"`
	Recall    *float64 `json:"recall"`
	F         *float64 `json:"f"`
	Found     int      `json:"found"`
	False     int      `json:"false"`
	Missed    int      `json:"missed"`
}

func (f detectionMetrics) json() map[string]any {
	of := func(class string, ap float64, truths int, c eval.Counts) classMetricsJSON {
		return classMetricsJSON{
			class,
			jsonNumber(ap),
			truths,
			jsonNumber(c.Precision()),
			jsonNumber(c.Recall()),
			jsonNumber(c.F1()),
			c.TruePositives,
			c.FalsePositives,
			c.FalseNegatives,
		}
	}
	var all []map[string]any
	for _, r := range f.reports {
		var classes []classMetricsJSON
		for _, c := range r.Classes {
			classes = append(classes, of(c.Class, c.AP, c.Truths, c.Counts))
		}
		all = append(all, map[string]any{
			"iou":     r.IoU,
			"classes": classes,
			"all":     of("", r.MeanAP, r.Truths(), r.Total),
		})
	}
	// Most evaluations use a single IoU threshold, so for convenience copy the first threshold's results to the top
	// level.
	out := map[string]any{
		"iou":     all[0]["iou"],
		"classes": all[0]["classes"],
		"all":     all[0]["all"],
		"ious":    all,
	}
	if f.counts != nil {
		out["counts"] = f.counts
	}
	return out
}

func (f detectionMetrics) plot(w io.Writer, title string) error {
	first := f.reports[0]
	var lines []chart.Line
	for _, c := range first.Classes {
		if c.Truths == 0 {
			continue
		}
		l := chart.Line{Name: fmt.Sprintf("%s, AP %s", c.Class, cli.FormatPercent(c.AP))}
		for _, p := range c.Curve {
			l.X = append(l.X, p.Recall)
			l.Y = append(l.Y, p.Precision)
		}
		if c.TruePositives+c.FalsePositives > 0 {
			l.Mark = &chart.Mark{X: c.Recall(), Y: c.Precision()}
		}
		lines = append(lines, l)
	}
	return chart.Curves(
		w,
		fmt.Sprintf("%smean AP %s at IoU %g; dots: the recipe's %s",
			title, cli.FormatPercent(first.MeanAP), first.IoU, f.threshold()),
		"recall",
		"precision",
		lines,
	)
}
