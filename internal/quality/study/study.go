// Package study assesses how reliably a station measures and judges parts. It supports three kinds of measurement
// system analysis (MSA): type 1, Gauge R&R and attribute agreement.
//
// Studies use frames taken in setup mode, so the frames do not count as production, and their defects are not recorded
// against any part. See ADR 0052.
package study

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	type1     = assayv1.StudyKind_STUDY_KIND_TYPE1
	gaugeRR   = assayv1.StudyKind_STUDY_KIND_GRR
	attribute = assayv1.StudyKind_STUDY_KIND_ATTRIBUTE

	maxSamples    = 1000
	maxAppraisers = 5
	maxWithdrawn  = 100
)

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", inspection.ErrInvalid, fmt.Sprintf(format, args...))
}

func refused(format string, args ...any) error {
	return fmt.Errorf("%w: %s", inspection.ErrRefused, fmt.Sprintf(format, args...))
}

func checkPlan(p *assayv1.StudyPlan) error {
	names := p.GetAppraisers()
	isBad := func(name string) bool { return name == "" || inspection.ValidName("appraiser", name) != nil }
	switch {
	case !slices.Contains([]assayv1.StudyKind{type1, gaugeRR, attribute}, p.GetKind()):
		return invalid("the plan has no kind: give type 1, Gauge R&R or attribute agreement")
	case len(names) == 0 || len(names) > maxAppraisers || slices.ContainsFunc(names, isBad):
		return invalid("the appraisers are not valid: give 1 to %d short names", maxAppraisers)
	case float64(p.Parts)*float64(p.Trials)*float64(len(names)) > maxSamples:
		return invalid("the plan has over %d samples: take fewer parts or trials", maxSamples)
	case (p.Value == "") != (p.Kind == attribute):
		return invalid("value is %.40q: name one, except for attribute agreement", p.Value)
	case p.Kind == type1:
		return checkType1(p)
	case p.Parts < 5 || p.Trials < 2:
		return invalid("%d parts in %d trials are too few: take at least 5 parts and 2 trials", p.Parts, p.Trials)
	case p.Kind == attribute && (p.GoodParts < 1 || p.GoodParts >= p.Parts):
		return invalid("%d of %d parts are good: take both good and bad ones", p.GoodParts, p.Parts)
	}
	return nil
}

func checkType1(p *assayv1.StudyPlan) error {
	switch {
	case p.Parts != 1 || len(p.Appraisers) != 1 || p.Trials < 25:
		return invalid("the plan is not a type 1 study: take one part, one appraiser and at least 25 trials")
	case p.Reference == nil || !(math.Abs(*p.Reference) < math.MaxFloat64):
		return invalid("the reference is missing: give the part's true value")
	}
	return nil
}

// newStudy plans a study that uses the same camera, view and recipe as the result r.
func newStudy(p *assayv1.StudyPlan, r inspection.Result) (*assayv1.Study, error) {
	if err := checkPlan(p); err != nil {
		return nil, err
	}
	_, value, err := observe(p, r)
	if err != nil {
		return nil, err
	}
	if p.Kind == type1 && (value.Min == nil || value.Max == nil || *value.Min == *value.Max) {
		return nil, invalid("%s has no tolerance, which Cg needs: choose a value with two limits", value.Name)
	}
	value.Number = nil
	s := &assayv1.Study{
		Plan:    p,
		Result:  string(r.ID),
		Line:    r.Frame.Key.Line,
		Station: r.Frame.Key.Station,
		Optics:  proto.FromOptics(r.Frame.Optics()),
		View:    r.Frame.View,
		Recipe:  proto.FromRecipeRef(judgementOf(r).Recipe),
		Model:   proto.FromModelRef(judgementOf(r).Model),
		Value:   proto.FromValue(value),
	}
	for trial := range p.Trials {
		for appraiser := range int32(len(p.Appraisers)) {
			for _, part := range rand.Perm(int(p.Parts)) {
				sample := &assayv1.StudySample{Part: int32(part) + 1, Appraiser: appraiser + 1, Trial: trial + 1}
				s.Samples = append(s.Samples, sample)
			}
		}
	}
	return s, nil
}

// judgementOf returns the judgement that came from actually inspecting the image. If the frame missed its deadline,
// this is the late judgement, because the primary one is only a fallback.
func judgementOf(r inspection.Result) inspection.Judgement {
	for _, j := range r.Judgements {
		if j.Kind == inspection.JudgementLate && j.Facts != nil {
			return j
		}
	}
	return r.Primary()
}

// observe extracts the verdict or measured value under study from a result.
func observe(p *assayv1.StudyPlan, r inspection.Result) (verdict inspection.Verdict, none inspection.Value, _ error) {
	j := judgementOf(r)
	ofSetup := func(j inspection.Judgement) bool { return j.Reason == inspection.ReasonSetup }
	at := slices.IndexFunc(j.Regions, func(g inspection.RegionResult) bool { return g.Name == p.Region })
	switch {
	case !r.Frame.Simulated || !slices.ContainsFunc(r.Judgements, ofSetup):
		return verdict, none, refused("the image was not taken in setup mode: switch to setup mode, and take another")
	case j.Facts == nil || j.Source == inspection.SourceFallback:
		return verdict, none, refused("the image was not judged (%s): take another", j.Detail)
	case p.Kind == attribute && (p.Region == "" || len(j.Regions) == 0 && j.Verdict == inspection.Undetermined):
		return j.Verdict, none, nil
	case at >= 0 && p.Kind == attribute:
		return j.Regions[at].Verdict, none, nil
	case at >= 0:
		for _, v := range j.Regions[at].Values {
			if v.Name == p.Value && v.Number != nil {
				return j.Regions[at].Verdict, v, nil
			}
		}
	}
	return verdict, none, refused("region %.80q has no %.80s (%s): place the part again",
		p.Region, cmp.Or(p.Value, "verdict"), cmp.Or(j.Detail, "the recipe gives none"))
}

// checkFrame returns an error if a frame cannot be a sample of the study. The frame must use the study's camera setup
// and recipe, and must show a new image.
func checkFrame(s *assayv1.Study, r inspection.Result) error {
	j := judgementOf(r)
	switch optics := proto.FromOptics(r.Frame.Optics()); {
	case optics.Camera != s.Optics.Camera || r.Frame.View != s.View:
		return refused("the study is of camera %s, view %q: take its image", s.Optics.Camera, s.View)
	case !pb.Equal(optics, s.Optics):
		return refused("the camera's calibration, region or binning has changed: begin a new study")
	case j.Recipe.Digest != s.Recipe.Digest || j.Model.Digest != s.GetModel().GetDigest():
		return refused("the study is of recipe %s at revision %d, with the models of that time: "+
			"go back to it, or begin a new study", s.Recipe.Name, s.Recipe.Revision)
	}
	covers := func(earlier *assayv1.StudySample) bool {
		return earlier.Order >= r.Number || earlier.Image.Xxh128 == r.Image.XXH128
	}
	if string(r.ID) == s.Result || slices.ContainsFunc(slices.Concat(s.Samples[:s.Taken], s.Withdrawn), covers) {
		return refused("the image is not new: place the part again, and take another")
	}
	return nil
}

// addSample records a frame as the study's next sample. The argument `seen` is the number of samples that the caller
// last saw. It serves to detect retries and concurrent changes.
func addSample(s *assayv1.Study, seen int32, r inspection.Result, by string) error {
	switch {
	case seen >= 0 && seen < s.Taken && s.Samples[seen].Result == string(r.ID):
		return nil
	case s.Report != nil:
		return refused("the study is complete: begin a new one")
	case seen != s.Taken:
		return fmt.Errorf("%w: the study has %d samples by now: see which part is next", inspection.ErrStale, s.Taken)
	}
	verdict, value, err := observe(s.Plan, r)
	if err = cmp.Or(checkFrame(s, r), err); err != nil {
		return err
	}
	sample := s.Samples[s.Taken]
	sample.Result = string(r.ID)
	sample.Order = r.Number
	sample.LocalTime = proto.FromLocalTime(r.Frame.LocalTime)
	sample.Number = proto.FromValue(value).GetNumber()
	sample.Verdict = proto.FromVerdict(verdict)
	sample.Image = proto.FromImageInfo(r.Image)
	sample.By = by
	if s.Taken++; int(s.Taken) == len(s.Samples) {
		s.Report = report(s)
	}
	return nil
}

func withdrawSample(s *assayv1.Study, result string) error {
	switch {
	case s.Report != nil || len(s.Withdrawn) >= maxWithdrawn:
		return refused("the study is complete, or has %d withdrawn samples: begin a new one", maxWithdrawn)
	case s.Taken == 0 || s.Samples[s.Taken-1].Result != result:
		return fmt.Errorf("%w: that is not the last sample: read the study again", inspection.ErrStale)
	}
	s.Taken--
	last := s.Samples[s.Taken]
	s.Withdrawn = append(s.Withdrawn, last)
	s.Samples[s.Taken] = &assayv1.StudySample{Part: last.Part, Appraiser: last.Appraiser, Trial: last.Trial}
	return nil
}
