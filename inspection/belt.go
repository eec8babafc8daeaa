package inspection

import (
	"image"
	"slices"
)

// BeltDirection is the way in which a belt's parts move through the camera's frames.
type BeltDirection string

// The directions, as a recipe writes them.
const (
	BeltRight BeltDirection = "right"
	BeltLeft  BeltDirection = "left"
	BeltDown  BeltDirection = "down"
	BeltUp    BeltDirection = "up"
)

// IsVertical reports whether the parts move along the image's y axis.
func (d BeltDirection) IsVertical() bool { return d == BeltDown || d == BeltUp }

// Belt says how a camera without a trigger gives each moving part one record. The camera agent sends small frames, in
// which a node finds the parts, and follows those parts. When a part's centre has passed the line, the agent sends a
// window around the part as an ordinary frame. All positions and sizes are in px of the camera's frame.
type Belt struct {
	Detector ModelSelector
	// Classes lists the detector's classes that are parts. If it is empty, all classes are parts.
	Classes   []string
	FrameSize Size
	Box       image.Rectangle // Box is the area in which parts are followed.
	Direction BeltDirection
	Line      float64 // Line is an x coordinate, or a y coordinate if the direction is vertical.
	MaxSpeed  float64 // MaxSpeed is the belt's highest speed in px per second.
	PartSize  Size    // PartSize is the size of a usual part's box.
	// WindowSize is the size of every window, and so of the images that the recipe's checks see.
	WindowSize Size
	// SmallSize is the size of a small frame, which is Box cut out and shrunk.
	SmallSize Size
	// Image has the limits of a small frame. An empty belt must pass them.
	Image ImageLimits
}

// BeltSighting is what a belt's detector has found in one small frame.
type BeltSighting struct {
	// Parts has the boxes from DoubtfulScore on, in px of the small frame. They are sorted by descending score.
	Parts []Candidate
	// Violation says why the boxes cannot be trusted, for example because the frame is outside Belt.Image. It is empty
	// if nothing is wrong.
	Violation string
}

// Finder returns a recipe that only runs the belt's detector on small frames.
func (b *Belt) Finder(name string) *Recipe {
	limits := b.Image
	limits.Size = map[string]Size{"*": b.SmallSize} // A limit of sharpness holds only for a stated size.
	return &Recipe{
		Name:          name,
		Model:         b.Detector,
		Image:         limits,
		Classes:       map[string]ClassRule{"*": {Ignore: true}},
		ReportAt:      DoubtfulScore,
		MaxCandidates: MaxPartBoxes,
	}
}

// Sight turns the detector's output for a small frame into the boxes of parts. A part to which the detector gives two
// classes gets one box.
func (b *Belt) Sight(facts ImageFacts, found []Candidate) (s BeltSighting) {
	const samePartIoU = 0.6
	found = slices.DeleteFunc(slices.Clone(found), func(k Candidate) bool {
		return len(b.Classes) > 0 && !slices.Contains(b.Classes, k.Class)
	})
	ruling := b.Finder("").Judge(Observation{
		Completed:     true,
		Facts:         &facts,
		Candidates:    found,
		CrossClassIoU: samePartIoU,
	})
	if ruling.Verdict != Pass {
		s.Violation = ruling.Detail
	}
	for _, d := range ruling.Defects {
		s.Parts = append(s.Parts, Candidate{Class: d.Class, Score: d.Score, Box: d.Box})
	}
	return s
}

// checkCutPart sends the window of a part that the border cuts to review, because some of the part was not seen.
func (c *evaluation) checkCutPart() {
	if c.facts == nil || !c.facts.PartIsCut {
		return
	}
	d := c.regionDefect(ClassObjectAtBorder)
	d.Verdict = Review
	c.call(d, "the border of the image cuts the part, so it cannot be checked completely")
}
