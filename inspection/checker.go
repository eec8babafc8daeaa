package inspection

import (
	"image"
	"io/fs"
	"time"
)

// Checker implements one kind of Tool, such as a gauge or a code reader, and contains the tool's settings. It is
// read-only and is used by several goroutines at once. Checkers with the same settings must be equal according to
// reflect.DeepEqual. The implementations are in inference/tools.
type Checker interface {
	// Load prepares the checker on this node before its recipe receives frames. It may be called repeatedly. The
	// runtime is nil if neural networks cannot be run here.
	//
	// If something is missing, the error wraps ErrNotReady or ErrUnavailable and says what to install. If the loaded
	// resources do not support the checker's settings, the error wraps ErrInvalid.
	Load(NetworkRuntime) error
	// Run processes the pixels of one region on an inference thread. The output must not retain the pixels. If Run
	// returns an error, the frame gets its fallback verdict.
	Run(Crop) (output any, err error)
	// Judge turns the output of Run for one region into a result. It must be quick and have no side effects.
	Judge(Observation) ToolResult
}

// FileUser is a Checker that reads files on the node. These files are included in backups.
type FileUser interface {
	// Files returns the full paths of the files. Some may not exist.
	Files() []string
}

// LayoutUser is a Checker that depends on the recipe's other regions. For example, the text tool learns from the boxes
// around neighbouring lines which line of a print is its own.
type LayoutUser interface {
	// WithLayout returns the checker that replaces the receiver, which belongs to the named tool. The parser calls it
	// after it has read all tools and regions, which may still be invalid. The result must not retain the recipe.
	WithLayout(r *Recipe, tool string) Checker
}

// NetworkRuntime runs neural networks for a Checker that does its own pre- and post-processing.
type NetworkRuntime interface {
	// OpenNetwork loads an ONNX graph, and returns the network and its metadata. The graph must have one float32 input
	// and one float32 output. The network stays loaded until the process exits.
	OpenNetwork(graph []byte) (Network, map[string]string, error)
}

// AddonSource is a NetworkRuntime that also has the pretrained models that an admin has installed.
type AddonSource interface {
	// Addon returns the files of the installed model with the given ID, without blocking. The error wraps
	// ErrUnavailable if the model is not installed, and ErrNotReady while the node is still fetching it.
	Addon(id string) (fs.FS, error)
}

// Network runs a neural network on the calling thread. It is safe for concurrent use.
type Network func(input []float32, shape ...int64) (output []float32, outputShape []int64, err error)

// Marking contains the serial, lot and time that the text printed on a part should show. A zero field means that the
// value is unknown.
type Marking struct {
	// Identity is the expected serial and lot. Each comes from the frame's metadata or, failing that, from a barcode in
	// the image.
	Identity
	Time time.Time // Time is the local time of capture, from Frame.LocalTime.
	// Expiry is the expiry date of the lot, from Frame.Expiry.
	Expiry string
	// AnyIfUnknown accepts any printed text in place of a serial, lot or date that is unknown. It is set for test files
	// and challenge parts.
	AnyIfUnknown bool
}

// ClassLotOrDate is the defect class for printed text that is correct except for its lot or date.
const ClassLotOrDate = "wrong_lot_or_date"

// ClassEdgeNotFound is the defect class for an edge that a gauge's calipers did not find, such as the level of an empty
// bottle. Nothing was measured, so dismissing this defect as a false call leaves the frame UNDETERMINED.
const ClassEdgeNotFound = "edge_not_found"

// Crop gives a tool access to the image of one region. The image covers Region.Rect at the frame's resolution, with any
// shift or rotation of the part undone.
type Crop interface {
	// Region returns the region that the crop shows. Pixel (0, 0) of the crop corresponds to Region().Rect().Min.
	Region() Region
	// Grey returns the pixels as 8-bit luma. They are valid until Checker.Run returns, and must not be changed.
	Grey() (*image.Gray, error)
	// Frame returns the whole original frame, and the transform from region coordinates to frame coordinates. The
	// region is not guaranteed to lie within the frame; if it does not, the verdict cannot be PASS. The pixels are
	// valid until Checker.Run returns, and must not be changed.
	Frame() (Pixels, Pose)
	// Uses declares that the tool also reads the given rectangle of the frame, outside its own region. A node that
	// saves space by storing only the inspected pixels will then store this rectangle too.
	Uses(image.Rectangle)
	// Optics returns the camera, sensor region and calibration revision with which the frame was taken.
	Optics() Optics
	// Calibration looks up the calibration revision named in the given Optics. It returns nil if no revision is named,
	// and ErrNotReady if this node does not have it.
	Calibration(Optics) (*Calibration, error)
}

// Pixels is a decoded image with 8 bits per channel. It is stored in row-major order, without padding.
type Pixels struct {
	Size
	Bytes    []byte
	Channels int  // Channels is 1 or 3. A colour frame may be decoded to 1 channel unless Tool.Colour is set.
	BGR      bool // BGR is true if the channel order is blue, green, red.
}

// RGB returns the red, green and blue of a pixel within the image.
func (p *Pixels) RGB(x, y int) (r, g, b uint8) {
	at := p.Bytes[(y*p.Width+x)*p.Channels:]
	switch {
	case p.Channels == 1:
		return at[0], at[0], at[0]
	case p.BGR:
		return at[2], at[1], at[0]
	}
	return at[0], at[1], at[2]
}

// ToolResult is a tool's result for one region. The zero value means that nothing was checked, and gives UNDETERMINED.
type ToolResult struct {
	// Values are the measurements to record for the region. A number outside its limits fails the region.
	Values []Value
	// OtherPlaces repeats an entry of Values for each further place at which that value is outside its limits, worst
	// first. For example, Values has the height of the largest burr, and OtherPlaces has those of the smaller burrs.
	// Each place becomes a defect of its own, up to MaxPlaces, but is not recorded as a measurement.
	OtherPlaces []Value
	// Defects lists faults that the tool is sure of, one for each separate place. The recipe's score thresholds do not
	// apply to them.
	Defects []RegionDefect
	// Scored contains a model's detections with their scores. The rules in Tool.Classes decide which detections count
	// as defects.
	Scored *Observation
	// Reading is the barcode found in the region. If Reading.Fault is set, the region fails.
	//
	// A Checker need not set Reading.Tool or Reading.Region, or verify the serial and lot number. The Recipe does that
	// afterwards, following Tool.Identity.
	Reading *CodeReading
	// Undetermined, if not empty, explains why the region cannot be judged and what to do about it.
	Undetermined string
	// Cause is the code for Undetermined, from which the page writes its own sentence. Refuse sets both fields.
	Cause ProblemCode
	// NeedsUsableImage discards the values and defects if the image as a whole is refused, for example because it is
	// too dark. A tool sets it if a failed lamp would otherwise look like a missing feature of the part.
	NeedsUsableImage bool
	// Edges and Warning are for display only and do not affect the verdict. See RegionResult.
	Edges   []Edge
	Warning string
	// ClassEvidence is set if a classifier has flagged the region. It is for display only.
	ClassEvidence *ClassEvidence
}

// Edge is a straight edge or a circle that a tool has found, in px of the frame.
type Edge struct {
	From   Point   `json:"from"` // one end of a straight edge, or the centre of a circle
	To     Point   `json:"to,omitzero"`
	Radius float64 `json:"radius,omitempty"` // 0 for a straight edge
}

// RegionDefect is a defect that a tool reports directly, without a score.
type RegionDefect struct {
	Class  string
	Detail string // a human-readable explanation
	Review bool   // Review makes the defect give REVIEW instead of FAIL.
	Place  Box    // Place is where the defect is, in frame pixels. The zero value means the whole region.
	Fill   Fault  // Fill becomes Defect.Fill.
}

func (r ToolResult) isEmpty() bool {
	return len(r.Values) == 0 && len(r.Defects) == 0 && r.Scored == nil && r.Reading == nil
}
