package inspection

import (
	"maps"
	"slices"
	"strings"
)

// ProductID identifies the product named in a barcode. It is needed because two products may use the same serial.
//
// It contains the GTIN of a GS1 code, or the maker (17V) and part number (1P, P) of an ISO/IEC 15434 message. It is nil
// for other codes, and is never modified in place.
type ProductID map[string]string

// Contradicts reports whether id and other disagree on a field that both have. Different fields, such as a GTIN and a
// part number, are not compared, because one part may carry both.
func (id ProductID) Contradicts(other ProductID) bool {
	for field, value := range id {
		if theirs, ok := other[field]; ok && theirs != value {
			return true
		}
	}
	return false
}

// With returns the union of the fields of id and other. Where both have a field, id takes precedence.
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

// ReadProduct returns the product identifiers from the valid barcodes in the image. The receiver may be nil.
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

// ReadSerials returns all serials that were read from codes in the image, even if they contradict each other.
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

// IsMismatch reports whether d says that a barcode differs from the expected one. The image may then show the wrong
// part. This is not a flaw of the part, so it needs no repair, and an operator cannot dismiss it.
func (d Defect) IsMismatch() bool { return d.Called && d.Class == ClassCodeMismatch }

// Mismatched reports whether j read the barcode of a different part than expected. Judgements that do not count towards
// the verdict (see JudgementKind.Counts) always report false.
func (j Judgement) Mismatched() bool {
	return j.Kind.Counts() && slices.ContainsFunc(j.Defects, Defect.IsMismatch)
}

// ConcernsMismatch reports whether disposition d confirms or dismisses a barcode mismatch that affects r's verdict.
func (r *Result) ConcernsMismatch(d Disposition) bool {
	ofDefect := d.Kind == FalseCall || d.Kind == RealDefect
	return ofDefect && slices.Contains(mismatches(r.Judgements), defectRef{d.Judgement, d.DefectID})
}

func mismatches(js []Judgement) (all []defectRef) {
	for i, j := range js {
		for _, d := range j.Defects {
			if d.IsMismatch() && j.Kind.Counts() {
				all = append(all, defectRef{i, d.ID})
			}
		}
	}
	return all
}

// ReadsSerial reports whether the recipe reads the serial number from a barcode in the given view.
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
