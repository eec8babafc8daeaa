package teach

import (
	"cmp"
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/teach/worker"
)

const (
	maxLineResults = 5000 // maxLineResults is the maximum number of results that are read.
	// maxScored is roughly the most images or cropped regions of production parts that a candidate scores.
	maxScored = 1500
)

// lineFrame is an image of a production part, or one region of that image.
type lineFrame struct {
	worker.Frame
	result *inspection.Result
	keys   []string // keys identify the physical part.
	called bool     // called is true if the model flagged the frame or region at the line.
	good   bool     // good is true if an operator has judged the frame or region good.
	// scored is false if the image is not kept, or if the part is left out to stay within maxScored.
	scored  bool
	objects int // objects is the number of objects, if the region stands for each object.
}

// linePart is one run of a production part that has no confirmed defect.
type linePart struct {
	frames  []lineFrame
	called  bool    // called is true if the model has flagged one of the frames.
	stopped bool    // stopped is true if an auxiliary check has flagged one of the frames, as for an object at the border.
	score   float64 // score is the highest recorded score.
	current bool    // current is true if the active version of the model and of the recipe has judged the part.
	suspect bool    // suspect is true if somebody has found a defect in the part, or has scrapped it.
}

// runKey identifies one run of a part at a station, which may consist of several frames.
type runKey struct{ line, station, serial, id string }

// sampleLine returns up to train.LineParts of the newest production parts without a confirmed defect, whichever model
// version has judged them. The passed parts come first, and each group is in ascending order of score. Decisions alone
// would be a biased sample, because operators mostly see parts with high scores.
func (s *Service) sampleLine(ctx context.Context, p product, r *inspection.Recipe, l *labels) ([]linePart, error) {
	var results []inspection.Result
	var parts []linePart
	q := inspection.Query{Recipe: r.Name, Products: true, Limit: 500}
	for len(parts) <= train.LineParts && len(results) < maxLineResults {
		page, err := s.deps.Results.List(ctx, q)
		if err != nil {
			return nil, err
		}
		results = append(results, page.Results...)
		parts = s.lineParts(results, p, r, l)
		if q.Cursor = page.Next; q.Cursor == "" {
			break
		}
	}
	parts = parts[:min(len(parts), train.LineParts)]
	rank := func(p linePart) float64 {
		if p.called {
			return 1 + p.score
		}
		return p.score
	}
	slices.SortStableFunc(parts, func(a, b linePart) int { return cmp.Compare(rank(a), rank(b)) })
	crops := 0
	for _, f := range scoredFrames(parts) {
		crops += max(f.objects, 1)
	}
	step := 1 + crops/maxScored
	for i, part := range parts {
		for k := range part.frames {
			part.frames[k].scored = part.frames[k].scored && (part.called || i%step == 0)
		}
	}
	return parts, nil
}

// callsIn reports whether an auxiliary check has called a defect in a region, and whether the region's model has.
func callsIn(j *inspection.Judgement, region string) (auxiliary, byModel bool) {
	for _, d := range j.Called() {
		if d.Region == region {
			auxiliary = auxiliary || j.IsAuxiliary(d)
			byModel = byModel || !j.IsAuxiliary(d)
		}
	}
	return auxiliary, byModel
}

// lineParts groups results by physical part, and gives each part the regions that p's model has in recipe r. It leaves
// out the parts that may be defective. A serial may belong to a reusable tray, so a second image with the same serial
// and view is treated as a new part.
func (s *Service) lineParts(results []inspection.Result, p product, r *inspection.Recipe, l *labels) (all []linePart) {
	latest := map[runKey]int{}
	for i, result := range results {
		f := result.Frame
		j := result.Primary()
		regions := regionsOf(r, p.model.Ref.Name, f.View)
		if j.Source != inspection.SourceModel || len(regions) == 0 {
			continue
		}
		run := runKey{f.Key.Line, f.Key.Station, f.Serial, f.RunID}
		sameView := func(other lineFrame) bool { return other.View == f.View }
		at, known := latest[run]
		if !known || f.Serial+f.RunID == "" || slices.ContainsFunc(all[at].frames, sameView) {
			at = len(all)
			latest[run] = at
			current := j.Recipe.Digest == p.recipes[r.Name].Digest && slices.Contains(j.Model.Members(), p.model.Ref)
			all = append(all, linePart{current: current})
		}
		part := &all[at]
		decided := truth.Of(result)
		keys := s.keysOf(result)
		for _, region := range regions {
			own := lineFrame{
				Frame: worker.Frame{
					ID:        result.ID,
					Region:    region,
					Recipe:    r.Name,
					View:      f.View,
					Reference: f.Reference,
				},
				result: &results[i],
				keys:   keys,
				called: region == "" && j.Verdict != inspection.Pass,
				good:   region == "" && decided.Truth == inspection.TruthGood,
				scored: result.Image.State == inspection.ImageKept || result.Image.State == inspection.ImagePending,
			}
			isNamed := func(g inspection.RegionResult) bool { return g.Name == region }
			if k := slices.IndexFunc(j.Regions, isNamed); k >= 0 {
				stopped, byModel := callsIn(&j, region)
				part.stopped = part.stopped || stopped
				own.called = j.Regions[k].Verdict != inspection.Pass && (!stopped || byModel)
				own.objects = len(j.Regions[k].Objects)
				own.good = decided.IsGoodFor(j.Regions[k].Tool)
			}
			part.add(own, &j)
			part.suspect = part.suspect || l.mayBeBad(keys, region) || !truth.MayTeachAsGood(result)
		}
	}
	return slices.DeleteFunc(all, func(part linePart) bool { return part.suspect })
}

func (p *linePart) add(f lineFrame, j *inspection.Judgement) {
	p.frames = append(p.frames, f)
	p.called = p.called || f.called
	for _, d := range j.Defects {
		// The score of a defect that reports a wrong number of objects does not come from the model.
		if d.Count == nil && !j.IsAuxiliary(d) && (f.Region == "" || d.Region == f.Region) {
			p.score = max(p.score, d.Score)
		}
	}
}

// scoredFrames returns the frames that a candidate should score.
func scoredFrames(parts []linePart) (frames []lineFrame) {
	for _, p := range parts {
		for _, f := range p.frames {
			if f.scored {
				frames = append(frames, f)
			}
		}
	}
	return frames
}
