package inspection

import (
	"maps"
	"slices"
	"strings"
)

// ProductID holds the fields of a code within which its serial is unique: the GTIN of a GS1 code, or maker (17V) and
// part number (1P, P) of an ISO/IEC 15434 message. It is nil for other codes, and is never changed in place.
type ProductID map[string]string

// Contradicts reports whether a field has different values. A GTIN does not contradict a part number, because one part
// may carry both kinds of code.
func (id ProductID) Contradicts(other ProductID) bool {
	for field, value := range id {
		if theirs, ok := other[field]; ok && theirs != value {
			return true
		}
	}
	return false
}

// With returns id and the fields of other that it lacks.
func (id ProductID) With(other ProductID) ProductID {
	if len(other) == 0 {
		return id
	}
	all := maps.Clone(other)
	maps.Copy(all, id)
	return all
}

// String lists the fields, as in "17V 0AB12, 1P 100".
func (id ProductID) String() string {
	var fields []string
	for _, field := range slices.Sorted(maps.Keys(id)) {
		fields = append(fields, field+" "+id[field])
	}
	return strings.Join(fields, ", ")
}

// ReadProduct returns the product that the judgement's codes give with their frame's serial. j may be nil.
func (j *Judgement) ReadProduct() (id ProductID) {
	if j == nil || !j.judgesItsPart() {
		return nil
	}
	for _, c := range j.Codes {
		if c.Fault == "" {
			id = id.With(c.Product)
		}
	}
	return id
}

// ReadSerials returns each serial that the judgement's image may show by its codes, also where they disagree.
func (j *Judgement) ReadSerials() (serials []string) {
	if !j.judgesItsPart() {
		return nil
	}
	for _, c := range j.Codes {
		if c.Serial != "" {
			serials = append(serials, c.Serial)
		}
		serials = append(serials, c.Serials...)
	}
	return serials
}

// IsMismatch reports whether the defect says that the image may show another part. That is no flaw of any part: no
// decision clears it, and it needs no repair.
func (d Defect) IsMismatch() bool { return d.Called && d.Class == ClassCodeMismatch }

// Mismatched reports whether the judgement counts and has a mismatch.
func (j Judgement) Mismatched() bool {
	return j.Role.Counts() && slices.ContainsFunc(j.Defects, Defect.IsMismatch)
}

// ConcernsMismatch reports whether d is a false call or a confirmation of a mismatch that counts.
func (r *Result) ConcernsMismatch(d Disposition) bool {
	ofDefect := d.Kind == FalseCall || d.Kind == RealDefect
	return ofDefect && slices.Contains(mismatches(r.Judgements), defectRef{d.Judgement, d.DefectID})
}

func mismatches(js []Judgement) (all []defectRef) {
	for i, j := range js {
		for _, d := range j.Defects {
			if d.IsMismatch() && j.Role.Counts() {
				all = append(all, defectRef{i, d.ID})
			}
		}
	}
	return all
}

// ReadsSerial reports whether a code in a frame of the view gives the frame its serial.
func (r *Recipe) ReadsSerial(view string) bool {
	if r == nil || len(r.Tools) == 0 {
		return false
	}
	for _, g := range r.Regions {
		if r.Tools[g.Tool].Identity.Serial == IdentitySets && g.applies(view) {
			return true
		}
	}
	return false
}
