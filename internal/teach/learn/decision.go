package learn

import (
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

// label is a frame's training label, derived from its active dispositions.
type label uint8

const (
	undecided label = iota
	good
	defective
	disputed // a disposition on the frame or its part claims a defect, but not one that this image shows
)

// frame is a result or an uploaded file, reduced to what learning needs.
type frame struct {
	worker.Frame
	item      *inspection.TestItem // its whole image, for a replay; nil for a kept training image
	file      string               // the name of an upload, or of a kept training image; empty for a result
	class     string               // that operators named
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
	// dispositions has the ids of all but bulk decisions, also of withdrawn ones and of their withdrawals.
	dispositions []string
}

func (s *Service) noRead() []string {
	if s.deps.NoRead == nil {
		return nil
	}
	return s.deps.NoRead()
}

// newFrame labels a result by the rule of package truth. noRead lists further serials that identify nothing. part is as
// for truth.Kind.
func newFrame(r inspection.Result, noRead []string, part ...inspection.Result) frame {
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
	for _, d := range r.Dispositions {
		if d.Bulk == "" {
			f.dispositions = append(f.dispositions, d.ID)
		}
	}
	bad := false
	individual := inspection.IndividualDispositions(r.Dispositions)
	for _, d := range individual {
		f.operators = append(f.operators, d.Operator)
		bad = bad || truth.SaysDefective(d)
	}
	f.operators = distinct(f.operators)
	f.usable = r.Image.State == inspection.ImageKept || r.Image.State == inspection.ImagePending
	f.item = new(truth.Item(r, part))
	switch t := truth.Of(r); {
	case f.item.Kind.Truth() == inspection.TruthDefective:
		f.label = defective
		f.boxes = t.Boxes()
		f.class = namedClass(individual)
	case bad:
		f.label = disputed
	case t.Truth == inspection.TruthGood:
		f.label = good
		f.usable = f.usable &&
			f.item.Kind != inspection.TestUndecided // the part is good, but this image may be invalid
	case inspection.Effective(r.Judgements, r.Announced, individual) != r.Effective:
		// a bulk decision or a containment made the verdict
		f.usable = false
		f.rejected = r.Effective.Verdict == inspection.Fail
	}
	return f
}

// namedClass returns the class that operators gave a frame's defects, or "" if they named none or several.
func namedClass(ds []inspection.Disposition) string {
	var names []string
	for _, name := range truth.Classes(ds) {
		if name = strings.TrimSpace(name); name != unnamedClass && models.CheckLabels("", []string{name}) == nil {
			names = append(names, name)
		}
	}
	if names = distinct(names); len(names) == 1 {
		return names[0]
	}
	return ""
}

func partKeys(r inspection.Result, noRead []string) []string {
	if inspection.IsNoRead(r.Frame.Serial, noRead) {
		r.Frame.Serial = ""
	}
	return models.PartKeys(r.Frame, r.Image.SHA256)
}

func (f frame) origin() models.TrainingImage {
	return models.TrainingImage{
		Result:       f.imageLabel(0).Result,
		Region:       f.Region,
		Operators:    f.operators,
		Dispositions: f.dispositions,
		Part:         f.part,
		Defects:      models.CornersOf(f.boxes),
		Bad:          f.label == defective,
		Class:        f.class,
	}
}

// imageLabel names the frame in a report.
func (f frame) imageLabel(score float64) ImageLabel {
	l := ImageLabel{Name: f.file, Defective: f.label == defective, Score: score}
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
