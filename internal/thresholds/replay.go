package thresholds

import (
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
)

// replay applies the active recipe to recorded candidates.
type replay struct {
	recipe     *inspection.Recipe
	permissive inspection.Recipe // the recipe with thresholds of 0: it calls whatever regions and sizes allow
	classes    []string          // the keys that are not ignored, sorted
}

func newReplay(recipe *inspection.Recipe) *replay {
	r := &replay{recipe: recipe, permissive: *recipe}
	r.permissive.Classes = map[string]inspection.ClassRule{}
	for _, name := range slices.Sorted(maps.Keys(recipe.Classes)) {
		rule := recipe.Classes[name]
		rule.ReviewAt = 0
		rule.RejectAt = 0
		if r.permissive.Classes[name] = rule; !rule.Ignore {
			r.classes = append(r.classes, name)
		}
	}
	return r
}

// key returns the key in the recipe's classes that applies to a label. An empty label has a key only if the recipe has
// a single class.
func (r *replay) key(label string) string {
	if label == "" && len(r.classes) == 1 {
		return r.classes[0]
	}
	if _, ok := r.recipe.Classes[label]; ok || label == "" {
		return label
	}
	return "*"
}

type frame struct {
	truth.Frame
	candidates []candidate // that a threshold could call, by descending score
	floor      float64     // scores below it were not recorded
	defective  []string    // keys of the classes in which operators found a defect
}

type candidate struct {
	inspection.Defect
	key      string
	decision inspection.DispositionKind
}

func (c candidate) isDefect() bool {
	return c.decision == inspection.RealDefect || c.decision == inspection.Escape
}

// frame replays a result. judgedBy is the revision that judged it. It reports false if the active recipe would refuse
// the image.
func (r *replay) frame(result inspection.Result, judgedBy *inspection.Recipe) (frame, bool) {
	j := result.Judgements[truth.ScoredJudgementIndex(result)]
	o := inspection.Observation{
		Completed: true,
		View:      result.Frame.View,
		Facts:     j.Facts,
		Compared:  len(r.recipe.Reference.Templates) > 0,
	}
	for _, d := range j.Defects {
		o.Candidates = append(o.Candidates, inspection.Candidate{
			Class: d.Class,
			Score: d.Score,
			Box:   d.Box,
		})
	}
	ruling := r.permissive.Judge(o)
	f := frame{Frame: truth.Of(result), floor: floorOf(j, judgedBy)}
	for _, d := range (inspection.Judgement{Defects: ruling.Defects}).Called() {
		c := candidate{Defect: d, key: r.key(d.Class)}
		for _, found := range f.Defects {
			if found.Class == d.Class && found.Box == d.Box && !c.isDefect() {
				c.decision = found.Decision
			}
		}
		f.candidates = append(f.candidates, c)
	}
	return f, ruling.Source == inspection.SourceModel
}

// floorOf returns the score below which a judgement may lack candidates, because of report_at or max_candidates.
func floorOf(j inspection.Judgement, judgedBy *inspection.Recipe) float64 {
	floor := judgedBy.ReportAt
	uncalled := j.Defects[len(j.Called()):]
	if len(uncalled) < judgedBy.MaxCandidates {
		return floor
	}
	for _, rule := range judgedBy.Classes { // called defects are always recorded
		floor = max(floor, rule.ReviewAt)
	}
	if len(uncalled) > 0 {
		floor = min(floor, uncalled[len(uncalled)-1].Score+1e-6) // one with the same score may have been cut
	}
	return floor
}

// locate assigns the defects that operators found in a part to classes, and escapes to candidates.
func (r *replay) locate(frames []frame) {
	located := false
	for i := range frames {
		f := &frames[i]
		for _, d := range f.Defects {
			if d.Decision == inspection.RealDefect {
				f.defective = append(f.defective, r.key(d.Class))
				located = true
			}
			if d.Decision == inspection.Escape {
				f.markEscape(r.key(d.By.Class), d.Box)
				located = true
			}
		}
	}
	// A decision on a part is recorded on all its frames. Use it only if no frame has a located defect.
	for i := range frames {
		if f := &frames[i]; !located && f.Truth == inspection.TruthDefective {
			f.markEscape(r.key(""), inspection.Box{})
		}
	}
}

// markEscape assigns an escape to the highest-scoring candidate of its class at its location. Either the class or the
// location may be unknown.
func (f *frame) markEscape(key string, box inspection.Box) {
	anywhere := box == inspection.Box{}
	if key == "" && anywhere {
		return
	}
	if i := slices.IndexFunc(f.candidates, func(c candidate) bool {
		return c.decision == "" && (key == "" || c.key == key) && (anywhere || overlap(c.Box, box))
	}); i >= 0 {
		f.candidates[i].decision = inspection.Escape
		key = f.candidates[i].key
	}
	f.defective = append(f.defective, key)
}

func overlap(a, b inspection.Box) bool {
	return a.X1 < b.X2 && b.X1 < a.X2 && a.Y1 < b.Y2 && b.Y1 < a.Y2
}

// sample holds a part's scores for one class.
type sample struct {
	inspection.ScoredPart
	weakest float64 // the lowest score of a confirmed defect, or else DefectScore
}

func (r *replay) sample(class string, p inspection.Part, found inspection.Truth, frames []frame) sample {
	s := sample{
		weakest: 1,
		ScoredPart: inspection.ScoredPart{
			ID:          p.ID,
			Serial:      p.Serial,
			Truth:       found,
			Others:      inspection.Pass,
			Score:       inspection.NoScore,
			DefectScore: inspection.NoScore,
			CountScore:  inspection.NoScore,
		},
	}
	if found == inspection.TruthDefective &&
		!slices.ContainsFunc(frames, func(f frame) bool {
			return slices.Contains(f.defective, class)
		}) {
		s.Truth = inspection.TruthOtherDefect
	}
	for _, f := range frames {
		s.Floor = max(s.Floor, f.floor)
		n := counter{recipe: r.recipe, byLabel: map[string]int{}}
		s.addOthers(class, f, &n)
		s.addOwn(class, f, &n)
	}
	s.weakest = min(s.weakest, s.DefectScore)
	return s
}

func (s *sample) addOthers(class string, f frame, n *counter) {
	for _, c := range f.candidates {
		alone := inspection.ScoredPart{
			Score:      c.Score,
			CountScore: inspection.NoScore,
			Others:     inspection.Pass,
		}
		v := alone.Verdict(thresholdsOf(n.recipe, c.key))
		if c.key == class || v == inspection.Pass {
			continue
		}
		if n.exceeds(c) {
			v = inspection.Fail
		}
		s.Others = inspection.Strictest(s.Others, v)
		s.FoundByOthers = s.FoundByOthers || c.isDefect()
	}
}

func (s *sample) addOwn(class string, f frame, n *counter) {
	for _, c := range f.candidates {
		if c.key != class {
			continue
		}
		s.Score = max(s.Score, c.Score)
		if n.exceeds(c) {
			s.CountScore = max(s.CountScore, c.Score)
		}
		if c.isDefect() {
			s.DefectScore = max(s.DefectScore, c.Score)
		}
		if c.decision == inspection.RealDefect {
			s.weakest = min(s.weakest, c.Score)
		}
	}
}

// counter counts the called defects of a frame.
type counter struct {
	recipe  *inspection.Recipe
	byLabel map[string]int
	all     int
}

// exceeds counts c, and reports whether that breaks max_count or max_defects.
func (n *counter) exceeds(c candidate) bool {
	n.byLabel[c.Class]++
	n.all++
	ofLabel := n.recipe.Classes[c.key].MaxCount
	ofAll := n.recipe.MaxDefects
	return ofLabel > 0 && n.byLabel[c.Class] > ofLabel || ofAll > 0 && n.all > ofAll
}

func thresholdsOf(r *inspection.Recipe, class string) inspection.Thresholds {
	return inspection.Thresholds{ReviewAt: r.Classes[class].ReviewAt, RejectAt: r.Classes[class].RejectAt}
}
