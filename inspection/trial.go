package inspection

import (
	"context"
	"image"
	"time"
)

// Trial captures each tool's input and output while a user tries a recipe on one frame. The recipe editor's overlays
// and suggestions can then be computed afterwards, without tying up an inference thread. See ADR 0175.
type Trial struct {
	// Colour asks the engine to decode a colour image in colour even if no tool needs that yet, so that a tool can
	// propose to check a colour.
	Colour  bool
	Regions []TriedRegion
	// Observation is what the recipe has judged. It may be zero if the part was not located.
	Observation Observation
}

// TriedRegion contains a tool's input and output for one region. It is saved when a user tries out a recipe.
type TriedRegion struct {
	Crop   *SavedCrop
	Output any // the output of Checker.Run; nil if the tool did not run or uses a model
	// Refusal explains why this region could not be judged, and what to do. It is empty if the region was judged, or if
	// the problem affects the whole frame.
	Refusal string
}

// SavedCrop is a Crop that owns its pixels, and so stays valid after Checker.Run.
type SavedCrop struct {
	Of           Region
	Luma         *image.Gray
	Pixels       Pixels
	Pose         Pose
	TakenWith    Optics
	Calibrations func(Optics) (*Calibration, error) // nil if there are no calibrations
}

// Region implements Crop.
func (c *SavedCrop) Region() Region { return c.Of }

// Grey implements Crop.
func (c *SavedCrop) Grey() (*image.Gray, error) { return c.Luma, nil }

// Frame implements Crop.
func (c *SavedCrop) Frame() (Pixels, Pose) { return c.Pixels, c.Pose }

// Uses implements Crop.
func (*SavedCrop) Uses(image.Rectangle) {}

// Optics implements Crop.
func (c *SavedCrop) Optics() Optics { return c.TakenWith }

// Calibration implements Crop.
func (c *SavedCrop) Calibration(o Optics) (*Calibration, error) {
	if c.Calibrations == nil {
		return nil, nil
	}
	return c.Calibrations(o)
}

// ToFrame converts a point from the coordinates of the cropped image, c.Luma, to those of the whole frame.
func (c *SavedCrop) ToFrame(p Point) Point {
	origin := c.Of.Rect().Min
	return c.Pose.ToFrame(Point{X: p.X + float64(origin.X), Y: p.Y + float64(origin.Y)})
}

// Assistant is a Checker that helps a user to choose its settings. These methods are never called in production, so
// they may be slow.
type Assistant interface {
	// Sketch returns overlays that show the user what the tool found in a crop. The argument output is the result of
	// Checker.Run for that crop.
	Sketch(crop *SavedCrop, output any) []Mark
	// Propose suggests tool settings whose limits fit closely around the given good part. It does not change what the
	// tool checks, such as which dimension a gauge measures. If it finds no suitable settings, the error tells the user
	// why.
	Propose(context.Context, GoodPart) (Proposal, error)
}

// GoodPart is one region in the image of a good part. Assistant.Propose derives a tool's settings from it.
type GoodPart struct {
	*SavedCrop
	PxPerMM float64   // PxPerMM is the recipe's scale for this view, or 0 if there is none.
	Time    time.Time // Time is the local time at which the image was taken.
	// Interview takes the questions that the image leaves open. If it is nil, each question gets its first option.
	Interview *Interview
}

// Proposal maps a tool's recipe keys to proposed values, which must be encodable as JSON. A nil value removes the key,
// and a nested Proposal changes only the keys that it contains.
type Proposal map[string]any

// Mark is one element of the overlay that a tool draws on the image in the recipe editor.
type Mark struct {
	Role   MarkRole
	Points []Point // in px of the frame
	Label  string
}

// MarkRole says what the points and the label of a Mark mean.
type MarkRole string

// The roles of a Mark.
const (
	// MarkEdgePoints shows the detected edge points that lie on the fitted line or circle.
	MarkEdgePoints MarkRole = "edge_points"
	// MarkStrayPoints shows the detected edge points that fit no line or circle.
	MarkStrayPoints MarkRole = "stray_points"
	MarkValue       MarkRole = "value" // the point where a Value was measured; Label is the value's name
	// MarkObject outlines a counted object. Label is the object's number.
	MarkObject MarkRole = "object"
	// MarkText outlines a character or code. Label is the text that was read.
	MarkText MarkRole = "text"
	// MarkRejected outlines something that is not a valid object. Label gives the reason, such as "too_small".
	MarkRejected MarkRole = "rejected"
	// MarkSeenColour is a swatch of the measured colour. Label is the colour as #rrggbb, and there are no points.
	MarkSeenColour MarkRole = "seen_colour"
	// MarkTaughtColour is a swatch of the target colour. Label is the colour as #rrggbb, and there are no points.
	MarkTaughtColour MarkRole = "taught_colour"
	// MarkScans shows the direction in which edges are searched. Each pair of points is the start and end of an arrow.
	MarkScans MarkRole = "scans"
	// MarkPixels shows the pixels that a tool has selected. Each pair of points gives two opposite corners of a box.
	MarkPixels MarkRole = "pixels"
	// MarkProfile is a curve for a chart, and is not drawn on the image. X is the distance along a caliper in px, and Y
	// is the grey level. Label is the X of the chosen edge, or empty if the caliper has found none.
	MarkProfile MarkRole = "profile"
	// MarkContrast is like the MarkProfile before it, but Y is the edge contrast. Label is the threshold.
	MarkContrast MarkRole = "contrast"
)
