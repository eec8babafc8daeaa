package evalcmd

import (
	"context"
	"fmt"
	"io"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/teach/eval"
	"github.com/assay-vision/assay/internal/teach/eval/chart"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// classMetrics are the metrics of a classifier.
type classMetrics struct{ eval.Confusion }

// noClass is the heading of the confusion matrix's last column, which counts the images without a prediction.
const noClass = "(none)"

func evalClassification(ctx context.Context, a *cli.App, rec *recordedSet, run *evalRun) (metrics, error) {
	if isClassifier(run.labels) {
		return evalClassifier(ctx, a, rec, run)
	}
	truths := make([]string, len(run.set.Images))
	predictions := make([]string, len(run.set.Images))
	for i, im := range run.set.Images {
		truths[i] = im.Class
	}
	err := eachResult(ctx, a, rec, run, func(image int, _ *assayv1.Result, j *assayv1.Judgement) error {
		predictions[image] = topCandidate(j).GetClass()
		return nil
	})
	if err != nil {
		return nil, err
	}
	classes := run.labels
	if len(classes) == 0 {
		classes = run.set.Classes
	}
	c, err := eval.NewConfusion(classes, truths, predictions)
	if err != nil {
		return nil, fmt.Errorf("the model's classes and the set's do not agree: %w", err)
	}
	return classMetrics{c}, nil
}

// maxPrintedClasses is the largest number of classes for which the confusion matrix is printed as text.
const maxPrintedClasses = 20

func (f classMetrics) print(a *cli.App) error {
	err := a.PrintTable("CLASS\tIMAGES\tPRECISION\tRECALL\tF1\tRIGHT\tFALSE\tMISSED", func(w io.Writer) {
		row := func(name string, images int, precision, recall, f1 float64, c eval.Counts) {
			fmt.Fprintf(w, "%s\t%d\t%s\t%s\t%s\t%d\t%d\t%d\n", name, images, cli.FormatPercent(precision),
				cli.FormatPercent(recall), cli.FormatPercent(f1), c.TruePositives, c.FalsePositives, c.FalseNegatives)
		}
		for i, class := range f.Classes {
			c := f.ClassCounts(i)
			row(fmt.Sprintf("%d %s", i+1, cli.Sanitize(class)), f.Support(i), c.Precision(), c.Recall(), c.F1(), c)
		}
	})
	fmt.Fprintf(a.Out, "Accuracy %s %%, macro F1 %s %% of %d images.\n\n",
		cli.FormatPercent(f.Accuracy()), cli.FormatPercent(f.MacroF1()), f.images())
	if err != nil || len(f.Classes) > maxPrintedClasses {
		return err
	}
	head := "TRUE, PREDICTED AS"
	for i := range f.Classes {
		head += fmt.Sprintf("\t%d", i+1)
	}
	return a.PrintTable(head+"\t"+noClass, func(w io.Writer) {
		for i, class := range f.Classes {
			fmt.Fprintf(w, "%d %s", i+1, cli.Sanitize(class))
			for _, n := range f.Counts[i] {
				fmt.Fprintf(w, "\t%d", n)
			}
			fmt.Fprintln(w)
		}
	})
}

func (f classMetrics) images() int {
	n := 0
	for i := range f.Classes {
		n += f.Support(i)
	}
	return n
}

func (f classMetrics) json() map[string]any {
	var classes []map[string]any
	for i, class := range f.Classes {
		c := f.ClassCounts(i)
		classes = append(classes, map[string]any{
			"class":     class,
			"images":    f.Support(i),
			"precision": jsonNumber(c.Precision()),
			"recall":    jsonNumber(c.Recall()),
			"f1":        jsonNumber(c.F1()),
			"right":     c.TruePositives,
			"false":     c.FalsePositives,
			"missed":    c.FalseNegatives,
		})
	}
	return map[string]any{
		"classes":  classes,
		"accuracy": jsonNumber(f.Accuracy()),
		"macro_f1": jsonNumber(f.MacroF1()),
		"images":   f.images(),
		"confusion": map[string]any{
			"true":      f.Classes,
			"predicted": append(append([]string{}, f.Classes...), noClass),
			"counts":    f.Counts,
		},
	}
}

func (f classMetrics) plot(w io.Writer, title string) error {
	return chart.Matrix(
		w,
		fmt.Sprintf("%saccuracy %s %%, macro F1 %s %%",
			title, cli.FormatPercent(f.Accuracy()), cli.FormatPercent(f.MacroF1())),
		f.Classes,
		append(append([]string{}, f.Classes...), noClass),
		f.Counts,
	)
}
