package collectioncmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/upload"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/teach/layout"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// checkDetectFlags refuses the flags that contradict --detect, or that need it.
func (t *teaching) checkDetectFlags() error {
	switch {
	case !t.detect && (t.defects || t.finder):
		return fmt.Errorf("%w: --defects and --finder say what a detector is for: add --detect", usage.Err)
	case t.defects && (t.classes || t.finder):
		return fmt.Errorf(
			"%w: --defects marks no parts, so it does not go with --classes or --finder: give only one",
			usage.Err,
		)
	}
	return nil
}

// detectorTools returns one tool for each taught detector of the recipe that --detect can mean.
func (t *teaching) detectorTools() (tools []string) {
	seen := map[string]bool{}
	for _, name := range t.recipe.ModelTools() {
		tool := t.recipe.Tool(name)
		isMeant := len(t.tools) == 0 || slices.Contains(t.tools, name)
		if isMeant && tool.Detector != "" && !seen[tool.Model.Name] && !(t.defects && tool.Detector.LearnsParts()) {
			seen[tool.Model.Name] = true
			tools = append(tools, name)
		}
	}
	// The boxes are parts unless the flag says otherwise, or unless the recipe has only detectors of defects.
	findsDefects := func(name string) bool { return t.recipe.Tool(name).Detector == inspection.DetectorDefects }
	if parts := slices.DeleteFunc(slices.Clone(tools), findsDefects); len(parts) > 0 {
		return parts
	}
	return tools
}

// detectsOnlyParts reports whether every model of the recipe is a taught detector of parts.
func (t *teaching) detectsOnlyParts() bool {
	isOther := func(name string) bool { return !t.recipe.Tool(name).Detector.LearnsParts() }
	return t.recipe != nil && len(t.recipe.ModelTools()) > 0 && !slices.ContainsFunc(t.recipe.ModelTools(), isOther)
}

// toolsWithDetectors returns the tools that --detect teaches. The detectors come first. If the node does not have the
// recipe yet, its other models follow, because they check the objects that the detectors find.
func (t *teaching) toolsWithDetectors(others []string) []string {
	detectors := t.detectorTools()
	isDetector := func(name string) bool { return slices.Contains(detectors, name) }
	return append(detectors, slices.DeleteFunc(others, isDetector)...)
}

// detectorUse returns what the boxes of --detect are for.
func (t *teaching) detectorUse() (inspection.DetectorUse, error) {
	switch {
	case t.recipe != nil:
		return t.recipe.Tool(t.detectorTools()[0]).Detector, nil
	case t.defects:
		return inspection.DetectorDefects, nil
	case t.classes:
		return inspection.DetectorFinder, nil
	case t.finder && len(t.labels.Good) == 0:
		return "", fmt.Errorf("%w: a finder hands its objects to a surface check, which needs good parts: "+
			"name a folder of images with only good objects with --good, or sort the objects with --classes", usage.Err)
	case t.finder:
		return inspection.DetectorFinder, nil
	}
	return inspection.DetectorCount, nil
}

// addForDetector adds the images of --detect to the collection, and gets the recipe of a new product. The paths have
// the boxes. For a detector of parts, --good and --bad name further images, from which the other checks learn.
func (t *teaching) addForDetector(ctx context.Context, paths []string) ([]upload.File, error) {
	use, err := t.detectorUse()
	if err != nil {
		return nil, err
	}
	var boxed, labelled layout.Set
	if use.LearnsParts() {
		boxed, err = readParts(paths)
		if err == nil && t.labels.AreGiven() {
			labelled, err = t.labels.Read(layout.Request{Recursive: t.recursive})
		}
	} else {
		labelled, err = t.labels.Read(layout.Request{Paths: paths, Recursive: t.recursive})
	}
	if err != nil {
		return nil, err
	}
	choices := detectorChoices(use)
	sorts, err := t.chooseObjectClasses(boxed, choices)
	if err != nil {
		return nil, err
	}
	var files, parts []upload.File
	if len(labelled.Images) > 0 {
		if files, err = t.addLabelled(ctx, labelled); err != nil {
			return nil, err
		}
	}
	if len(boxed.Images) > 0 {
		printBoxes(t.remarks, boxed)
		parts, err = t.addParts(ctx, boxed, sorts)
	}
	files = append(files, parts...)
	if err == nil && t.recipe == nil {
		choices.Items = proto.MapSlice(files, func(f upload.File) string { return f.Item })
		err = t.teachFirstRecipe(ctx, choices)
	}
	if err == nil && sorts {
		err = t.labelObjects(ctx, parts)
	}
	return files, err
}

// readParts reads images in which every part has a box. It refuses the boxes that the node would refuse, so that
// nothing is added then.
func readParts(paths []string) (layout.Set, error) {
	if len(paths) == 0 {
		return layout.Set{}, nil
	}
	disk, err := upload.Open(paths)
	if err != nil {
		return layout.Set{}, err
	}
	set, err := layout.Read(disk, paths...)
	if err != nil {
		return set, upload.AsUsage(err)
	}
	if n := len(set.Classes()); n == 0 {
		return set, fmt.Errorf("%w: no image has a box, so nothing was added: give the export of a labelling "+
			"tool, or mark the parts on the product's page", usage.Err)
	} else if n > inspection.MaxDetectorClasses {
		return set, fmt.Errorf("%w: the boxes have %d classes, so nothing was added: join classes until there are "+
			"at most %d", usage.Err, n, inspection.MaxDetectorClasses)
	}
	for _, im := range set.Images {
		if err := partsOf(im).Validate(); err != nil {
			return set, fmt.Errorf("%s: %w", im.Name, upload.AsUsage(err))
		}
	}
	return set, nil
}

func partsOf(im layout.Image) *inspection.PartLabels {
	labels := &inspection.PartLabels{}
	for _, b := range im.Boxes {
		labels.Boxes = append(labels.Boxes, inspection.PartBox{Box: b.Box, Class: cmp.Or(b.Class, "part")})
	}
	return labels
}

// printBoxes says what the boxes are taken for, because the same files could also mark defects.
func printBoxes(out io.Writer, set layout.Set) {
	counts := map[string]int32{}
	reserved := 0
	for _, im := range set.Images {
		if im.Reserved {
			reserved++
		}
		for _, part := range partsOf(im).Boxes {
			counts[part.Class]++
		}
	}
	fmt.Fprintf(out, "The boxes of %d images are parts: %s. If they mark defects, add --defects.\n",
		len(set.Images), listCounts(counts))
	if reserved > 0 {
		fmt.Fprintf(out, "Of these images, %d are reserved for testing.\n", reserved)
	}
}

// listCounts returns a text such as "12 bolt, 30 washer".
func listCounts(counts map[string]int32) string {
	var entries []string
	for _, class := range slices.Sorted(maps.Keys(counts)) {
		entries = append(entries, fmt.Sprint(counts[class], " ", cli.OneLine(class)))
	}
	return strings.Join(entries, ", ")
}

// addParts adds images that are neither good nor bad, and gives them the boxes of their parts. If a classifier sorts the
// parts, the detector learns them all as one class.
func (t *teaching) addParts(ctx context.Context, set layout.Set, areSorted bool) ([]upload.File, error) {
	oneClass := ""
	if areSorted {
		oneClass = finderClass(set.Classes())
	}
	uploaded, _, err := t.upload(ctx, set, true)
	for i := 0; err == nil && i < len(uploaded); i++ {
		labels := &assayv1.PartLabels{}
		for _, part := range partsOf(uploaded[i].Image).Boxes {
			labels.Boxes = append(
				labels.Boxes,
				&assayv1.PartBox{Box: proto.FromBox(part.Box), Class: cmp.Or(oneClass, part.Class)},
			)
		}
		_, err = t.update(ctx, &assayv1.UpdateTestItemsRequest{Items: []string{uploaded[i].Item}, PartLabels: labels})
	}
	return uploaded, err
}

// detectorChoices returns the choices for a new product with a detector on the whole image.
func detectorChoices(use inspection.DetectorUse) *assayv1.ProposeRecipeRequest {
	return map[inspection.DetectorUse]*assayv1.ProposeRecipeRequest{
		inspection.DetectorCount:   {Card: "parts"},
		inspection.DetectorDefects: {Card: "defects"},
		inspection.DetectorFinder:  {Card: "objects", Each: "surface"},
	}[use]
}

// printDetector reports the test of a detector.
func printDetector(out io.Writer, r *assayv1.DetectorReport) {
	fmt.Fprintf(out, "It has learned %d images with these boxes: %s.\n", r.GetImages(), listCounts(r.GetClasses()))
	var objects, missed, extra, wrong int
	images := map[string]bool{}
	for _, h := range r.GetHeldOut() {
		images[h.GetItem()] = true
		objects += int(h.GetObjects())
		missed += len(h.GetMissed())
		extra += len(h.GetExtra())
		wrong += len(h.GetWrongClass())
	}
	if len(images) > 0 {
		fmt.Fprintf(out, "Held-out images: %d. In these it found %d of %d objects. Extra boxes: %d. Wrong class: %d.\n",
			len(images), objects-missed, objects, extra, wrong)
	}
	if extra > 0 {
		fmt.Fprintln(out, "An extra box may show an object whose label is missing. "+
			"Teach on the product's page to see these boxes, or add --json.")
	}
}
