package inspection

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
)

const (
	// UnnumberedDefect is what DefectNumber returns if a defect code does not end in a number from 1 to 65535.
	UnnumberedDefect = math.MaxUint16
	// LastToolBit is the highest bit of the mask that tells a PLC which tools failed. If a recipe has more tools than
	// the mask has bits, the remaining tools share this bit.
	LastToolBit = 31
)

// DefectNumber converts a defect code to a number for a PLC by taking its trailing digits, so "E102" gives 102. It
// never returns 0, which means no defect.
func DefectNumber(code string) uint16 {
	n, err := strconv.ParseUint(code[len(strings.TrimRight(code, "0123456789")):], 10, 16)
	if err != nil || n == 0 {
		return UnnumberedDefect
	}
	return uint16(n)
}

// PartSummary tells a PLC why a part got its verdict. It is for information only, and must not be used to decide
// whether the part passes.
type PartSummary struct {
	// Class and Code describe the part's worst defect, ranked by severity and then by score. They are empty if there is
	// no defect.
	Class, Code string
	// Defects counts the called defects in the frames that did not pass.
	Defects int
	// FailedTools has a bit set for each tool that did not pass. Tool.Bit gives the bit's position.
	FailedTools uint32
	// ReadSerial is the serial from the part's barcode. It is empty if none was read or the images disagree.
	ReadSerial string
	// Values contains up to MaxPartValues measurements, or is nil. It is a pointer so that the struct stays comparable.
	Values *[]PartValue
	// PLCValues contains the measurements that the recipe lists for the PLC. See Recipe.PLCValuesOf.
	PLCValues [MaxPLCValues]PLCValue

	// Worst is the defect that Class and Code describe, without its mask. It is nil if there is no defect.
	Worst *Defect
	// Threshold is the score from which Worst gets its verdict. It is 0 if no score decided, as for a measurement.
	Threshold float64
	// Cause says why a frame of the part was not judged. It is nil if all frames were judged.
	Cause *Problem

	disagree bool
}

// SummarizePart builds the summary of a run from the results of its frames. `recipe` is the run's recipe, and recipeOf
// returns the recipe that made a judgement. A recipe that is unknown may be nil.
func SummarizePart(frames []Result, recipe *Recipe, recipeOf func(RecipeRef) *Recipe) PartSummary {
	summary := PartSummary{PLCValues: recipe.PLCValuesOf(frames)}
	for _, frame := range frames {
		summary.addValues(&frame)
		// Each judgement of a frame lists the same defects again, so take the highest count rather than the sum.
		called := 0
		for i, j := range frame.Judgements {
			summary.addSerial(&j)
			if frame.Effective.Verdict != Pass && j.Kind.Counts() {
				summary.addDefects(&j, frame.withDecidedDefects(i), recipeOf(j.Recipe))
				summary.addCause(&j)
				called = max(called, len(j.Called()))
			}
		}
		summary.Defects += called
	}
	return summary
}

// DefectNumber returns the number of the worst defect's code, or 0 without a defect.
func (s *PartSummary) DefectNumber() uint16 {
	if s.Class == "" {
		return 0
	}
	return DefectNumber(s.Code)
}

// addSerial records the serial number that j read from the part's barcode. If two images give different serials,
// s.ReadSerial is left empty.
func (s *PartSummary) addSerial(j *Judgement) {
	serial := j.ReadIdentity().Serial
	s.ReadSerial = cmp.Or(s.ReadSerial, serial)
	s.disagree = s.disagree || serial != "" && serial != s.ReadSerial
	if s.disagree {
		s.ReadSerial = ""
	}
}

// MaxPartValues limits the number of measurements reported for one part. The list must stay small, because it is sent
// ten times a second with the PLC handshake state.
const MaxPartValues = 1024

// PartValue is a measurement together with the view and region in which it was taken.
type PartValue struct {
	View, Region string
	Value
}

// addValues appends a frame's measurements to s.Values, up to MaxPartValues.
func (s *PartSummary) addValues(r *Result) {
	for _, g := range r.MeasuredRegions() {
		for _, v := range g.Values {
			if v.Name == ValueAutomaticClass || g.countsOverruledClass(v.Name) {
				continue // A PLC must not sort by a class that is known to be wrong.
			}
			if s.Values = cmp.Or(s.Values, new([]PartValue)); len(*s.Values) < MaxPartValues {
				v.Text = TruncateDetail(v.Text)
				*s.Values = append(*s.Values, PartValue{r.Frame.View, g.Name, v})
			}
		}
	}
}

// addDefects merges j's called defects into s, which keeps the worst defect and the set of failed tools. r is the recipe
// that produced j, or nil if unknown.
func (s *PartSummary) addDefects(j *Judgement, called []Defect, r *Recipe) {
	for _, d := range called {
		s.FailedTools |= r.toolMask(d.Tool)
		if w := s.Worst; w == nil || cmp.Or(cmp.Compare(d.Severity, w.Severity), cmp.Compare(d.Score, w.Score)) > 0 {
			s.Class = d.Class
			s.Code = d.Code
			s.Worst = new(d)
			s.Worst.Mask = nil
			s.Threshold = r.thresholdOf(d)
		}
	}
	for _, g := range j.Regions {
		if g.Verdict != Pass {
			s.FailedTools |= r.toolMask(g.Tool)
		}
	}
}

// addCause records why j's frame was not judged, unless s already has a cause.
func (s *PartSummary) addCause(j *Judgement) {
	if s.Cause == nil && j.Source != SourceModel && j.CauseCode() != "" {
		s.Cause = &Problem{Code: ProblemCode(j.CauseCode()), Params: j.Cause.Params, Text: j.Detail}
	}
}

// thresholdOf returns the threshold that a called defect has reached, or 0 if no threshold decided. r may be nil.
func (r *Recipe) thresholdOf(d Defect) float64 {
	if r == nil || !d.hasScore() {
		return 0
	}
	switch rule, _ := r.Tool(d.Tool).Rule(d.Class); {
	case d.Verdict == Fail:
		return rule.RejectAt
	case reaches(d.Score, rule.ReviewAt):
		return rule.ReviewAt
	}
	return 0
}

// toolMask returns a tool's bit in PartSummary.FailedTools. r may be nil.
func (r *Recipe) toolMask(tool string) uint32 {
	switch {
	case tool == "":
		return 1
	case r == nil:
		return 1 << LastToolBit
	}
	return 1 << r.Tools[tool].Bit
}

// ReadsIdentity reports whether one of the recipe's tools reads a serial or a lot.
func (r *Recipe) ReadsIdentity() bool {
	for _, t := range r.Tools {
		if t.Identity != (IdentityRule{}) {
			return true
		}
	}
	return false
}

// HasValues reports whether any of the recipe's tools can produce measurements.
func (r *Recipe) HasValues() bool {
	for _, t := range r.Tools {
		if len(t.Classes) == 0 || t.NumberNames() != nil {
			return true
		}
	}
	return r.Tool("").NumberNames() != nil ||
		slices.ContainsFunc(r.Regions, func(g Region) bool { return g.Each != nil })
}
