package inspection

import (
	"bytes"
	"math"
	"slices"
)

// LabelledFile is an image with a label that the requester vouches for.
type LabelledFile struct {
	Name      string
	Defective bool
	Class     string                // of the defect; may be empty
	Boxes     []Box                 // around defects, px of the image; may be empty
	Read      func() (Image, error) // may be called more than once
}

// RuleChange gives a class rule the thresholds that belong to a new model version.
type RuleChange struct {
	Recipe string     `json:"recipe"`
	Class  string     `json:"class"`
	From   Thresholds `json:"from"`
	To     Thresholds `json:"to"`
	// Widen means that the rule is renamed to "*", so that it covers the classes that the version names.
	Widen bool `json:"widen,omitempty"`
}

// ImageFile is an uploaded JPEG or PNG. Read may be called more than once.
type ImageFile struct {
	Name string
	Read func() ([]byte, error)
}

// Image reads the file. One that is no PNG is taken for a JPEG, whose decoder refuses anything else.
func (f ImageFile) Image() (Image, error) {
	data, err := f.Read()
	im := Image{Format: FormatJPEG, Data: NewBuffer(nil, data)}
	if bytes.HasPrefix(data, []byte("\x89PNG")) {
		im.Format = FormatPNG
	}
	return im, err
}

// Excludes reports whether the recipe accepts only frames of the given size, and excludes the box b in every view. The
// box is fixed in the frame, so a region that moves with the part must cover it at every allowed shift. With AlignRigid
// none can. A recipe that expects a class excludes nothing, since its count looks into exclude regions too.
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
	return len(r.Image.Size) > 0 && r.Reference.Align != AlignRigid &&
		slices.ContainsFunc(r.Regions, func(g Region) bool {
			return g.Exclude && g.View == "" && g.covers(b)
		})
}
