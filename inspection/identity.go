package inspection

import (
	"maps"
	"slices"
	"strings"
)

// maxOtherSerials bounds Rework.OtherSerials.
const maxOtherSerials = 16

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

// with returns id and the fields of other that it lacks.
func (id ProductID) with(other ProductID) ProductID {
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
			id = id.with(c.Product)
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

// NoteCodes records what the codes in a frame of the run say about its identity. j may be nil.
func (p *Part) NoteCodes(j *Judgement) {
	if j == nil || p.Carrier {
		return
	}
	p.noteProduct(j.ReadProduct())
	for _, serial := range j.ReadSerials() {
		p.addOtherSerial(serial)
	}
}

// addOtherSerial makes the run's findings, now and later, count against a further serial.
func (p *Part) addOtherSerial(serial string) {
	if serial == p.Serial || slices.Contains(p.OtherSerials, serial) || len(p.OtherSerials) >= maxOtherSerials {
		return
	}
	p.OtherSerials = append(slices.Clip(p.OtherSerials), serial)
	for _, f := range slices.Clone(p.Findings) {
		if f.Serial == "" {
			f.Serial = serial
			p.changeFindings(f)
		}
	}
}

// BindSerial gives the run its serial.
func (p *Part) BindSerial(serial string) {
	p.Serial = serial
	p.Findings = slices.DeleteFunc(p.Findings, func(f ViewFinding) bool { return f.Serial == serial })
}

func (p *Part) noteProduct(id ProductID) {
	if p.Order.Product.Contradicts(id) {
		p.Order.SecondProduct = id
		p.recompute()
		return
	}
	p.Order.Product = p.Order.Product.with(id)
}

// InheritProduct takes the product that another run has recorded for the serial. The first one stays the serial's, and
// a run that shows a second one cannot pass.
func (p *Part) InheritProduct(other *Part) {
	own := p.Order.Product
	p.Order.Product = other.Order.Product
	p.noteProduct(own)
}

// ShownProduct returns the product in the run's codes, or else the one that it has inherited.
func (p *Part) ShownProduct() ProductID {
	if p.Order.SecondProduct != nil {
		return p.Order.SecondProduct
	}
	return p.Order.Product
}

// SameProduct reports whether two runs may show the same product: by their codes, or else by their recipes.
func (p *Part) SameProduct(other *Part) bool {
	mine := p.ShownProduct()
	theirs := other.ShownProduct()
	for field := range mine {
		if _, ok := theirs[field]; ok {
			return !mine.Contradicts(theirs)
		}
	}
	return p.Recipe == "" || other.Recipe == "" || p.usesRecipe(other.Recipe) || other.usesRecipe(p.Recipe)
}

// usesRecipe reports whether a recipe judged a frame of the run.
func (p *Part) usesRecipe(name string) bool {
	return name == p.Recipe || slices.ContainsFunc(p.Order.Sources, func(s RunSource) bool { return s.Recipe == name })
}

// SameStation reports whether two runs were taken at one station.
func (p *Part) SameStation(other *Part) bool {
	return p.Line == other.Line && p.Station == other.Station
}
