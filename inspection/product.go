package inspection

import (
	"math"
	"slices"
)

// LabelledFile is an image that a user has labelled as good or defective. The label is trusted.
type LabelledFile struct {
	Name      string
	Defective bool
	Class     string                // the defect's class; may be empty
	Boxes     []Box                 // the defects' boxes in image pixels; may be empty
	Serial    string                // the serial of the part; may be empty
	Path      string                // the file's path on the sender's machine; may be empty
	Read      func() (Image, error) // Read loads the image. It may be called more than once.
}

// RuleChange updates the thresholds of a class rule to suit a new model version.
type RuleChange struct {
	Recipe string     `json:"recipe"`
	Class  string     `json:"class"`
	From   Thresholds `json:"from"`
	To     Thresholds `json:"to"`
	// Widen means that the rule is renamed to "*", so that it covers all classes of the new model version.
	Widen bool `json:"widen,omitempty"`
}

// Excludes reports whether the recipe always ignores everything inside b, a box in a frame of the given size. This
// requires that:
//   - the recipe accepts no other frame size;
//   - an exclude region covers b in every view, however far the part is allowed to shift;
//   - the part cannot rotate (see Align.Locates);
//   - the recipe does not count objects, because objects in exclude regions still count towards the maximum.
func (r *Recipe) Excludes(frame Size, b Box) bool {
	for _, rule := range r.Classes {
		if rule.Expect != nil {
			return false
		}
	}
	for _, size := range r.Image.Size {
		if size != frame {
			return false
		}
	}
	if r.Reference.Align == AlignTranslation {
		shift := math.Round(r.Reference.MaxShiftPx)
		b = Box{
			X1: max(b.X1-shift, 0),
			X2: min(b.X2+shift, float64(frame.Width)),
			Y1: max(b.Y1-shift, 0),
			Y2: min(b.Y2+shift, float64(frame.Height)),
		}
	}
	return len(r.Image.Size) > 0 && !r.Reference.Align.Locates() &&
		slices.ContainsFunc(r.Regions, func(g Region) bool {
			return g.Exclude && g.View == "" && g.covers(b)
		})
}
