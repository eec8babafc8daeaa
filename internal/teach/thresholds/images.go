package thresholds

import (
	"cmp"
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/tally"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/inspection/truth"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/proto"
)

// Source says where a part's score comes from. The API's enum ScoreSource describes the values.
type Source string

// The sources of scores.
const (
	SourceChosen   Source = "chosen"
	SourceHeldOut  Source = "held_out"
	SourceRecorded Source = "recorded"
	SourceLearned  Source = "learned"
	SourceLine     Source = "line"
)

// Scorer applies a recipe's thresholds to the kept scores of a collection's images.
type Scorer struct{ rescorer *rescorer }

// NewScorer returns a Scorer for the recipe.
func NewScorer(r *inspection.Recipe) Scorer { return Scorer{newRescorer(r)} }

// CanRescore reports whether a Scorer can work out the recipe's verdicts from judgements that were made with other
// thresholds. It cannot if no score below the threshold is kept, or if a rule counts objects or names a good class,
// because a verdict then depends on more than the scores of the defects.
func CanRescore(r *inspection.Recipe) bool {
	for _, tool := range r.ModelTools() {
		for _, rule := range r.Tool(tool).Classes {
			if rule.Ignore || rule.Expect != nil {
				return false
			}
		}
	}
	return r.MaxCandidates > 0
}

// Image is a scored image of a collection.
type Image struct {
	Verdict inspection.Verdict
	Score   float64 // the highest score of any model, or inspection.NoScore
	frame   frame
}

// Score returns what the recipe makes of an image of the given view. The judgement j may come from a revision with
// other thresholds. Each held-out score, of which Tool, Region, Object, Class and Score are set, replaces what j has
// found in that region or object. An image that j refuses keeps its verdict.
func (s Scorer) Score(view string, j inspection.Judgement, heldOut []inspection.Defect) Image {
	im := Image{Verdict: inspection.Undetermined, Score: inspection.NoScore}
	if j.Verdict == inspection.Undetermined {
		return im
	}
	r := s.rescorer
	im.frame = r.keptFrame(view, j)
	for _, d := range heldOut {
		im.frame.candidates = slices.DeleteFunc(im.frame.candidates, func(c candidate) bool {
			return c.key != noThreshold && (d.Tool == "" || c.Region == d.Region && c.Object == d.Object)
		})
		if key := r.key(d.Tool, d.Class); slices.Contains(r.classes, key) {
			im.frame.candidates = append(im.frame.candidates, candidate{Defect: d, key: key})
		}
	}
	slices.SortStableFunc(im.frame.candidates, func(a, b candidate) int { return cmp.Compare(b.Score, a.Score) })
	for _, c := range im.frame.candidates {
		if c.key != noThreshold {
			im.Score = max(im.Score, c.Score)
		}
	}
	// No class has an empty key, so all classes count as others.
	im.Verdict = r.sample("", trace.Run{}, inspection.TruthUndecided, []frame{im.frame}).Others
	if j.Recipe.Digest == r.recipe.Digest && len(heldOut) == 0 {
		im.Verdict = j.Verdict
	}
	return im
}

// Marks returns the boxes of the image's defects that the recipe's thresholds call, the highest score first. A
// held-out score has no box. For an image that passes, Marks returns the box that came closest to being called.
func (s Scorer) Marks(im Image) (boxes []inspection.Box) {
	for _, c := range im.frame.candidates {
		if c.Box == (inspection.Box{}) {
			continue
		}
		if im.Verdict == inspection.Pass {
			return []inspection.Box{c.Box}
		}
		if c.verdictAlone(s.rescorer.recipe) != inspection.Pass {
			boxes = append(boxes, c.Box)
		}
	}
	return boxes
}

// keptFrame rescores a judgement. A verdict that no defect explains, such as that for a misshapen part, stays whatever
// the thresholds are.
func (r *rescorer) keptFrame(view string, j inspection.Judgement) (f frame) {
	result := inspection.Result{Frame: inspection.Frame{View: view}, Judgements: []inspection.Judgement{j}}
	rescored := false
	if truth.ScoredJudgementIndex(result) >= 0 {
		f, rescored = r.frame(result, r.recipe)
	}
	if j.Verdict != inspection.Pass && (!rescored || len(j.Called()) == 0) {
		f.candidates = append(f.candidates, candidate{Defect: inspection.Defect{Verdict: j.Verdict}, key: noThreshold})
	}
	return f
}

// Part is a labelled physical part of a collection.
type Part struct {
	ID, Name string
	Truth    inspection.Truth // TruthGood or TruthDefective
	Source   Source
	Keys     []string // the testset.PartKeys of all of its images
	Images   []Image
	// Selected is true for a good part that is in the collection only because a model had flagged it.
	Selected bool
	// Row is how the part counts. If it has marked objects, each entry of Images is the weakest object of its image.
	Row tally.Row
}

// scoredPart returns a part's scores for one class. A bad part counts as found if it does not pass, because its label
// need not say where the defect is.
func (r *rescorer) scoredPart(class string, p Part) inspection.ScoredPart {
	frames := proto.MapSlice(p.Images, func(im Image) frame { return im.frame })
	s := r.sample(class, trace.Run{}, inspection.TruthUndecided, frames).ScoredPart
	s.ID = inspection.ResultID(p.ID)
	s.Serial = p.Name
	s.Truth = p.Truth
	if p.Truth == inspection.TruthDefective {
		s.DefectScore = s.Score
		s.FoundByOthers = s.Others != inspection.Pass
		if s.FoundByOthers && s.Score < thresholdsOf(r.recipe, class).ReviewAt {
			s.Truth = inspection.TruthOtherDefect
		}
	}
	return s
}

// ScoresWith reports the scores that the version v gives to the parts of a collection, and to the latest parts that the
// line has inspected with q.Recipe. It reads q.Limit parts of the line, which is 1,000 by default and 10,000 at most.
//
// A part that is in both counts once. It counts for the line if it joined the collection through an operator's
// disposition, and otherwise for the collection. Escape rates come from the line alone.
func (s *Service) ScoresWith(
	ctx context.Context,
	q trace.RunQuery,
	v draft.ResolvedRecipe,
	all []Part,
) (ScoreReport, error) {
	labelled := labelledParts{
		all:          all,
		byKey:        map[string]Part{},
		inCollection: map[inspection.ResultID]bool{},
		onLine:       map[string]bool{},
	}
	for _, p := range all {
		for _, key := range p.Keys {
			labelled.byKey[key] = p
		}
	}
	out, err := s.scoresOf(ctx, q, v, labelled)
	out.Sources = map[inspection.ResultID]Source{}
	for _, p := range labelled.counted() {
		out.Sources[inspection.ResultID(p.ID)] = p.Source
	}
	return out, err
}

// labelledParts joins the parts of a collection with those of the line. The zero value has no parts.
type labelledParts struct {
	all          []Part
	byKey        map[string]Part
	inCollection map[inspection.ResultID]bool // the runs that count for the collection
	onLine       map[string]bool              // the collection's parts that count for the line
}

// match decides where a run counts, if the collection has the same part.
func (l labelledParts) match(run trace.Run, results []inspection.Result) {
	for _, key := range slices.Concat(proto.MapSlice(results, testset.ResultKeys)...) {
		if p, found := l.byKey[key]; found {
			isDecided := p.Source == SourceRecorded && truth.OfPart(run, results) == p.Truth
			l.inCollection[run.ID] = !isDecided
			l.onLine[p.ID] = l.onLine[p.ID] || isDecided
			return
		}
	}
}

// counted returns the parts that have a fair score, and that do not count for the line.
func (l labelledParts) counted() []Part {
	return slices.DeleteFunc(slices.Clone(l.all), func(p Part) bool {
		return l.onLine[p.ID] || p.Source == SourceLearned
	})
}

// addTo adds the parts to the line's evidence for a class, in place of their runs.
func (l labelledParts) addTo(e *evidence, r *rescorer, class string) {
	e.samples = slices.DeleteFunc(e.samples, func(s sample) bool { return l.inCollection[s.ID] })
	for _, p := range l.counted() {
		scored := r.scoredPart(class, p)
		e.samples = append(e.samples, sample{ScoredPart: scored, weakest: scored.DefectScore, selected: p.Selected})
		if scored.Truth == inspection.TruthDefective && p.Source != SourceRecorded {
			e.chosen = append(e.chosen, scored.DefectScore)
		}
	}
}
