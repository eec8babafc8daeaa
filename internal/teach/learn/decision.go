package learn

import (
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

// label says how a frame is used in training, for example as good or defective. It follows from the operators' current
// dispositions about the frame.
type label uint8

const (
	undecided label = iota
	good
	defective
	// disputed means that an operator reported a defect on the part or scrapped it, but the defect may not be visible
	// in this image.
	disputed
)

// frame describes a possible training image, which comes from an inspection result or an uploaded file.
type frame struct {
	worker.Frame
	// item refers to the full-size image, so that the frame can be inspected again. It is nil if only the shrunken copy
	// stored with the model remains.
	item *inspection.TestItem
	// file names the uploaded file or stored training image. It is empty if the frame comes from an inspection result.
	file   string
	class  string // the defect class that operators assigned
	label  label
	called bool // called is true if the frame was flagged, that is, its first verdict was not PASS.
	usable bool
	// reserved is true if an engineer has reserved the part for testing, so that it must not be learned.
	reserved bool
	// judgedBad is true for an uploaded copy of the image of a part that an operator has judged bad.
	judgedBad bool
	// falseCall is true for a good image that is in the collection because a model had flagged it.
	falseCall bool
	operators []string
	// part contains keys that identify the physical part. Frames that share a key show the same part.
	part  []string
	boxes []inspection.Box // boxes marks the defects that operators confirmed or added.
	// presumed is true if we only infer that the defect is in this region: an operator judged the whole part bad, and
	// this was the only region flagged. The inference may be wrong, so the region is not used for training. A new model
	// version is still required to flag it.
	presumed bool
	// dispositions lists the IDs of the dispositions on this frame. It includes withdrawn dispositions, but not bulk
	// dispositions.
	dispositions []string
}

func (s *Service) noRead() []string {
	if s.deps.NoRead == nil {
		return nil
	}
	return s.deps.NoRead()
}

// newFrame converts result r to a training frame, labelled according to the dispositions. `part` contains the results
// of the same physical part. noRead lists further texts that scanners send in place of an unreadable serial.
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
	individual := inspection.IndividualDispositions(r.Dispositions)
	for _, d := range individual {
		f.operators = append(f.operators, d.Operator)
	}
	f.operators = distinct(f.operators)
	f.usable = r.Image.State == inspection.ImageKept || r.Image.State == inspection.ImagePending
	f.item = new(truth.Item(r, part))
	switch t := truth.Of(r); {
	case f.item.Kind.Truth() == inspection.TruthDefective:
		f.label = defective
		f.boxes = t.Boxes()
		f.class = namedClass(individual)
	case !truth.MayTeachAsGood(r):
		f.label = disputed
	case t.Truth == inspection.TruthGood:
		f.label = good
		f.usable = f.usable &&
			// Even if the part is good, this image may be unfit for training.
			f.item.Kind != inspection.TestUndecided
	case inspection.Effective(r.Judgements, r.Announced, individual) != r.Effective:
		// A bulk disposition changed this frame's verdict. It is possible that nobody looked at the image, so do not
		// train on it.
		f.usable = false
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
	return models.PartKeys(r.Frame, r.Image)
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
		Added:        f.falseCall,
	}
}

// imageLabel returns the frame's entry for a report.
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

// join puts id and all keys into one group, and returns the key that represents the group. A later join may change that
// key.
func (p partGroups) join(id string, keys []string) string {
	for _, key := range keys {
		if a, b := p.find(id), p.find(key); a != b {
			p[a] = b
		}
	}
	return p.find(id)
}
