package inference

import (
	"errors"
	"image"
	"slices"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/reduced"
	"github.com/assay-vision/assay/inspection"
)

// maxReducedBytes keeps a reduced copy within a peer's answer, and its making short. Beyond it the frame is kept whole.
const maxReducedBytes = 16 << 20

// reduction makes the reduced copy of one frame, or reads the frame from one.
type reduction struct {
	// room is how many bytes of pixels a copy may have, to be worth making. 0: none is wanted.
	room int
	copy reduced.Frame
	from *reduced.Frame // nil: the frame is whole
}

// newReduction fails with inspection.ErrReduced for a frame whose copy cannot serve the recipe.
func newReduction(in *instance, f *inspection.Frame) (r reduction, err error) {
	isReduced := f.Image.Format == inspection.FormatReduced
	if !isReduced && (!in.recipe.Keep.Reduced || f.Simulated) {
		return r, nil
	}
	r.copy.Alignment = reduced.AlignmentOf(&in.recipe.Reference, f.ReferenceKey())
	if isReduced {
		r.from, err = reduced.Open(f.Image.Data.Bytes(), r.copy.Alignment, in.colour == imaging.Gray)
		return r, err
	}
	r.room = min(f.Image.Data.Len(), maxReducedBytes)
	r.copy.LostColour = in.colour == imaging.Gray && imaging.HasColour(f.Image)
	return r, nil
}

// seesOnlyInput reports whether the model's answer depends on nothing but one resized image.
func (l *loadedModel) seesOnlyInput() bool {
	return len(l.specs) == 1 && !l.specs[0].NeedsReference() && l.madeFor.MaxDifference == 0
}

// encode returns the copy of a frame with this verdict, or nil if it has none.
func (r *reduction) encode(verdict inspection.Verdict, facts inspection.ImageFacts) []byte {
	if verdict != inspection.Pass || len(r.copy.Patches) == 0 {
		return nil
	}
	r.copy.Facts = facts
	file, err := r.copy.Encode()
	if err != nil || len(file) >= r.room { // the frame is then kept as it came
		return nil
	}
	return file
}

// area returns reduced.Patch.Area for the model of a recipe without tools.
func (s *frameTask) area() image.Rectangle {
	if s.locator == nil {
		return image.Rectangle{}
	}
	return s.locator.Bounds()
}

// restore stands in for decode and align.
func (s *frameTask) restore(dst *imaging.Image) error {
	if s.sharedImage != nil || !s.in.model.seesOnlyInput() {
		return reduced.Lacks("the model needs all pixels")
	}
	patch, err := s.reduction.from.Input(s.area(), s.in.model.specs[0].ResizeKey())
	dst.SetInput(patch)
	s.facts = s.reduction.from.Facts
	return err
}

// keepInput follows Fill.
func (s *frameTask) keepInput(t *workerState) {
	r := &s.reduction
	spec := s.in.model.specs[0]
	r.copy.Channels = t.image.Channels()
	if s.in.model.seesOnlyInput() && spec.Width*spec.Height*r.copy.Channels < r.room {
		r.copy.Patches = []reduced.Patch{t.imaging.LastInput(spec, s.area(), s.place)}
	}
}

// restore stands in for decoding and locating.
func (f *toolFrame) restore() error {
	f.facts = f.reduction.from.Facts
	f.pose = f.reduction.from.Pose()
	return f.pixels.SetWindows(f.reduction.from)
}

// keptInput returns the input of the region's model, if the frame is a copy that has it.
func (t *regionTask) keptInput() (_ reduced.Patch, ok bool) {
	from := t.frame.reduction.from
	if from == nil || t.model == nil || !t.model.seesOnlyInput() {
		return reduced.Patch{}, false
	}
	patch, err := from.Input(t.area, t.model.specs[0].ResizeKey())
	return patch, err == nil
}

// keepInput follows Fill. A region that is smaller than the input is kept as a window.
func (t *regionTask) keepInput(w *imaging.Worker) {
	spec := t.model.specs[0]
	if t.frame.reduction.room > 0 && t.model.seesOnlyInput() && spec.Width*spec.Height < t.bytes() {
		t.input = new(w.LastInput(spec, t.area, t.place))
	}
}

// windows returns the pixels that the region's tool has read at full resolution.
func (t *regionTask) windows(of *reduced.Frame) []image.Rectangle {
	if t.input != nil && !t.readsPixels {
		return t.beyond
	}
	return append(slices.Clip(t.beyond), of.WindowOf(t.area))
}

// checkKept fails if the frame is a copy, and a tool has read pixels that it lacks.
func (f *toolFrame) checkKept() error {
	from := f.reduction.from
	if from == nil {
		return nil
	}
	for _, t := range f.regions {
		ran := t.frame != nil && (t.err == nil || errors.Is(t.err, inspection.ErrNotLocated))
		if ran && slices.ContainsFunc(t.windows(from), func(r image.Rectangle) bool { return !from.Covers(r) }) {
			return reduced.Lacks("region " + t.region.Name + " needs other pixels")
		}
	}
	return nil
}

// reduce returns the frame's copy, or nil.
func (f *toolFrame) reduce(verdict inspection.Verdict) []byte {
	r := &f.reduction
	if r.room == 0 || verdict != inspection.Pass {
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
	return r.encode(verdict, f.facts)
}
