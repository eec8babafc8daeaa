package thresholds

import (
	"maps"
	"slices"

	"github.com/assay-vision/assay/inference/tools/model"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/inspection/truth"
)

// rescorer applies the active recipe's rules to recorded detections (candidates), without running a model.
type rescorer struct {
	recipe *inspection.Recipe
	// permissive is a copy of the recipe with all thresholds at 0. It filters detections only by position and size.
	permissive inspection.Recipe
	// classes lists the keys of the defect classes that the recipe does not ignore, in sorted order.
	classes []string
}

func newRescorer(recipe *inspection.Recipe) *rescorer {
	r := &rescorer{recipe: recipe, permissive: *recipe}
	r.permissive.Classes = r.permit("")
	r.permissive.Objects = inspection.DetectorRules{}
	// The recorded defects of all objects lie within their region, so it can be judged like a fixed region.
	r.permissive.Regions = slices.Clone(recipe.Regions)
	for i := range r.permissive.Regions {
		r.permissive.Regions[i].Each = nil
	}
	r.permissive.Tools = map[string]inspection.Tool{}
	for _, name := range slices.Sorted(maps.Keys(recipe.Tools)) {
		// Thresholds apply only to a model's detections, so treat every tool as a model. Other tools, such as code
		// readers, then report nothing, and rescorer.frame restores their recorded defects afterwards.
		r.permissive.Tools[name] = inspection.Tool{Checker: model.Checker{}, Classes: r.permit(name)}
	}
	return r
}

// permit returns a permissive copy of a tool's rules, in which all thresholds are 0 and objects are not counted. As a
// side effect, it adds each class that is not ignored to r.classes.
func (r *rescorer) permit(tool string) map[string]inspection.ClassRule {
	rules := maps.Clone(r.recipe.Tool(tool).Classes)
	for _, class := range slices.Sorted(maps.Keys(rules)) {
		rule := rules[class]
		rule.ReviewAt = 0
		rule.RejectAt = 0
		rule.Expect = nil
		if rules[class] = rule; !rule.Ignore {
			r.classes = append(r.classes, inspection.ClassKey(tool, class))
		}
	}
	return rules
}

// noThreshold is a pseudo-class for defects that no threshold affects, such as a wrong count. Real class names never
// contain control characters.
const noThreshold = "\x00"

// keyOf returns the key of the class rule that applies to a recorded defect.
func (r *rescorer) keyOf(d inspection.Defect) string {
	if !r.recipe.IsScored(d) {
		return noThreshold
	}
	return r.key(d.Tool, d.Class)
}

// key returns the key of the class rule that applies to a defect with the given tool and label. An empty label matches
// only if the recipe has exactly one rule; otherwise key returns "".
func (r *rescorer) key(tool, label string) string {
	if label == "" && len(r.classes) == 1 {
		return r.classes[0]
	}
	if label == "" {
		return ""
	}
	if _, ok := r.recipe.Tool(tool).Classes[label]; !ok {
		label = "*"
	}
	return inspection.ClassKey(tool, label)
}

type frame struct {
	truth.Frame
	// candidates lists the detections that would count as defects if the threshold were low enough, highest score
	// first.
	candidates []candidate
	regions    []inspection.RegionResult
	floor      float64  // floor is the score below which detections may not have been recorded.
	defective  []string // keys of the classes in which operators found a defect

	// onLine describes the frame for estimating the production line's escape rate. It is nil if the frame is left out
	// of that estimate.
	onLine *stats.LineFrame
}

type candidate struct {
	inspection.Defect
	key      string
	decision inspection.DispositionKind
}

func (c candidate) isDefect() bool {
	return c.decision == inspection.RealDefect || c.decision == inspection.Escape
}

// frame judges a recorded result again with all thresholds at 0, to collect every possible defect. The argument
// judgedBy is the recipe revision that was used originally. The boolean is false if the image would fail the active
// recipe's quality checks.
func (r *rescorer) frame(result inspection.Result, judgedBy *inspection.Recipe) (frame, bool) {
	j := result.Judgements[truth.ScoredJudgementIndex(result)]
	ruling := r.permissive.Judge(r.observation(result.Frame.View, j))
	f := frame{Frame: truth.Of(result), regions: j.Regions, floor: floorOf(j, judgedBy)}
	always := slices.DeleteFunc(slices.Clone(j.Called()), func(d inspection.Defect) bool {
		return r.keyOf(d) != noThreshold
	})
	for _, d := range append(always, inspection.Judgement{Defects: ruling.Defects}.Called()...) {
		c := candidate{Defect: d, key: r.keyOf(d)}
		for _, recorded := range j.Defects {
			if recorded.Object != 0 && recorded.Region == d.Region && recorded.Box == d.Box {
				c.Object = recorded.Object
			}
		}
		for _, found := range f.Defects {
			if found.Tool == d.Tool && found.Kind() == d.Kind() && found.Box == d.Box && !c.isDefect() {
				c.decision = found.Decision
			}
		}
		f.candidates = append(f.candidates, c)
	}
	return f, ruling.Source == inspection.SourceModel
}

// observation reconstructs the models' output from a recorded judgement.
func (r *rescorer) observation(view string, j inspection.Judgement) inspection.Observation {
	byRegion := map[string][]inspection.Candidate{}
	for _, d := range j.Defects {
		if r.keyOf(d) == noThreshold {
			continue
		}
		region := ""
		if d.Tool != "" {
			region = d.Region
		}
		k := inspection.Candidate{
			Class:       d.Class,
			Score:       d.Score,
			Box:         d.Box,
			TemplateBox: d.TemplateBox,
			Polygon:     d.Polygon,
		}
		byRegion[region] = append(byRegion[region], k)
	}
	o := inspection.Observation{
		Completed:  true,
		View:       view,
		Facts:      j.Facts,
		Compared:   len(r.recipe.Reference.Templates) > 0,
		Candidates: byRegion[""],
		Regions:    map[string]inspection.Observation{},
	}
	for _, g := range j.Regions {
		o.Regions[g.Name] = inspection.Observation{Completed: true, Candidates: byRegion[g.Name]}
	}
	return o
}

// floorOf returns the lowest score down to which j's list of detections is complete. That is normally ReportAt, but may
// be higher if the list was cut off at MaxCandidates.
func floorOf(j inspection.Judgement, judgedBy *inspection.Recipe) float64 {
	floor := judgedBy.ReportAt
	uncalled := j.Defects[len(j.Called()):]
	if len(uncalled) < judgedBy.MaxCandidates {
		return floor
	}
	for _, tool := range judgedBy.ModelTools() {
		// Detections that reach their review threshold are always recorded, so any missing ones scored lower.
		for _, rule := range judgedBy.Tool(tool).Classes {
			floor = max(floor, rule.ReviewAt)
		}
	}
	if len(uncalled) > 0 {
		// The weakest detections are dropped first, so no missing detection scored higher than the weakest recorded
		// one. Add 1e-6 in case of a tie.
		floor = min(floor, uncalled[len(uncalled)-1].Score+1e-6)
	}
	return floor
}

// locate notes in each of a part's frames which classes of real defect it contains, according to the operators. For a
// defect that the model missed, it also looks for a matching detection that scored below the threshold.
func (r *rescorer) locate(frames []frame) {
	located := false
	for i := range frames {
		f := &frames[i]
		for _, d := range f.Defects {
			if d.Decision == inspection.RealDefect {
				f.defective = append(f.defective, r.keyOf(d.Defect))
				located = true
			}
			if d.Decision == inspection.Escape {
				f.markEscape(r.escapeKeys(f, d.By.Class, d.Box), d.Box)
				located = true
			}
		}
	}
	// An operator may have failed the whole part without marking any defect. In that case, assume a missed defect at an
	// unknown position.
	for i := range frames {
		if f := &frames[i]; !located && f.Truth == inspection.TruthDefective {
			f.markEscape(r.escapeKeys(f, "", inspection.Box{}), inspection.Box{})
		}
	}
}

// escapeKeys returns the keys of the class rules that should have caught a missed defect with the given label and box.
// Each model-based tool that inspects the box contributes one rule. The result is nil if the label is empty and the
// recipe has several classes.
func (r *rescorer) escapeKeys(f *frame, label string, box inspection.Box) (keys []string) {
	for _, tool := range r.recipe.ModelTools() {
		looks := tool == "" || slices.ContainsFunc(f.regions, func(g inspection.RegionResult) bool {
			return g.Tool == tool && (box == inspection.Box{} || overlap(g.Box, box))
		})
		if key := r.key(tool, label); looks && key != "" {
			keys = append(keys, key)
		}
	}
	return keys
}

// markEscape records a defect that the model missed and an operator found. keys lists its possible classes, and box is
// its location. One of the two may be empty; if both are, nothing is recorded.
//
// The model may have seen the defect but scored it too low. So if any candidates match, the highest-scoring one is
// marked as the escape.
func (f *frame) markEscape(keys []string, box inspection.Box) {
	anywhere := box == inspection.Box{}
	if len(keys) == 0 && anywhere {
		return
	}
	matches := func(c candidate) bool {
		return c.decision == "" && (len(keys) == 0 || slices.Contains(keys, c.key)) && (anywhere || overlap(c.Box, box))
	}
	if i := slices.IndexFunc(f.candidates, matches); i >= 0 {
		f.candidates[i].decision = inspection.Escape
		keys = []string{f.candidates[i].key}
	}
	f.defective = append(f.defective, keys...)
}

func overlap(a, b inspection.Box) bool {
	return a.X1 < b.X2 && b.X1 < a.X2 && a.Y1 < b.Y2 && b.Y1 < a.Y2
}

// sample holds a part's scores for one class.
type sample struct {
	inspection.ScoredPart
	// weakest is the lowest score among the part's confirmed defects. If there are none, it equals DefectScore.
	weakest  float64
	selected bool // see Part.Selected
}

func (r *rescorer) sample(class string, run trace.Run, found inspection.Truth, frames []frame) sample {
	s := sample{
		weakest: 1,
		ScoredPart: inspection.ScoredPart{
			ID:          run.ID,
			Serial:      run.Serial,
			Truth:       found,
			Others:      inspection.Pass,
			Score:       inspection.NoScore,
			DefectScore: inspection.NoScore,
			CountScore:  inspection.NoScore,
		},
	}
	hasClass := func(f frame) bool { return slices.Contains(f.defective, class) }
	if found == inspection.TruthDefective && !slices.ContainsFunc(frames, hasClass) {
		s.Truth = inspection.TruthOtherDefect
	}
	tool, _ := r.recipe.SplitClassKey(class)
	if found == inspection.TruthGood && !slices.ContainsFunc(frames, func(f frame) bool { return f.IsGoodFor(tool) }) {
		s.Truth = inspection.TruthUndecided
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

// verdictAlone returns the verdict that the recipe would give if the candidate were the only defect.
func (c candidate) verdictAlone(r *inspection.Recipe) inspection.Verdict {
	if c.key == noThreshold {
		return c.Verdict
	}
	alone := inspection.ScoredPart{Score: c.Score, CountScore: inspection.NoScore, Others: inspection.Pass}
	return alone.Verdict(thresholdsOf(r, c.key))
}

func (s *sample) addOthers(class string, f frame, n *counter) {
	for _, c := range f.candidates {
		v := c.verdictAlone(n.recipe)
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

// counter counts a frame's defects, in order to apply the recipe's limits on their number.
type counter struct {
	recipe  *inspection.Recipe
	byLabel map[string]int
	all     int
}

// exceeds adds defect c to the counts, and reports whether they now exceed max_count for c's class or max_defects for
// the frame.
func (n *counter) exceeds(c candidate) bool {
	label := inspection.ClassKey(c.Tool, c.Class)
	n.byLabel[label]++
	n.all++
	rule, _ := n.recipe.RuleByKey(c.key)
	ofLabel := rule.MaxCount
	ofAll := n.recipe.MaxDefects
	return ofLabel > 0 && n.byLabel[label] > ofLabel || ofAll > 0 && n.all > ofAll
}

// thresholdsOf returns the thresholds of the class rule with the given key.
func thresholdsOf(r *inspection.Recipe, key string) inspection.Thresholds {
	rule, _ := r.RuleByKey(key)
	return inspection.Thresholds{ReviewAt: rule.ReviewAt, RejectAt: rule.RejectAt}
}
