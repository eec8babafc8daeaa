package inference

import (
	"errors"
	"image"
	"slices"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/reduced"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// maxReducedBytes limits the size of a reduced frame, a copy that contains only the inspected pixels. A larger copy
// would be slow to make and too big to send to another node, so the original frame is stored instead.
const maxReducedBytes = 16 << 20

// reduction is the state for writing or reading a reduced copy of a frame. A reduced copy saves storage by keeping only
// the pixels that the recipe uses.
type reduction struct {
	// room is the size limit for the reduced copy, in bytes. A larger copy is not worth making. If room is 0, no copy
	// is made.
	room int
	copy reduced.Frame
	// `from` is the stored reduced image, if one is being inspected in place of a full frame. Otherwise it is nil.
	from *reduced.Frame
}

// newReduction sets up the handling of reduced copies, which save storage by keeping only a frame's inspected pixels.
// For a full frame, it prepares to write such a copy if the recipe asks for one. If f is already a reduced copy, it
// opens f, and returns inspection.ErrReduced if f lacks data that the recipe needs.
func newReduction(in *instance, f *inspection.Frame) (r reduction, err error) {
	isReduced := f.Image.Format == inspection.FormatReduced
	switch {
	case isReduced:
		alignment := reduced.AlignmentOf(&in.recipe.Reference, f.ReferenceKey())
		r.from, err = reduced.Open(f.Image.Data.Bytes(), alignment, in.colour == imaging.Gray)
		if err != nil {
			return r, err
		}
		if why := in.recipe.Image.CheckScale(r.from.Facts); why != nil {
			return r, reduced.Lacks(why.Error())
		}
		if in.recipe.Image.Profile != nil && r.from.Profile == (inspection.GreyProfile{}) {
			return r, reduced.Lacks("its grey profile was not measured")
		}
	case in.recipe.Keep.Reduced && !f.Simulated:
		r = beginReduction(in, f)
	}
	return r, err
}

// beginReduction prepares to write a reduced copy of the full frame f.
func beginReduction(in *instance, f *inspection.Frame) (r reduction) {
	r.copy.Alignment = reduced.AlignmentOf(&in.recipe.Reference, f.ReferenceKey())
	r.room = min(f.Image.Data.Len(), maxReducedBytes)
	r.copy.LostColour = in.colour == imaging.Gray && imaging.HasColour(f.Image)
	r.copy.Neighbours = neighboursIn(f.Image)
	return r
}

// seesOnlyInput reports whether the model needs nothing but its one resized input image, which can then be stored in
// place of the whole frame. It returns false for a model with several inputs, or one that uses a template.
func (l *loadedModel) seesOnlyInput() bool {
	return len(l.Specs) == 1 && !l.Specs[0].NeedsReference() && l.madeFor.MaxDifference == 0
}

// binning returns the factor by which an area of a located part is binned for the model.
func (l *loadedModel) binning(area image.Rectangle) int {
	if !l.seesOnlyInput() {
		return 1
	}
	return l.Specs[0].Binning(area.Size())
}

// isSurfaceModel reports whether the model is of the kind that teaching makes for surface defects.
func (l *loadedModel) isSurfaceModel() bool {
	return l.Source.Manifest.Task == models.TaskAnomaly && l.seesOnlyInput()
}

// encode serialises the inspected pixels of a frame, so that they can be stored in place of the whole image. It returns
// nil if the whole image should be used.
func (r *reduction) encode(facts inspection.ImageFacts) []byte {
	if len(r.copy.Patches) == 0 {
		return nil
	}
	r.copy.Facts = facts
	r.copy.Profile = facts.Profile
	file, err := r.copy.Encode()
	if err != nil || len(file) >= r.room { // the original frame is stored instead
		return nil
	}
	return file
}

// area returns the rectangle around the part that is cut out for the model. It is empty if the model sees the whole
// frame.
func (s *frameTask) area() image.Rectangle {
	if s.locator == nil {
		return image.Rectangle{}
	}
	return s.locator.Bounds()
}

// restore fills dst from a reduced image, which stores the model's prepared input instead of the whole frame. No
// decoding or alignment is needed.
func (s *frameTask) restore(dst *imaging.Image) error {
	if s.sharedImage != nil || !s.in.model.seesOnlyInput() {
		return reduced.Lacks("the model needs all pixels")
	}
	patch, err := s.reduction.from.Input(s.area(), s.in.model.Specs[0].ResizeKey(), s.isPainted())
	dst.SetInput(patch)
	s.facts = s.reduction.from.Facts
	if trained := s.in.model.lighting; trained.IsSet() && patch.MeanColour != nil {
		s.lighting = trained.Deviation(*patch.MeanColour)
	}
	return err
}

// keepInput saves the model's resized input image, which can be stored in place of the whole frame. Call keepInput
// after the input tensor has been filled.
func (s *frameTask) keepInput(t *workerState) {
	r := &s.reduction
	spec := s.in.model.Specs[0]
	r.copy.Channels = t.image.Channels()
	if s.in.model.seesOnlyInput() && spec.Width*spec.Height*r.copy.Channels < r.room {
		r.copy.Patches = []reduced.Patch{t.imaging.LastInput(spec, s.area(), s.place)}
		r.copy.Patches[0].Painted = s.isPainted()
	}
}

// restore loads the pixels and the part's pose from a reduced copy, which an earlier inspection stored instead of the
// full image. This replaces decoding the frame and locating the part.
func (f *toolFrame) restore() error {
	f.facts = f.reduction.from.Facts
	f.pose = f.reduction.from.Pose()
	return f.pixels.SetWindows(f.reduction.from)
}

// keptInput returns the already resized model input for this region, when replaying a reduced frame that contains it.
// Otherwise ok is false.
func (t *regionTask) keptInput() (_ reduced.Patch, ok bool) {
	from := t.frame.reduction.from
	if from == nil || t.model == nil || t.object != nil || !t.model.seesOnlyInput() {
		return reduced.Patch{}, false
	}
	patch, err := from.Input(t.area, t.model.Specs[0].ResizeKey(), t.isPainted())
	return patch, err == nil
}

// keepInput saves the image that the model saw in t.input, so that it can be stored instead of the full-resolution
// region. It does nothing if that would not save space, unless the image is painted and so cannot be made again from
// the region. An object is always stored at full resolution, because it has no place in the template.
// Call keepInput after the input tensor has been filled.
func (t *regionTask) keepInput(w *imaging.Worker) {
	spec := t.model.Specs[0]
	isWorthKeeping := spec.Width*spec.Height < t.bytes() || t.isPainted()
	if t.frame.reduction.room > 0 && t.object == nil && t.model.seesOnlyInput() && isWorthKeeping {
		t.input = new(w.LastInput(spec, t.area, t.place))
		t.input.Painted = t.isPainted()
	}
}

// windows returns the rectangles of the frame to store at full resolution, so that this region can be inspected again
// later.
func (t *regionTask) windows(of *reduced.Frame) []image.Rectangle {
	if t.object != nil || t.input != nil && !t.readsPixels {
		return t.beyond
	}
	return append(slices.Clip(t.beyond), of.WindowOf(t.area))
}

// checkKept returns an error if a tool needed pixels that a reduced frame lacks. A reduced frame stores only the areas
// that were originally inspected, so this can happen when it is replayed with a changed recipe.
func (f *toolFrame) checkKept() error {
	from := f.reduction.from
	if from == nil {
		return nil
	}
	for _, t := range f.regions {
		if errors.Is(t.err, inspection.ErrReduced) {
			return t.err
		}
		ran := t.frame != nil && (t.err == nil || errors.Is(t.err, inspection.ErrNotLocated))
		if ran && slices.ContainsFunc(t.windows(from), func(r image.Rectangle) bool { return !from.Covers(r) }) {
			return reduced.Lacks("region " + t.region.Name + " needs other pixels")
		}
	}
	return nil
}

// reduce encodes a copy of the frame that contains only the pixels used by the tools. It returns nil if no such copy
// should be stored.
func (f *toolFrame) reduce() []byte {
	r := &f.reduction
	if r.room == 0 {
		return nil
	}
	r.copy.Facts = f.facts
	r.copy.Channels = f.pixels.Channels()
	var windows []image.Rectangle
	for _, t := range f.regions {
		windows = append(windows, t.windows(&r.copy)...)
		if t.input != nil {
			r.copy.Patches = append(r.copy.Patches, *t.input)
		}
	}
	room := r.room
	for _, w := range windows {
		if w = w.Intersect(r.copy.Bounds()); r.copy.Covers(w) {
			continue
		}
		if room -= w.Dx() * w.Dy() * r.copy.Channels; room <= 0 {
			return nil
		}
		r.copy.Patches = append(r.copy.Patches, f.pixels.Window(w))
	}
	return r.encode(f.facts)
}
