package learn

import (
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

// label is a frame's training label, derived from its active dispositions.
type label uint8

const (
	undecided label = iota
	good
	defective
	disputed // it passes, but a disposition on the frame or its part says that it is defective
)

// frame is a result or an uploaded file, reduced to what learning needs.
type frame struct {
	worker.Frame
	file      string // the name of an upload, or of a kept training image; empty for a result
	class     string // that operators named
	label     label
	called    bool // its first verdict was not PASS
	usable    bool
	rejected  bool // failed by a bulk decision, which does not count as a label
	operators []string
	part      []string         // see models.TrainingImage.Part
	boxes     []inspection.Box // of confirmed and missed defects
	// presumed marks the only called region of a part that was judged bad as a whole. A new version must still call it,
	// but does not learn it: the call may be false, and the defect elsewhere.
	presumed bool
}

func (s *Service) noRead() []string {
	if s.deps.NoRead == nil {
		return nil
	}
	return s.deps.NoRead()
}

// newFrame labels a result. noRead lists further serials that identify nothing.
func newFrame(r inspection.Result, noRead []string) frame {
	f := frame{
		Frame: worker.Frame{
			ID:        r.ID,
			Recipe:    r.Frame.Recipe,
			View:      r.Frame.View,
			Reference: r.Frame.Reference,
		},
		called: r.Primary().Verdict != inspection.Pass,
	}
	f.part = partKeys(r, noRead)
	bad := false
	individual := inspection.IndividualDispositions(r.Dispositions)
	for _, d := range individual {
		f.operators = append(f.operators, d.Operator)
		bad = bad || saysDefective(d)
	}
	f.operators = distinct(f.operators)
	f.usable = r.Image.State == inspection.ImageKept || r.Image.State == inspection.ImagePending
	switch e := r.Effective; {
	case !bad && inspection.Effective(r.Judgements, r.Announced, individual) != e:
		// a bulk decision made the verdict
		f.usable = false
		f.rejected = e.Verdict == inspection.Fail
	case bad && e.Verdict == inspection.Fail && e.Source == inspection.SourceOperator:
		f.label = defective
		f.boxes = defectBoxes(r)
		f.class = namedClass(individual)
	case bad:
		f.label = disputed
	case len(f.operators) > 0 && e.Verdict == inspection.Pass:
		f.label = good
		// If the recipe refused the image, the operator judged the part, but the image itself may be invalid.
		f.usable = f.usable && r.Primary().Source == inspection.SourceModel
	}
	return f
}

func saysDefective(d inspection.Disposition) bool {
	return d.Kind == inspection.RealDefect || d.Kind == inspection.Escape || d.Kind == inspection.JudgedBad
}

// namedClass returns the class that operators gave a frame's defects, or "" if they named none or several. The model's
// own class does not count: confirming a defect does not confirm its name.
func namedClass(ds []inspection.Disposition) string {
	var names []string
	for _, d := range ds {
		name := strings.TrimSpace(d.Class)
		if saysDefective(d) && name != unnamedClass && models.CheckLabels("", []string{name}) == nil {
			names = append(names, name)
		}
	}
	if names = distinct(names); len(names) == 1 {
		return names[0]
	}
	return ""
}

// defectBoxes returns the missed defects, and the called ones that somebody confirmed and nobody cleared.
func defectBoxes(r inspection.Result) (boxes []inspection.Box) {
	active := inspection.ActiveDispositions(r.Dispositions)
	for i, j := range r.Judgements {
		for _, defect := range j.Defects {
			hasDisposition := func(kind inspection.DispositionKind) bool {
				return slices.ContainsFunc(active, func(d inspection.Disposition) bool {
					return d.Kind == kind && d.Judgement == i && d.DefectID == defect.ID
				})
			}
			if hasDisposition(inspection.RealDefect) && !hasDisposition(inspection.FalseCall) {
				boxes = append(boxes, defect.Box)
			}
		}
	}
	for _, d := range active {
		if d.Kind == inspection.Escape && d.Box != (inspection.Box{}) {
			boxes = append(boxes, d.Box)
		}
	}
	return boxes
}

func partKeys(r inspection.Result, noRead []string) []string {
	if inspection.IsNoRead(r.Frame.Serial, noRead) {
		r.Frame.Serial = ""
	}
	return models.PartKeys(r.Frame, r.Image.SHA256)
}

func (f frame) origin() models.TrainingImage {
	return models.TrainingImage{
		Result:    f.imageLabel(0).Result,
		Region:    f.Region,
		Operators: f.operators,
		Part:      f.part,
		Defects:   models.CornersOf(f.boxes),
		Bad:       f.label == defective,
		Class:     f.class,
	}
}

// imageLabel names the frame in a report.
func (f frame) imageLabel(score float64) inspection.ImageLabel {
	l := inspection.ImageLabel{Name: f.file, Defective: f.label == defective, Score: score}
	if f.file == "" {
		l.Result = f.ID
	}
	return l
}

// keyOf returns the key of the frame that a training image came from, or "".
func keyOf(im models.TrainingImage) string {
	if im.Result == "" {
		return ""
	}
	return worker.Frame{ID: im.Result, Region: im.Region}.Key()
}

func distinct(names []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// partGroups groups result ids and part keys that belong to one physical part (union-find).
type partGroups map[string]string

func (p partGroups) find(key string) string {
	for p[key] != "" {
		key = p[key]
	}
	return key
}

// join unites id with keys and returns the root of their group. Roots are stable only after all joins.
func (p partGroups) join(id string, keys []string) string {
	for _, key := range keys {
		if a, b := p.find(id), p.find(key); a != b {
			p[a] = b
		}
	}
	return p.find(id)
}
