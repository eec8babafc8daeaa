package inference

import (
	"fmt"
	"image"
	"time"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
)

// sample is one frame on its way through a worker, and what came of it.
type sample struct {
	engine    *Engine
	in        *instance
	templates []*imaging.Template  // one for each input; nil where nothing is compared
	image     inspection.Image     // holds a reference to its bytes
	since     time.Time            // when it was queued
	filled    time.Time            // when its slot was full
	place     inspection.Placement // in the first input, which is the one that boxes refer to
	shared    *imaging.Picture     // where its tiles are filled from; nil: it goes whole, in the worker's own image

	facts    inspection.ImageFacts
	unlike   string // why the image is not one that the model was made for; empty: it is
	lighting string // as Observation.Lighting
	answer   decode.Answer
	timings  inspection.Timings

	distributions [][]inspection.Candidate // as Observation.Distributions
}

var _ Task = (*sample)(nil)

// newSample makes the sample of a frame, with references to its bytes and to in that Release gives back.
func newSample(e *Engine, in *instance, f *inspection.Frame, templates []*imaging.Template) *sample {
	s := &sample{
		engine:    e,
		in:        in,
		image:     f.Image,
		templates: templates,
		since:     time.Now(),
	}
	s.image.Data.Ref()
	return s
}

// Fill implements Task: decode, measure, align, fill.
func (s *sample) Fill(worker int, slots [][]byte) error {
	start := time.Now()
	s.timings.Queue = start.Sub(s.since)
	t := s.engine.threads[worker]
	defer t.picture.Forget() // it may have borrowed the frame's bytes
	if err := s.decode(t); err != nil {
		return err
	}
	decoded := time.Now()
	s.timings.Decode = decoded.Sub(start)
	s.engine.watchPixels(
		s.in.model,
		image.Pt(s.facts.Width, s.facts.Height),
		image.Pt(t.picture.Width(), t.picture.Height()),
	)
	shift, err := s.align(t)
	if err != nil {
		return err
	}
	for i, spec := range s.in.model.specs {
		var template *imaging.Template
		if s.templates != nil {
			template = s.templates[i]
		}
		place, err := t.imaging.Fill(slots[i], spec, t.picture, template, shift)
		if err != nil {
			return err
		}
		if i == 0 {
			s.place = place
		}
	}
	s.filled = time.Now()
	s.timings.ComputeInput = s.filled.Sub(decoded)
	return nil
}

// picture returns where the frame's pixels are while worker t is at it.
func (s *sample) picture(t *thread) *imaging.Picture {
	if s.shared != nil {
		return s.shared
	}
	return t.picture
}

// decode turns the bytes into pixels and measures them.
func (s *sample) decode(t *thread) error {
	full := s.shared != nil || s.in.recipe.Reference.Align == inspection.AlignTranslation
	p := s.picture(t)
	err := t.imaging.DecodeFor(s.image, s.in.model.specs, full, p)
	if err != nil {
		return err
	}
	if p.Padded() {
		s.engine.metrics.padded.Inc()
	}
	if s.facts, err = t.imaging.Measure(p); err != nil {
		return err
	}
	if trained := s.in.model.lighting; trained.Stated() {
		s.lighting = trained.Deviation(t.imaging.MeanColour(p))
	}
	return nil
}

// align measures the shift against the template, where the recipe asks for it, and how much differs from it. A shift
// beyond the recipe's limit is undone like any other: the recipe refuses the frame all the same, and what the model
// sees remains worth keeping.
func (s *sample) align(t *thread) (shift imaging.Shift, err error) {
	if s.templates == nil {
		return shift, nil
	}
	template := s.templates[0]
	p := s.picture(t)
	if s.in.recipe.Reference.Align == inspection.AlignTranslation {
		if shift, s.facts.Aligned, err = t.imaging.Align(template, p); err != nil {
			return imaging.Shift{}, err
		}
		s.facts.ShiftX = shift.X
		s.facts.ShiftY = shift.Y
	}
	limits := s.in.model.madeFor
	if limits.MaxDifference == 0 { // the model takes no template
		return shift, nil
	}
	const remedy = "check that the part is there, lit, and of this template, and that model %s is made for it"
	match, err := t.imaging.Compare(template, p, shift)
	switch {
	case err != nil:
	case match.Difference > limits.MaxDifference:
		s.unlike = fmt.Sprintf("%.0f %% of the image differs from its template %q, at most %.0f %% may: "+remedy,
			100*match.Difference, template.Key(), 100*limits.MaxDifference, s.in.model.ref.Name)
	case match.Similarity < limits.MinSimilarity:
		s.unlike = fmt.Sprintf(
			"the layout of the image differs from its template %q, similarity %.2f is below %g: "+remedy,
			template.Key(),
			match.Similarity,
			limits.MinSimilarity,
			s.in.model.ref.Name,
		)
	}
	return shift, err
}

// Read implements Task. Waiting for the rest of the batch counts as queueing.
func (s *sample) Read(outs []decode.Output, at int, start, end time.Time) (err error) {
	s.timings.Queue += start.Sub(s.filled)
	s.timings.ComputeInfer = end.Sub(start)
	from := time.Now()
	if s.answer, err = s.in.model.decoder.Decode(outs, at, s.place); err != nil {
		return fmt.Errorf("read the model's answer: %w", err)
	}
	if s.answer.Distribution != nil {
		s.distributions = [][]inspection.Candidate{s.answer.Distribution}
	}
	s.timings.ComputeOutput = time.Since(from)
	return nil
}

// Release implements Task.
func (s *sample) Release() {
	s.image.Data.Release()
	s.engine.leave(s.in)
}
