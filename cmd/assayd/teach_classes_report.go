package main

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
)

// printClassifier prints a classifier's confusion matrix, the examples off its diagonal, and the classifier's limits.
func printClassifier(out io.Writer, model *teach.SortModel) {
	fmt.Fprint(out, "\nEach example was tested on a classifier that had not seen its part.\n\n")
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "  CLASS, SORTED AS")
	for _, class := range model.Classes {
		fmt.Fprintf(table, "\t%d", class.Number)
	}
	fmt.Fprintln(table, "\tUNSURE")
	var few []string
	for _, class := range model.Classes {
		fmt.Fprintf(table, "  %d %s", class.Number, class.Name)
		for _, answer := range model.Classes {
			fmt.Fprintf(table, "\t%d", len(model.Cell(class.Name, answer.Name)))
		}
		fmt.Fprintf(table, "\t%d\n", len(model.Cell(class.Name, inspection.ClassUnsure)))
		if model.Count(class.Name) < teach.AdvisedExamples {
			few = append(few, class.Name)
		}
	}
	_ = table.Flush()
	fmt.Fprintln(out)
	for _, x := range model.Examples {
		switch {
		case x.Stray:
			fmt.Fprintf(out, "%s is unlike the rest of its class, so similar parts will be unsure. "+
				"If its label is right, add more such parts.\n", x.Name)
		case x.Answer == inspection.ClassUnsure:
			fmt.Fprintf(out, "%s was unsure, and nearest to %s.\n", x.Name, x.Nearest)
		case x.Answer != x.Class:
			fmt.Fprintf(out, "%s was taken for %s: check its label.\n", x.Name, x.Answer)
		}
	}
	for _, s := range model.Skipped {
		fmt.Fprintf(out, "Nothing was learned from %s: %v\n", s.Name, s.Err)
	}
	for _, pair := range model.Confused {
		fmt.Fprintf(out, "Warning: %s and %s cannot be told apart. "+
			"Check their labels, draw a region around the difference, or join the two classes.\n", pair[0], pair[1])
	}
	if len(few) > 0 {
		fmt.Fprintf(out, "Warning: with fewer than %d examples, more parts will be unsure. Add some to %s.\n",
			teach.AdvisedExamples, strings.Join(few, ", "))
	}
	if model.LessAccurate() {
		fmt.Fprintf(out, "The grade standard is less accurate than fine on most jobs. %s\n", teach.FineHint)
	}
	fmt.Fprintln(out, "A classifier can take a kind that it was never shown for a taught one. "+
		"To catch unknown faults, add a surface check.")
}
