package collectioncmd

import (
	"fmt"
	"maps"
	"slices"

	"github.com/assay-vision/assay/internal/cli"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// printClasses prints the cross-validation of a classifier. It prints nothing for any other model.
func printClasses(a *cli.App, taught *assayv1.TeachCollectionResponse) {
	report := taught.GetClasses()
	if report == nil {
		return
	}
	var right, unsure int
	wrong := map[string]int{}
	for _, e := range report.GetExamples() {
		switch e.GetAnswer() {
		case e.GetLabel():
			right++
		case "":
			unsure++
		default:
			wrong[fmt.Sprintf("%q taken for %q", e.GetLabel(), e.GetAnswer())]++
		}
	}
	n := len(report.GetExamples())
	fmt.Fprintf(a.Out, "Of %d held-out examples, %d are right, %d unsure and %d wrong.\n",
		n, right, unsure, n-right-unsure)
	for _, mistake := range slices.Sorted(maps.Keys(wrong)) {
		fmt.Fprintf(a.Out, "  %s: %d\n", mistake, wrong[mistake])
	}
	for _, pair := range report.GetConfused() {
		fmt.Fprintf(a.Out, "The classes %q and %q cannot be told apart.\n", pair.GetFirst(), pair.GetSecond())
	}
	if taught.GetReport().GetFallback() != "" {
		fmt.Fprintln(a.Out, "It may be less accurate without the grade fine: run 'assay models install backbone'.")
	}
}
