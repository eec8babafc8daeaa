package binding

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Rejudge inspects a stored image again with a recipe's active revision. It returns the judgement, and the recipe and
// camera setup used. Unlike in production, the judgement includes tools that are not yet confirmed for the camera.
type Rejudge func(
	ctx context.Context,
	recipe string,
	id inspection.ResultID,
) (inspection.Judgement, *inspection.Recipe, inspection.Optics, error)

// maxImageAge is the maximum age of an image that is used to confirm a recipe's settings for a camera.
const maxImageAge = inspection.SetupFrameAge

func refused(format string, args ...any) error {
	return fmt.Errorf("%w: %s", inspection.ErrRefused, fmt.Sprintf(format, args...))
}

// confirm checks a recipe's camera-specific settings against `result`, an image of a known good part. `truth` gives
// that part's true measurements by region name.
//
// If all tools that need confirmation pass, confirm records them as valid for the image's camera. Otherwise it records
// nothing.
func (s *Service) confirm(
	ctx context.Context,
	rejudge Rejudge,
	result *inspection.Result,
	truth map[string]float64,
	by string,
) (confirmed ledger, _ error) {
	if err := s.plant.Sync(ctx); err != nil {
		return nil, err
	}
	taken, err := s.earliestCapture(ctx, result)
	if err != nil {
		return nil, err
	}
	if err := s.checkImage(result, taken); err != nil {
		return nil, err
	}
	j, r, optics, err := rejudge(ctx, result.Frame.Recipe, result.ID)
	if err != nil {
		return nil, err
	}
	if optics.Calibration != s.choose(r, result.Frame.View, optics, anyRevision) {
		return nil, refused("the image is older than the camera's calibration: take a new one")
	}
	wanted := r.SettingsFor(result.Frame.View)
	if got := result.Frame.CameraSettings; got != wanted && got != inspection.SettingsOfFile {
		return nil, refused("the image was taken with %s, but the recipe needs %s: take a new one",
			got.Describe(), wanted.Describe())
	}
	j.Regions = withImageWidth(regionsOf(r, &j), j.Facts, r.Scale(result.Frame.View))
	regions := toolRegions(r, result.Frame.View)
	for region := range truth {
		if !slices.ContainsFunc(regions, func(g inspection.Region) bool { return g.Name == region }) {
			return nil, fmt.Errorf("%w: recipe %q has no region %.80q in this view: check its name",
				inspection.ErrInvalid, r.Name, region)
		}
	}
	notes := []string{knownPartReason + string(result.ID)}
	for _, t := range s.waiting(r, &result.Frame, optics) {
		readings, err := t.checkKnownPart(&j, truth)
		if err != nil {
			return nil, err
		}
		for _, known := range readings {
			notes = append(notes, known.note(t.constants.Proof.Value))
		}
		b := binding{subject: t.subject, Origin: byKnownPart, By: by, At: s.now(), Readings: readings}
		b.Taken = taken.UTC().Truncate(time.Second)
		b.Serial = cmp.Or(result.Frame.CameraSerial, t.binding.Serial)
		confirmed = append(confirmed, b)
	}
	if len(confirmed) == 0 {
		return nil, nil
	}
	s.lock()
	s.claim(r.Name, s.inherited(r)) // A camera inherits nothing once it has a binding of its own.
	s.mu.Unlock()
	reason := strings.Join(notes, "; ")
	reason = strings.ToValidUTF8(reason[:min(len(reason), inspection.MaxReason)], "")
	return confirmed, s.save(ctx, r.Name, confirmed, by, reason)
}

// withImageWidth returns a copy of the regions in which each region has one more value, named inspection.ImageWidth.
// The value is the width of the whole image in mm.
func withImageWidth(
	regions []inspection.RegionResult,
	facts *inspection.ImageFacts,
	pxPerMM float64,
) []inspection.RegionResult {
	if facts == nil || pxPerMM == 0 {
		return regions
	}
	mm := math.Round(1000*float64(facts.Width)/pxPerMM) / 1000
	width := inspection.Value{Name: inspection.ImageWidth, Number: &mm}
	regions = slices.Clone(regions)
	for i, g := range regions {
		regions[i].Values = append(slices.Clip(g.Values), width)
	}
	return regions
}

// waiting returns the tools of r that await confirmation with a known good part, at the camera that took f.
func (s *Service) waiting(r *inspection.Recipe, f *inspection.Frame, o inspection.Optics) []toolState {
	s.lock()
	defer s.mu.Unlock()
	states := slices.Clone(s.assess(r, f.View, o, f.CameraSerial))
	return slices.DeleteFunc(states, func(t toolState) bool { return t.cause == "" })
}

// isFromCamera reports whether a result comes from a real camera, in production or setup mode, rather than from an
// evaluation or a benchmark.
func isFromCamera(r *inspection.Result) bool {
	return !r.Frame.Simulated || slices.ContainsFunc(r.Judgements, func(j inspection.Judgement) bool {
		return j.Reason == inspection.ReasonSetup
	})
}

// checkImage checks that r's image can be used to confirm that a tool works with a camera. The image must be recent,
// and neither simulated nor a repeat from a frozen camera. Its age counts from `taken`, because an old file or a spooled
// image may have arrived just now.
func (s *Service) checkImage(r *inspection.Result, taken time.Time) error {
	s.lock()
	marks := s.period.Marks
	s.mu.Unlock()
	const remedy = "take a new image of the known part"
	switch {
	case !isFromCamera(r):
		return refused("the image is a simulated one: %s", remedy)
	case r.Frozen():
		return refused("the image equals the camera's previous one: %s", remedy)
	case marks.Follow(r), taken.UnixMicro() < marks.Accepted:
		return refused("the image is older than the restore: %s", remedy)
	case taken.Before(s.calibrations.LastMove(r.Frame.Optics().Camera).At):
		return refused("the image is older than the camera's calibration: %s", remedy)
	case s.store.WallClock().Sub(taken) > maxImageAge:
		return refused("the image may be more than %.0f hours old: %s, or set the camera's clock if the image is new",
			maxImageAge.Hours(), remedy)
	}
	return nil
}

// checkKnownPart checks a tool's judgement of a good part whose true measurements are known. The tool must both pass
// the part and measure it accurately. Passing alone is not enough: a camera that reads 1 % too small would later pass a
// part that is 1 % too large.
func (t toolState) checkKnownPart(j *inspection.Judgement, truth map[string]float64) (all []reading, _ error) {
	const remedy = "check the part. If it is right, this camera needs its own calibration, master or recipe"
	tool := t.subject.Tool
	proof := t.constants.Proof
	switch {
	case t.cause == noCalibration:
		return nil, refused("tool %s: %s", tool, explanations[noCalibration])
	case j.Source != inspection.SourceModel || !hasJudged(j.Regions, tool):
		return nil, refused("the recipe cannot judge the image: %s", j.Detail)
	}
	for _, g := range j.Regions {
		if g.Tool != tool {
			continue
		}
		want, isStated := truth[g.Name]
		if !proof.Stated {
			want = 0
		}
		if v := valueOf(g, proof.Value); v.Number != nil && (isStated || !proof.Stated) {
			known := reading{Region: g.Name, Measured: *v.Number, Truth: want}
			if !known.meets(proof) {
				return nil, refused("%s, and may be off by %.3g at most: %s",
					known.note(v.Name), proof.AllowedError(known.Measured, want), remedy)
			}
			all = append(all, known)
		}
		if g.Verdict != inspection.Pass {
			return nil, refused("the part does not pass in region %s (%s): %s", g.Name, j.Detail, remedy)
		}
	}
	if proof.Value != "" && len(all) == 0 {
		return nil, fmt.Errorf("%w: tool %s needs the true %s: state it for one of the tool's regions",
			inspection.ErrInvalid, t.subject.toolName(), proof.Value)
	}
	return all, nil
}

// valueOf returns a region's value by its name, or the zero value.
func valueOf(g inspection.RegionResult, name string) inspection.Value {
	for _, v := range g.Values {
		if v.Name == name {
			return v
		}
	}
	return inspection.Value{}
}
