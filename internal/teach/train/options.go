package train

import (
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models"
)

// Options contains what a user can choose when a model is taught. The zero value selects the defaults.
//
// The request to the node, the worker's task and Request all embed Options, and the key of a repeated job covers the
// whole value. A new option therefore needs only a field here, a line in the converter from protobuf, and its use.
type Options struct {
	// Grade selects the pretrained network to build on. If Grade is zero and Side is set, graph.Standard is used. If
	// both are zero, Train takes graph.Fine if that is fast enough.
	Grade graph.Grade
	// Side sets the size of the model's input, which will have about Side*Side pixels. Zero selects a default.
	Side int
	// Colour says whether the model compares colours. Train compares them only for models.ColourCompared, and never
	// for grey images.
	Colour models.ColourUse
	// CycleTime is the time from one part to the next, which limits how slow the model may be. 0 means
	// DefaultCycleTime.
	CycleTime time.Duration
	// ReviewShare is the share of good parts that the model may send to review, at most MaxReviewShare. 0 means
	// the result of DefaultShareFor.
	ReviewShare float64
	// Ignore lists areas that the model must ignore, in pixels of the training images.
	Ignore []inspection.Box
	// Outline is an optional set of points around a new product's part, in pixels of the frame. The node adds
	// everything outside their convex hull to Ignore.
	Outline []inspection.Point
	// Align says how a new product's parts are located. Pass it to ProposeAlignment.
	Align AlignOptions
	// DryRun only checks the images for problems such as outliers. Train then skips the int8 graph to save time, and
	// the node saves nothing.
	DryRun bool
}
