package collectioncmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/teach/eval"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// minDefectPixels is the width, in pixels of the model's input, below which a model may not see a defect.
const minDefectPixels = 3

// advisedGoodParts is the number of good parts below which a model's threshold is unreliable.
const advisedGoodParts = 20

// advisedClassParts is the number of parts that each class of a classifier should have.
const advisedClassParts = 10

func nameOf(m *assayv1.ModelRef) string { return m.GetName() + "@" + m.GetVersion() }

// printTaught prints the report on one taught model. It follows the page's report in web/src/console/teach/Outcome.tsx.
func printTaught(a *cli.App, resp *assayv1.TeachCollectionResponse) (err error) {
	if a.JSON {
		return a.PrintProto(resp)
	}
	r := resp.GetReport()
	notes := resp.GetNotes()
	for ; len(notes) > 0 && strings.HasPrefix(notes[0], "Warning:"); notes = notes[1:] {
		fmt.Fprintf(a.Out, "\n%s\n", cli.OneLine(notes[0]))
	}
	printChoice(a.Out, resp.GetModel(), r)
	switch {
	case resp.GetClasses() != nil:
		err = printClasses(a, resp.GetClasses())
	case resp.GetDetector() != nil:
		printDetector(a.Out, resp.GetDetector())
	default:
		printInspectedArea(a.Out, r)
		printFindings(a.Out, resp.GetImages())
		printCounts(a.Out, r)
	}
	for _, note := range notes {
		fmt.Fprintln(a.Out, "Note:", cli.OneLine(note))
	}
	for _, note := range resp.GetRejectNotes() {
		fmt.Fprintln(a.Out, "Note:", cli.OneLine(note.GetText()))
	}
	return cmp.Or(err, printComparison(a, resp))
}

// printChoice says which grade and size the model has, and how fast it is.
func printChoice(out io.Writer, model *assayv1.ModelRef, r *assayv1.TeachingReport) {
	fmt.Fprintf(out, "\nThe model %s has grade %s, and sees images at %d x %d px. "+
		"On one core of the node, it allows about %.1f parts a second.\n",
		nameOf(model), r.GetGrade(), r.GetWidth(), r.GetHeight(), r.GetPartsPerSecond())
	const fallback = "The grade standard can miss twice as many defects as the grade fine."
	switch r.GetFallback() {
	case "":
	case "too_slow":
		fmt.Fprintf(out, "%s If your cycle time is above %s, teach again with --grade fine.\n",
			fallback, r.GetFineCycleTime().AsDuration().Round(time.Millisecond))
	default:
		fmt.Fprintln(out, fallback, "To get fine, run 'assay models install backbone', and teach with --grade fine.")
	}
	if cost := r.GetMultiscale(); cost != nil {
		printMultiscale(out, r.GetGrade() == "multiscale", cost)
	}
}

// printMultiscale states what the grade multiscale costs, and suggests that grade unless the model has it.
func printMultiscale(out io.Writer, hasGrade bool, cost *assayv1.MultiscaleCost) {
	if !hasGrade {
		fmt.Fprintln(out, "Your cycle time allows the grade multiscale, which finds more small defects. "+
			"To try it, teach again with --grade multiscale.")
	}
	partTime := cost.GetPartTime().AsDuration().Seconds()
	fmt.Fprintf(out, "The grade multiscale needs about %.2g s for a part, and the grade fine about %.2g s. "+
		"The reduced images of passed parts take about %.1f times the storage.\n",
		partTime, cost.GetFinePartTime().AsDuration().Seconds(), cost.GetImageFactor())
	if allowed := cost.GetTooSlowFor(); allowed != nil {
		fmt.Fprintf(out, "Warning: this node seems too slow for the model, which should need at most half of the %s "+
			"that a part may take. Let a faster peer run it, or teach again with --grade fine.\n", allowed.AsDuration())
	}
}

// printInspectedArea says what the model sees of an image, and names the flags that change it.
func printInspectedArea(out io.Writer, r *assayv1.TeachingReport) {
	if by := map[string]string{"rigid": "edges", "silhouette": "silhouette"}[r.GetAlign()]; by != "" {
		fmt.Fprintf(
			out,
			"Each part is found by its %s, and cut out. To inspect the whole image, give --align none.\n",
			by,
		)
	}
	if r.GetBackgroundPainted() {
		fmt.Fprintln(out, "The background is hidden, so dirt and small loose fragments beside the part are not "+
			"inspected. To inspect them too, give --whole-crop.")
	}
	if r.GetMaxAngleDeg() > 0 {
		fmt.Fprintf(out, "All good parts point the same way, so a part that is turned by more than %g degrees does "+
			"not pass. To allow any angle, give --any-angle.\n", r.GetMaxAngleDeg())
	}
	if r.GetBackgroundVaries() {
		fmt.Fprintln(out, "The background differs from image to image. If good parts are flagged there, inspect a "+
			"tighter area, for example with --box.")
	}
	length := func(modelPixels float64) string {
		text := fmt.Sprintf("%.1f px", modelPixels*r.GetPixelSize())
		if r.GetPixelSizeMm() > 0 {
			text += fmt.Sprintf(" (%.2g mm)", modelPixels*r.GetPixelSizeMm())
		}
		return text
	}
	fmt.Fprintf(
		out,
		"One of the model's pixels covers %s of your images, so it may not see a defect narrower than %s.\n",
		length(1),
		length(minDefectPixels/min(r.GetPixelSize(), 1)),
	)
}

type screened = assayv1.ScreenedImage

func hasWarning(w assayv1.ImageWarning) func(*screened) bool {
	return func(im *screened) bool { return slices.Contains(im.GetWarnings(), w) }
}

// findings are the lists of images that a person should look at.
var findings = []struct {
	heading string
	applies func(*screened) bool
}{
	{
		"These are unlike the others, and were left out. Look for an empty fixture or a bad part:",
		hasWarning(assayv1.ImageWarning_IMAGE_WARNING_OUTLIER),
	},
	{
		"Warning: images like these would PASS. If they show no good part, set the recipe's image limits:",
		hasWarning(assayv1.ImageWarning_IMAGE_WARNING_WOULD_PASS),
	},
	{
		"These seem to show the same part as another image. Images of different parts teach more:",
		hasWarning(assayv1.ImageWarning_IMAGE_WARNING_SAME_PART),
	},
	{"These have other lighting:", hasWarning(assayv1.ImageWarning_IMAGE_WARNING_OTHER_LIGHT)},
	{"These have another image size:", hasWarning(assayv1.ImageWarning_IMAGE_WARNING_ANOTHER_SIZE)},
	{
		"These good parts were flagged. If one is not good, label it bad and teach again, or parts like it will pass:",
		func(im *screened) bool { return im.GetMisjudged() && !im.GetDefective() },
	},
	{
		"These bad parts were missed. Check that no good image shows such a defect:",
		func(im *screened) bool { return im.GetMisjudged() && im.GetDefective() },
	},
	{
		"The model disagrees with these labels, and may well be wrong. " +
			"Change a label only if the part itself shows that you should:",
		(*screened).GetDoubtful,
	},
	{
		"These marked defects shrink to less than three of the model's pixels. " +
			"Move the camera closer, check a smaller area or a grid of areas, or give a larger --size:",
		(*screened).GetSmallDefect,
	},
}

// printFindings lists the images that a person should look at, each with its held-out score.
func printFindings(out io.Writer, images []*screened) {
	var unusable []files.SkippedFile
	for _, im := range images {
		if slices.Contains(im.GetWarnings(), assayv1.ImageWarning_IMAGE_WARNING_UNUSABLE) {
			unusable = append(unusable, files.SkippedFile{Name: im.GetName(), Reason: im.GetDetail()})
		}
	}
	for _, line := range files.Summarize(unusable) {
		fmt.Fprintln(out, "Not used:", cli.OneLine(line))
	}
	images = slices.Clone(images)
	slices.SortStableFunc(images, func(a, b *screened) int { return cmp.Compare(b.GetScore(), a.GetScore()) })
	for _, f := range findings {
		if slices.ContainsFunc(images, f.applies) {
			fmt.Fprintf(out, "\n%s\n", f.heading)
		}
		for _, im := range images {
			if f.applies(im) {
				fmt.Fprintf(out, "  %.2f  %s\n", im.GetScore(), cli.OneLine(im.GetName()))
			}
		}
	}
}

// printCounts prints how many held-out parts the model wrongly flagged or missed, with upper confidence limits.
func printCounts(out io.Writer, r *assayv1.TeachingReport) {
	good, falseCalls := int(r.GetGoodParts()), int(r.GetFalseCalls())
	bad, missed := int(r.GetBadParts()), int(r.GetBadParts()-r.GetFound())
	fmt.Fprintln(
		out,
		"\nThe model was tested on parts that it had not seen, at the threshold 0.5. The limits have 95 % confidence.",
	)
	goodNoun, badNoun := "parts", "parts"
	if r.GetOfObjects() { // One flagged object stops its whole image, but a bad object may come alone.
		goodNoun, badNoun = "images", "objects"
	}
	fmt.Fprintf(out, "  It wrongly flagged %d of %d good %s, so up to %s could be flagged.\n",
		falseCalls, good, goodNoun, eval.UpperLimit(falseCalls, good))
	if bad > 0 {
		fmt.Fprintf(out, "  It missed %d of %d bad %s, so up to %s could be missed.\n",
			missed, bad, badNoun, eval.UpperLimit(missed, bad))
	}
	switch needed := eval.BadPartsNeeded(missed); {
	case bad == 0:
		fmt.Fprintln(out, "How many defects it misses is unknown. To find out, teach again with images of bad parts.")
	case float64(missed)/float64(bad) > eval.MaxMissed:
		fmt.Fprintln(out, "It misses over a fifth. These help, in this order: better light and optics, "+
			"boxes around the defects, more parts, another --grade or --size.")
	case needed > bad:
		fmt.Fprintf(out, "These are too few bad parts to tell whether it misses less than a fifth. "+
			"%d in all would do, if it finds all the new ones.\n", needed)
	}
	if r.GetSelected() > 0 {
		fmt.Fprintf(out, "A model had already flagged %d of the bad parts. Those are the easy ones, so it may miss "+
			"more than this says.\n", r.GetSelected())
	}
	if r.GetDefectHead() {
		fmt.Fprintf(out, "It has learned from the bad parts, and from %d boxes.\n", r.GetBoxes())
	} else if bad > 0 {
		fmt.Fprintln(out, "The bad parts only test the model. With more of them, it may also learn from them.")
	}
	if good < advisedGoodParts {
		fmt.Fprintf(out, "Warning: with fewer than %d good parts, many good parts may be flagged.\n", advisedGoodParts)
	}
	if rise := r.GetThresholdRise(); rise != nil {
		fmt.Fprintf(out, "Warning: each of a part's %d regions or views can be wrongly flagged, which pushes the "+
			"threshold up. A defect must stand out %.1f times as much as with a single region, so faint defects may "+
			"pass. Add images of bad parts, raise --review-share, or use fewer regions.\n",
			rise.GetRegions(), rise.GetFactor())
	}
}

// printClasses prints a classifier's confusion matrix, and names the examples off its diagonal.
func printClasses(a *cli.App, report *assayv1.ClassReport) error {
	cells := map[[2]string]int{}
	var mistakes []string
	for _, e := range report.GetExamples() {
		cells[[2]string{e.GetLabel(), e.GetAnswer()}]++
		example := fmt.Sprintf("Item %s, region %s, has the class %s", e.GetItem(), e.GetRegion(), e.GetLabel())
		if box := e.GetObject(); box != nil {
			example = fmt.Sprintf("Item %s, object at %.0f,%.0f, has the class %s",
				e.GetItem(), box.GetX1(), box.GetY1(), e.GetLabel())
		}
		if e.GetAnswer() == "" {
			mistakes = append(mistakes, example+", but was unsure.")
		} else if e.GetAnswer() != e.GetLabel() {
			mistakes = append(mistakes, example+", but was taken for "+e.GetAnswer()+": check its label.")
		}
	}
	fmt.Fprintf(a.Out, "\nEach of the %d examples was tested on a classifier that had not seen its part.\n",
		len(report.GetExamples()))
	classes := report.GetClasses()
	err := a.PrintTable("CLASS, SORTED AS\t"+strings.Join(classes, "\t")+"\tUNSURE", func(w io.Writer) {
		for _, label := range classes {
			fmt.Fprint(w, label)
			for _, answer := range append(slices.Clip(classes), "") {
				fmt.Fprintf(w, "\t%d", cells[[2]string{label, answer}])
			}
			fmt.Fprintln(w)
		}
	})
	for _, mistake := range mistakes {
		fmt.Fprintln(a.Out, cli.OneLine(mistake))
	}
	for _, pair := range report.GetConfused() {
		fmt.Fprintf(a.Out, "Warning: %s and %s cannot be told apart. Check their labels, draw a region around the "+
			"difference, or join the two classes.\n", pair.GetFirst(), pair.GetSecond())
	}
	printParts(a.Out, report)
	fmt.Fprintln(a.Out, "If the part can be missing, add images without it, as a class that fails.")
	fmt.Fprintln(a.Out, "A classifier can take a kind that it was never shown for a taught one. "+
		"To catch unknown faults, add a surface check.")
	return err
}

// printParts says how many different parts each class was taught from.
func printParts(out io.Writer, report *assayv1.ClassReport) {
	var counts []string
	for i, n := range report.GetParts() {
		counts = append(counts, fmt.Sprintf("%d of %s", n, report.GetClasses()[i]))
	}
	fmt.Fprintf(out, "Teaching saw this many different parts: %s.\n", strings.Join(counts, ", "))
	if slices.ContainsFunc(report.GetParts(), func(n int32) bool { return n < advisedClassParts }) {
		fmt.Fprintf(out, "Images that look the same count as one part. With %d parts of each class, fewer new parts "+
			"are unsure.\n", advisedClassParts)
	}
}

// compare tests the version that was taught again, and the new draft, on the whole collection. The argument `base` is
// the ID of the draft that was taught again, or empty for the active version.
func (t *teaching) compare(ctx context.Context, base string, resp *assayv1.TeachCollectionResponse) error {
	c := assayv1.NewCollectionServiceClient(t.conn)
	printed := proto.MapSlice(resp.GetRejectNotes(), (*assayv1.Problem).GetText)
	var summary *assayv1.CollectionSummary
	for _, side := range []struct{ title, draftID string }{{"Before", base}, {"After", resp.GetDraft()}} {
		tested, err := test(ctx, c, t.req.GetRecipe(), side.draftID)
		if err != nil {
			return err
		}
		summary = tested.GetSummary()
		summary.Notes = slices.DeleteFunc(summary.Notes, func(note *assayv1.Problem) bool {
			return slices.Contains(printed, note.GetText())
		})
		fmt.Fprintf(t.app.Out, "\n%s teaching:\n", side.title)
		if err := printSummary(t.app, summary); err != nil {
			return err
		}
	}
	if summary.GetRefusedGood() == 0 {
		return nil
	}
	fmt.Fprintln(t.app.Out)
	return widen(ctx, t.app, c,
		&assayv1.WidenLimitsRequest{Recipe: t.req.GetRecipe(), Draft: resp.GetDraft(), By: t.req.GetBy()})
}
