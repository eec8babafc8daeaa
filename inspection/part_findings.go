package inspection

import (
	"cmp"
	"math"
	"strconv"
	"strings"
)

const (
	// UnnumberedDefect is the DefectNumber of a code that gives none.
	UnnumberedDefect = math.MaxUint16
	// LastToolBit is the highest Tool.Bit. It also stands for tools that have no bit of their own.
	LastToolBit = 31
)

// DefectNumber returns a defect code as a PLC reads it: the digits at its end, as 102 for "E102". It is never 0, which
// means no defect.
func DefectNumber(code string) uint16 {
	n, err := strconv.ParseUint(code[len(strings.TrimRight(code, "0123456789")):], 10, 16)
	if err != nil || n == 0 {
		return UnnumberedDefect
	}
	return uint16(n)
}

// PartFindings sums up a part's judgements for a PLC. It explains a verdict, and never replaces it.
type PartFindings struct {
	Class, Code string // of the worst called defect: highest severity, then highest score; empty: none
	FailedTools uint32 // by Tool.Bit
	ReadSerial  string // empty: none was read, or the images disagree
	// Values has the first MaxPartValues, or is nil. It is a pointer, so that states can be compared.
	Values *[]PartValue

	severity int
	score    float64
	disagree bool
}

// DefectNumber returns the number of the worst defect's code, or 0 without a defect.
func (f *PartFindings) DefectNumber() uint16 {
	if f.Class == "" {
		return 0
	}
	return DefectNumber(f.Code)
}

// AddSerial adds the serial that a judgement has read.
func (f *PartFindings) AddSerial(j *Judgement) {
	serial := j.ReadIdentity().Serial
	f.ReadSerial = cmp.Or(f.ReadSerial, serial)
	f.disagree = f.disagree || serial != "" && serial != f.ReadSerial
	if f.disagree {
		f.ReadSerial = ""
	}
}

// MaxPartValues bounds the state of a handshake, which is sent ten times a second.
const MaxPartValues = 1024

// PartValue is a value with its place on the part.
type PartValue struct {
	View, Region string
	Value
}

// AddValues adds the values of a frame.
func (f *PartFindings) AddValues(r *Result) {
	for _, g := range r.MeasuredRegions() {
		for _, v := range g.Values {
			if f.Values = cmp.Or(f.Values, new([]PartValue)); len(*f.Values) < MaxPartValues {
				v.Text = TruncateDetail(v.Text)
				*f.Values = append(*f.Values, PartValue{r.Frame.View, g.Name, v})
			}
		}
	}
}

// AddDefects adds the called defects of a judgement. r is its recipe, or nil if that is not known.
func (f *PartFindings) AddDefects(j *Judgement, r *Recipe) {
	if !j.Role.Counts() {
		return
	}
	for _, d := range j.Called() {
		f.FailedTools |= r.toolMask(d.Tool)
		if f.Class == "" || cmp.Or(cmp.Compare(d.Severity, f.severity), cmp.Compare(d.Score, f.score)) > 0 {
			f.Class = d.Class
			f.Code = d.Code
			f.severity = d.Severity
			f.score = d.Score
		}
	}
	for _, g := range j.Regions {
		if g.Verdict != Pass {
			f.FailedTools |= r.toolMask(g.Tool)
		}
	}
}

// toolMask returns a tool's bit in PartFindings.FailedTools. r may be nil.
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

// HasValues reports whether one of the recipe's tools may give values.
func (r *Recipe) HasValues() bool {
	for _, t := range r.Tools {
		if len(t.Classes) == 0 {
			return true
		}
	}
	return false
}
