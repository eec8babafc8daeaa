package inspection

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
)

// DetectorUse says what a recipe does with the boxes of a taught detector. It is empty for any other model. See ADR
// 0196.
type DetectorUse string

// The uses of a taught detector, as a recipe writes them.
const (
	DetectorFinder  DetectorUse = "finder"  // Each box is an object that another model checks.
	DetectorCount   DetectorUse = "count"   // The boxes of each class are counted.
	DetectorDefects DetectorUse = "defects" // Each box is a defect.
)

// LearnsParts reports whether a detector with this use learns from an image's PartLabels. A detector of defects learns
// from the marked defects instead.
func (u DetectorUse) LearnsParts() bool { return u == DetectorFinder || u == DetectorCount }

// A taught detector's box counts as found from the score FoundScore. From DoubtfulScore up to FoundScore, the box is
// doubtful: it may be a damaged object, or no object at all.
const (
	FoundScore    = 0.5
	DoubtfulScore = 0.33
)

// The limits of a taught detector's labels.
const (
	MaxDetectorClasses = 20
	MaxPartBoxes       = 512 // in one image
)

// PartBox is the box that a person has drawn or confirmed around one part in an image.
type PartBox struct {
	Box   Box    `json:"box"` // in frame pixels
	Class string `json:"class"`
}

// PartLabels says where all the parts of an image are, so a detector learns the rest of the image as background. An
// empty list confirms that the image shows no part. These labels make an image neither good nor bad.
type PartLabels struct {
	Boxes []PartBox `json:"boxes"`
}

// Validate checks the boxes and their classes. A nil l is valid. The error wraps ErrInvalid.
func (l *PartLabels) Validate() error {
	if l == nil {
		return nil
	}
	if len(l.Boxes) > MaxPartBoxes {
		return fmt.Errorf("%w: an image has %d boxes of parts: use images with at most %d parts",
			ErrInvalid, len(l.Boxes), MaxPartBoxes)
	}
	classes := map[string]bool{}
	for _, part := range l.Boxes {
		if b := part.Box; !(b.W() > 0 && b.H() > 0) || !finite(b.W()*b.H()) {
			return fmt.Errorf("%w: a part's box is empty: give it x1 < x2 and y1 < y2", ErrInvalid)
		}
		if err := ValidClassName(part.Class); err != nil {
			return fmt.Errorf("%w: rename the class", err)
		}
		classes[part.Class] = true
	}
	if len(classes) > MaxDetectorClasses {
		return fmt.Errorf("%w: the parts of an image have %d classes: use at most %d",
			ErrInvalid, len(classes), MaxDetectorClasses)
	}
	return nil
}

// Digest returns a short hash that changes with any box or class. It is empty if l is nil.
func (l *PartLabels) Digest() string {
	if l == nil {
		return ""
	}
	hash := sha256.New()
	for _, part := range l.Boxes {
		fmt.Fprintf(hash, "%v %q\n", part.Box, part.Class)
	}
	return hex.EncodeToString(hash.Sum(nil)[:6])
}

// recordWholeImageCounts gives the counts of a recipe without tools the region WholeImage, because every value belongs
// to a region.
func (c *evaluation) recordWholeImageCounts() {
	if len(c.values) == 0 {
		return
	}
	g := RegionResult{Name: WholeImage, Box: c.regionBox(), Crop: c.regionBox(), Verdict: Pass, Values: c.values}
	for _, d := range c.called {
		g.Verdict = Strictest(g.Verdict, d.Verdict)
		g.Score = max(g.Score, d.Score)
	}
	c.regions = []RegionResult{g}
}
