package export

import (
	"archive/zip"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
)

// maxEntries limits the total number of images and boxes in an archive, because their metadata is kept in memory until
// the end.
const maxEntries = 200_000

// The reasons why a reviewed result is not exported as training data.
const (
	skippedUndecided = "undecided"
	skippedNoBox     = "defect_not_located"
	skippedNotJudged = "not_judged"
	skippedNoImage   = "no_image"
)

type label struct {
	class string
	box   inspection.Box
	// region is the recipe's region that contains the box, and tool is the tool that inspects that region. Both are
	// empty if no tool covers the box.
	region, tool string
}

// category returns the class, prefixed with the tool if there is one. The prefix separates defects that share a class
// but look different, such as a missing screw and a missing seal.
func (l label) category() string {
	if l.tool == "" {
		return l.class
	}
	return l.tool + "/" + l.class
}

// example is an image in the archive.
type example struct {
	id                                 inspection.ResultID
	extension, serial, view, reference string
	recipe                             inspection.RecipeRef
	width, height                      int
	pose                               *inspection.Pose
	labels                             []label
}

// labelsOf returns a training label for each defect in a frame. If the frame cannot be labelled completely, it returns
// the reason in leftOut instead. Partial labels would be harmful, because training treats unlabelled areas as good.
func labelsOf(r inspection.Result) (labels []label, leftOut string) {
	f := truth.Of(r)
	switch {
	case f.Truth == inspection.TruthUndecided, inspection.IsHeld(r.Dispositions):
		return nil, skippedUndecided
	// Skip an image that no model has judged. Even though an operator labelled the part, the image may be unusable.
	case truth.ScoredJudgementIndex(r) < 0:
		return nil, skippedNotJudged
	}
	for _, d := range f.Defects {
		g := regionOf(r, d)
		l := label{cmp.Or(d.By.Class, d.Class), d.Box, g.Name, g.Tool}
		switch {
		case d.Decision == "":
			return nil, skippedUndecided
		case d.Decision == inspection.FalseCall:
		case d.By.AppliesToWholeFrame(), l.class == "", l.box == inspection.Box{}:
			return nil, skippedNoBox
		default:
			labels = append(labels, l)
		}
	}
	if f.Truth == inspection.TruthDefective && len(labels) == 0 {
		return nil, skippedNoBox
	}
	return labels, ""
}

func (e *Exporter) writeLabels(
	ctx context.Context,
	q inspection.Query,
	format string,
	w io.Writer,
) (sum inspection.ExportSummary, _ error) {
	set := &dataset{zip: zip.NewWriter(w), at: time.Now()}
	annotate, ok := map[string]func() error{"coco": set.writeCOCO, "yolo": set.writeYOLO}[format]
	if !ok {
		return sum, fmt.Errorf("%w: format %.40q: use coco or yolo for labels", inspection.ErrInvalid, format)
	}
	sum.LeftOut = map[string]int64{}
	q.Decided = true
	q.Products = true
	addExample := func(r inspection.Result) error {
		leftOut, err := e.addExample(ctx, set, r)
		if err != nil {
			return fmt.Errorf("result %s: %w", r.ID, err)
		}
		if leftOut != "" {
			sum.LeftOut[leftOut]++
		}
		return ctx.Err()
	}
	if err := e.eachResult(ctx, q, addExample); err != nil {
		return sum, err
	}
	sum.Rows = int64(len(set.examples))
	summary := map[string]any{"images": sum.Rows, "left_out": sum.LeftOut}
	if sum.ThinBoxes = set.countThinBoxes(); sum.ThinBoxes > 0 {
		sum.Warning = fmt.Sprintf(
			"%d of the boxes are at most %d px wide at an input of %d px, or at least %d times as "+
				"long as wide. Ultralytics drops such labels, and so learns those defects as good: widen the boxes, or "+
				"train at a larger size or on tiles",
			sum.ThinBoxes,
			thinBoxWidth,
			trainingSize,
			thinBoxAspect,
		)
		summary["thin_boxes"] = sum.ThinBoxes
		summary["warning"] = sum.Warning
	}
	if err := cmp.Or(annotate(), set.addJSON("summary.json", summary)); err != nil {
		return sum, err
	}
	return sum, set.zip.Close()
}

func (e *Exporter) addExample(ctx context.Context, set *dataset, r inspection.Result) (leftOut string, _ error) {
	labels, leftOut := labelsOf(r)
	if leftOut != "" {
		return leftOut, nil
	}
	im, err := e.readImage(ctx, r.ID)
	if errors.Is(err, inspection.ErrNotFound) {
		return skippedNoImage, nil
	}
	if err != nil {
		return "", err
	}
	h, err := imaging.ReadHeader(im, imaging.DefaultLimits())
	if err != nil {
		return "", err
	}
	for i, l := range labels {
		b := inspection.Box{
			X1: max(l.box.X1, 0),
			Y1: max(l.box.Y1, 0),
			X2: min(l.box.X2, float64(h.Width)),
			Y2: min(l.box.Y2, float64(h.Height)),
		}
		if labels[i].box = b; b.W() <= 0 || b.H() <= 0 {
			return skippedNoBox, nil
		}
	}
	if set.entries += 1 + len(labels); set.entries > maxEntries {
		return "", fmt.Errorf("%w: there are more than %d images and boxes: export a shorter period",
			inspection.ErrRefused, maxEntries)
	}
	ex := example{
		id:        r.ID,
		extension: ".png",
		serial:    r.Frame.Serial,
		view:      r.Frame.View,
		reference: r.Frame.ReferenceKey(),
		recipe:    judgementOf(r).Recipe,
		width:     h.Width,
		height:    h.Height,
		pose:      poseOf(judgementOf(r)),
		labels:    labels,
	}
	// Convert rotated images to upright PNGs, because the boxes refer to the upright image and not every loader applies
	// the EXIF orientation.
	convert := im.Format == inspection.FormatRaw || h.Orientation.NeedsTransform()
	if im.Format == inspection.FormatJPEG && !convert {
		ex.extension = ".jpg"
	}
	if im.Format == inspection.FormatReduced {
		convert = true
		// Put ".reduced" in the exported file names, to show that this is not the original image.
		ex.id += ".reduced"
	}
	set.examples = append(set.examples, ex)
	if !convert {
		return "", set.add("images/"+ex.file(), im.Data.Bytes())
	}
	w, err := set.create("images/" + ex.file())
	if err != nil {
		return "", err
	}
	return "", writePNG(w, im)
}

func (ex example) file() string { return string(ex.id) + ex.extension }

func (e *Exporter) readImage(ctx context.Context, id inspection.ResultID) (inspection.Image, error) {
	content, info, err := e.images.Open(ctx, id)
	if err != nil {
		return inspection.Image{}, err
	}
	defer func() { _ = content.Close() }()
	return imaging.NewFile(content, info).Load()
}

// writePNG writes im as a PNG. It uses the same decoder as inspection does, so that a raw Bayer image gives the pixels
// that the models saw.
func writePNG(w io.Writer, im inspection.Image) error {
	worker, err := imaging.NewWorker(imaging.DefaultLimits())
	if err != nil {
		return err
	}
	defer worker.Close()
	p := imaging.NewImage()
	defer p.Close()
	if err := worker.DecodeForDisplay(im, p); err != nil {
		return err
	}
	return p.WritePNG(w)
}
