package train

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"image"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inspection"
)

const (
	// spinningTurns is how many rotations of each image are used for training when a part is round and is not cropped.
	// Four means quarter turns; any other angle would cut off the image's corners.
	spinningTurns = 4
	// maxTurnedImages limits how far the set of good images is enlarged with rotated copies, to bound training time and
	// memory. A large set gets few copies, but already covers many angles.
	maxTurnedImages = 160
)

// Alignment describes how a product's frames are cropped and rotated before its model sees them. The zero value leaves
// frames unchanged.
type Alignment struct {
	// Reference configures how the part is found. If Locates is true, the part is cropped and rotated
	// upright.
	Reference inspection.ReferenceSpec
	// Box, if not empty, is the fixed area of the frame that is cropped instead of a located part.
	Box image.Rectangle
	// Turns is the number of angles at which each good image is used for training.
	Turns int
	Note  string // Note optionally explains to the user which alignment was chosen, and why.
	// spinning is true if whole images of these parts would be learned in turned copies.
	spinning bool
	// isProposed is true if ProposeAlignment has chosen Reference, which then locates the part at any angle too.
	isProposed bool
}

// Whole returns the alignment to use if the parts must not be cropped after all.
func (a Alignment) Whole() Alignment {
	if a.spinning {
		return Alignment{Turns: spinningTurns}
	}
	return Alignment{}
}

// Locates reports whether the part is located in each frame and cropped upright.
func (a Alignment) Locates() bool { return a.Reference.Align.Locates() }

// Crops reports whether the model sees a crop of each frame, which is either the located part or the box.
func (a Alignment) Crops() bool { return a.Locates() || !a.Box.Empty() }

// AlignmentOf returns the alignment of an existing recipe.
func AlignmentOf(r *inspection.Recipe) Alignment {
	if !r.Reference.Align.Locates() {
		return Alignment{}
	}
	ref := r.Reference
	ref.PaintBackground = slices.ContainsFunc(r.ModelTools(), r.PaintsFor)
	return Alignment{Reference: ref, Turns: turnsOf(ref)}
}

// turnsOf returns the number of angles at which a model learns each crop of a located part.
func turnsOf(ref inspection.ReferenceSpec) int {
	if ref.Align == inspection.AlignSilhouette {
		// Turned copies of a symmetric silhouette enlarge the memory bank for no clear gain. See ADR 0135.
		return 1
	}
	return locate.Turns(ref.Search)
}

// AlignChoice says how a new product's parts are located. The zero value means AlignAuto.
type AlignChoice string

// The choices, as a user writes them.
const (
	AlignAuto       AlignChoice = "auto"
	AlignRigid      AlignChoice = "rigid"
	AlignSilhouette AlignChoice = "silhouette"
	AlignNone       AlignChoice = "none"
)

// Validate returns an error unless c is one of the choices.
func (c AlignChoice) Validate() error {
	if !slices.Contains([]AlignChoice{AlignAuto, AlignRigid, AlignSilhouette, AlignNone}, c) {
		return errors.New("use auto, rigid, silhouette or none")
	}
	return nil
}

// ProposeAlignment decides, from the good images, whether each part should be located and cropped before the model
// sees it. AlignAuto prefers edges for parts that move and have an exact shape, then the silhouette, and then the whole
// image. For round parts in whole images, it proposes training on rotated copies.
//
// If the choice names a locator that cannot locate the parts, the error wraps inspection.ErrInvalid.
func ProposeAlignment(
	ctx context.Context,
	good iter.Seq2[GoodImage, error],
	count int,
	options AlignOptions,
) (Alignment, error) {
	if !options.Box.Empty() {
		return boxAlignment(good, options)
	}
	choice := options.Choice
	if choice == AlignNone {
		return Alignment{}, nil
	}
	sample, err := locate.NewSample()
	if err != nil {
		return Alignment{}, err
	}
	defer sample.Close()
	// Unreadable images are ignored here, because Train reports them later.
	images := func(sampled bool) iter.Seq[inspection.Image] {
		return func(yield func(inspection.Image) bool) {
			seen := 0
			for im, err := range good {
				isSampled := seen*locate.SampleSize%max(count, locate.SampleSize) < locate.SampleSize
				if ctx.Err() != nil || err == nil && isSampled == sampled && !yield(im.Image) {
					return
				}
				seen++
			}
		}
	}
	for im := range images(true) {
		_ = sample.Add(im)
	}
	p, err := chooseLocator(ctx, sample, images(false), choice)
	p.Reference.PaintBackground = p.Reference.Align == inspection.AlignSilhouette && !options.WholeCrop
	if err == nil && !options.AnyAngle {
		p.Reference.MaxAngleDeg = proposeMaxAngle(p.Reference, images(true), images(false))
	}
	switch {
	case ctx.Err() != nil:
		return Alignment{}, ctx.Err()
	case err == nil:
		note := describe(p) + describeObjects(p)
		return Alignment{
			Reference:  p.Reference,
			Turns:      turnsOf(p.Reference),
			Note:       note,
			spinning:   sample.Spinning(),
			isProposed: true,
		}, nil
	case choice == AlignRigid, choice == AlignSilhouette:
		return Alignment{}, fmt.Errorf("%w: the parts cannot be located: %s", inspection.ErrInvalid, err.Error())
	case sample.Spinning():
		const note = "The parts are round and lie at any angle. The model also learns turned copies of the images."
		return Alignment{Turns: spinningTurns, Note: note}, nil
	}
	const note = "The whole image is inspected, so each part must lie as in these images: %v."
	return Alignment{Note: fmt.Sprintf(note, err)}, nil
}

// chooseLocator returns the proposal of the chosen locator. `more` contains the good images that are not in the sample.
func chooseLocator(
	ctx context.Context, sample *locate.Sample, more iter.Seq[inspection.Image], choice AlignChoice,
) (locate.Proposal, error) {
	if choice == AlignSilhouette {
		return sample.ProposeSilhouette(ctx, more, true)
	}
	rigid, err := sample.Propose(ctx, choice == AlignRigid)
	fits := err == nil && rigid.Clutter <= locate.MaxClutter
	// One refused image may show a bad part. More suggest that the shape varies too much for matching edges.
	if choice == AlignRigid || fits && rigid.Refused <= 1 {
		return rigid, err
	}
	silhouette, err := sample.ProposeSilhouette(ctx, more, false)
	if fits && (err != nil || silhouette.Refused >= rigid.Refused) {
		return rigid, nil
	}
	return silhouette, err
}

func describeAngle(ref inspection.ReferenceSpec) string {
	if ref.MaxAngleDeg < anyAngle {
		return fmt.Sprintf("within %g degrees of the template", ref.MaxAngleDeg)
	}
	return "at any angle"
}

func describeSilhouette(p locate.Proposal) string {
	note := "The parts are located by their silhouette"
	switch p.Reference.Symmetry {
	case inspection.Round:
		note += ". They are not oblong, so only their position is found."
	case 2:
		note += ", at any angle. Their two ends look alike, and are not told apart."
	default:
		note += ", " + describeAngle(p.Reference) + "."
	}
	note += " Only a crop around the part is inspected, as the template shows it."
	if p.Clutter > locate.MaxClutter {
		note += "\nWarning: the images show details outside the crop. Check that the crop holds the whole part."
	}
	return note
}

func describe(p locate.Proposal) string {
	ref := p.Reference
	if ref.Align == inspection.AlignSilhouette {
		return describeSilhouette(p)
	}
	note := "The parts are located " + describeAngle(ref) + "."
	switch {
	case ref.Symmetry == inspection.Round:
		note = "The parts are round: only their position is found, and the model also learns turned copies."
	case ref.Symmetry > 1:
		note = fmt.Sprintf("The parts look alike in %d poses, which cannot be told apart. "+
			"The model learns all of them.", ref.Symmetry)
	case len(ref.Patterns) > 1:
		note += " Their outline fits in several poses, so a further pattern tells these apart."
	}
	switch {
	case len(ref.Mask) == 0:
		return note + "\nThey fill the images. Only what the template shows is inspected."
	case p.Clutter > locate.MaxClutter:
		return note + "\nWarning: the background is not plain. Check that the mask covers the whole part: " +
			"nothing outside it is inspected."
	}
	return note + " The background outside their mask is not inspected."
}

func describeObjects(p locate.Proposal) (note string) {
	s := p.Reference.Search
	if len(s.Fixtures) > 0 {
		note = "\nObjects that never move are treated as part of the machine: see reference.fixtures."
	}
	if p.Scattered {
		note += "\nSome images show a neighbour, but the parts' places vary so much that a window could contain two. " +
			"So no window is set. If neighbours are normal, trigger each part at the same place, and teach again."
	}
	if len(s.Window) == 0 {
		return note + "\nAn image that shows a further object beside the part is refused."
	}
	b := s.Window[0].Bounds()
	return note + fmt.Sprintf("\nThe images show neighbours. Only the part whose centre is between (%g, %g) and "+
		"(%g, %g) is inspected. Check that this is the announced part, or correct reference.window.",
		b.X1, b.Y1, b.X2, b.Y2)
}

// Train is like the package-level Train, but first crops each frame as a node would. Frames in which the part cannot be
// located are listed in Model.Skipped. The model's Frames and Limits describe the full frames, not the crops.
// Request.Ignore must be empty.
func (a Alignment) Train(ctx context.Context, cfg Config, req Request, log *slog.Logger) (*Model, error) {
	// Never lower req.Turns, because that number of rotations may come from the recipe for which the model is taught.
	req.Turns = max(req.Turns, a.Turns)
	if !a.Crops() {
		return Train(ctx, cfg, req, log)
	}
	forBadParts := a.Reference
	if a.isProposed {
		// Bad parts are often laid down by hand, and the angle limit must not keep the model from learning them.
		forBadParts.MaxAngleDeg = anyAngle
	}
	// Good parts are cut with the recipe's own settings, so that teaching again finds their crops in the cache.
	cutter := NewCutter(a.Reference, cfg.Cache)
	defer cutter.Close()
	badCutter := NewCutter(forBadParts, cfg.Cache)
	defer badCutter.Close()
	c := &cropper{of: a, cutter: cutter, facts: map[string]inspection.ImageFacts{}, poses: map[string]inspection.Pose{}}
	req.Good = c.good(req.Good)
	req.Defects = c.defects(badCutter, req.Defects)
	m, err := Train(ctx, cfg, req, log)
	if err != nil {
		return nil, err
	}
	m.Skipped = append(m.Skipped, c.skipped...)
	if !a.Box.Empty() {
		m.region = BoxRegion
	}
	for i, im := range m.Images {
		m.Images[i].cut = &cut{pose: c.poses[im.Name], template: m.Frames[0]}
	}
	for i, d := range m.Defects {
		m.Defects[i].Guess = c.poses[d.Name].BoxToFrame(d.Guess)
	}
	count := map[inspection.Size]int{}
	for name := range m.facts {
		f := c.facts[name]
		m.facts[name] = f
		count[inspection.Size{Width: f.Width, Height: f.Height}]++
	}
	m.Frames = slices.SortedFunc(maps.Keys(count), func(a, b inspection.Size) int {
		return cmp.Or(count[b]-count[a], a.Width-b.Width, a.Height-b.Height)
	})
	return m, nil
}

// WithReference adds a template image on which the user can draw regions. It picks the good image with the lowest
// anomaly score. If the alignment already has a template for locating parts, nothing changes.
// The template is stored as a JPEG to save memory. That is safe because nothing is measured in it.
func (a Alignment) WithReference(cfg Config, m *Model, good iter.Seq2[GoodImage, error]) (Alignment, error) {
	if a.Locates() {
		return a, nil
	}
	ordinary := slices.MinFunc(m.Images, func(a, b ScoredImage) int { return cmp.Compare(a.Score, b.Score) })
	for im, err := range good {
		if err == nil && im.Name == ordinary.Name {
			t := inspection.Template{
				Key:    locate.TemplateKey,
				Path:   locate.TemplateKey + ".jpg",
				Format: inspection.FormatJPEG,
			}
			t.Data, err = toJPEG(cfg, im.Image)
			a.Reference.Templates = map[string]inspection.Template{t.Key: t}
			return a, err
		}
	}
	return a, nil
}

func toJPEG(cfg Config, im inspection.Image) ([]byte, error) {
	w, err := imaging.NewWorker(cfg.Limits)
	if err != nil {
		return nil, err
	}
	defer w.Close()
	pixels := imaging.NewImage()
	defer pixels.Close()
	if err := w.DecodeForDisplay(im, pixels); err != nil {
		return nil, err
	}
	size := image.Pt(pixels.Width(), pixels.Height())
	file, err := w.EncodeJPEG(pixels, image.Rectangle{Max: size}, size)
	if window, _ := inspection.WindowOf(im.Data.Bytes()); window != nil && err == nil {
		return inspection.MarkWindow(file, *window) // The template must hide the neighbours as every frame does.
	}
	return file, err
}

// turnsFor returns how many rotated copies to make of each image. It is the largest divisor of `turns` that gives at
// most maxTurnedImages copies in total, or 1 if there is no such divisor.
func turnsFor(turns, images int) int {
	n := max(min(turns, maxTurnedImages/images), 1)
	for turns%n != 0 {
		n--
	}
	return n
}

// cut records where in the original frame a cropped training image came from.
type cut struct {
	pose     inspection.Pose
	template inspection.Size
}

// Inspected returns the outline of what the model sees of a good image, in pixels of that image. The result is nil if
// the model sees the whole image. A mask of several pieces is represented by its convex hull.
func (a Alignment) Inspected(im ScoredImage) inspection.Polygon {
	if im.cut == nil {
		return nil
	}
	outline := inspection.Box{X2: float64(im.cut.template.Width), Y2: float64(im.cut.template.Height)}.Polygon()
	if mask := a.Reference.Mask; len(mask) > 0 {
		outline = mask[0].Polygon
		for _, piece := range mask[1:] {
			outline = inspection.ConvexHull(append(slices.Clone(outline), piece.Polygon...))
		}
	}
	return outline.Map(im.cut.pose.ToFrame)
}

// HeatInFrame returns the anomaly score at a point of the original image. The argument `frame` is that image's size. If
// the part was cropped for training, points outside the crop score 0.
func (p ScoredImage) HeatInFrame(at inspection.Point, frame inspection.Size) float64 {
	if p.cut != nil {
		at = p.cut.pose.ToTemplate(at)
		frame = p.cut.template
	}
	x := int(at.X / float64(frame.Width) * float64(p.Resized.Rect.Dx()))
	y := int(at.Y / float64(frame.Height) * float64(p.Resized.Rect.Dy()))
	if at.X < 0 || at.Y < 0 || x >= p.Resized.Rect.Dx() || y >= p.Resized.Rect.Dy() {
		return 0
	}
	return p.HeatAt(x, y)
}

// cropper replaces frames with upright crops of the part. It records each frame's measurements and the part's pose,
// which cropping would lose.
type cropper struct {
	of     Alignment
	cutter *Cutter
	mu     sync.Mutex // mu guards facts and poses while images are cropped.
	// facts maps each good frame's name to its size, brightness and other properties before cropping.
	facts map[string]inspection.ImageFacts
	poses map[string]inspection.Pose
	// skipped lists the images of bad parts that could not be cropped. Failures on good images are passed to Train as
	// errors instead.
	skipped []SkippedImage
}

// areas returns the areas to cut. It returns none for the whole of a located part.
func (c *cropper) areas() []image.Rectangle {
	if c.of.Box.Empty() {
		return nil
	}
	return []image.Rectangle{c.of.Box}
}

// setPose records where a crop lies in its frame.
func (c *cropper) setPose(name string, pose inspection.Pose) {
	pose.X += float64(c.of.Box.Min.X)
	pose.Y += float64(c.of.Box.Min.Y)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.poses[name] = pose
}

func (c *cropper) good(frames iter.Seq2[GoodImage, error]) iter.Seq2[GoodImage, error] {
	return parallel.MapSeq(frames, func(im GoodImage, err error) (GoodImage, error) {
		if err != nil {
			return im, err
		}
		crops, pose, facts, err := c.cutter.measuredCrops(im.Image, c.of.Reference.PaintBackground, c.areas()...)
		if err != nil {
			return im, err
		}
		c.setPose(im.Name, pose)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.facts[im.Name] = facts
		im.Image = crops[0]
		return im, nil
	})
}

func (c *cropper) defects(cutter *Cutter, frames []DefectImage) (crops []DefectImage) {
	crop := func(_ int, d DefectImage) (DefectImage, error) {
		images, pose, err := cutter.SurfaceCrops(d.Image, "", c.of.Reference.PaintBackground, c.areas()...)
		if err == nil {
			d.Image = images[0]
			c.setPose(d.Name, pose)
		}
		return d, err
	}
	for d, err := range parallel.MapSeq(slices.All(frames), crop) {
		if err != nil {
			c.skipped = append(c.skipped, SkippedImage{d.Name, err})
			continue
		}
		d.Boxes = slices.Clone(d.Boxes)
		if box := c.of.Box; !box.Empty() && len(d.Boxes) > 0 {
			d.Boxes = slices.DeleteFunc(d.Boxes, func(b inspection.Box) bool {
				return !inspection.Region{Polygon: b.Polygon()}.Rect().Overlaps(box)
			})
			if len(d.Boxes) == 0 {
				err := errors.New("its defects lie outside the box, and would pass: enlarge the box")
				c.skipped = append(c.skipped, SkippedImage{d.Name, err})
				continue
			}
		}
		for i, b := range d.Boxes {
			d.Boxes[i] = c.poses[d.Name].BoxToTemplate(b)
		}
		crops = append(crops, d)
	}
	return crops
}
