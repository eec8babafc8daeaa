package inspection

import (
	"image"
	"io/fs"
	"time"
)

// Checker is the part of a Tool that its kind supplies. It holds the kind's settings, is read-only, and is used by
// several goroutines at once. Equal settings must be equal by reflect.DeepEqual. The kinds are in inference/tools.
type Checker interface {
	// Load makes the kind ready on this node, before its recipe gets frames. It may be called often. The error wraps
	// ErrNotReady or ErrUnavailable, and says what to install. The runtime is nil where none can open a network.
	// The error wraps ErrInvalid if what was loaded cannot check these settings.
	Load(NetworkRuntime) error
	// Run works on the pixels of one region, on an inference thread. Its output must not refer to them. An error gives
	// the frame its fallback.
	Run(Crop) (output any, err error)
	// Judge turns the observation of one region into a result. It is a quick and pure function.
	Judge(Observation) ToolResult
}

// FileUser is a Checker that reads files of the node. A backup takes them along.
type FileUser interface {
	// Files returns their full paths. Some may not exist.
	Files() []string
}

// NetworkRuntime runs networks for a kind that prepares their input and reads their output itself.
type NetworkRuntime interface {
	// OpenNetwork loads an ONNX graph with one input and one output, both float32, for the life of the process. It also
	// returns the graph's metadata.
	OpenNetwork(graph []byte) (Network, map[string]string, error)
}

// AddonSource is a NetworkRuntime that also has the pretrained models that an admin has installed.
type AddonSource interface {
	// Addon returns the files of an add-on, and does not wait. The error wraps ErrUnavailable if it is not installed,
	// and ErrNotReady while the node fetches it.
	Addon(id string) (fs.FS, error)
}

// Network runs on the calling thread. Several goroutines may call it at once.
type Network func(input []float32, shape ...int64) (output []float32, outputShape []int64, err error)

// Marking is what the print on a part may be compared with. A zero field is unknown.
type Marking struct {
	Identity           // as stated, or else as a code in the frame has it
	Time     time.Time // Frame.LocalTime
	// AnyIfUnknown lets an unknown field have any text. That is for master parts and test files.
	AnyIfUnknown bool
}

// ClassLotOrDate is the defect of a print that would be right in another lot or on another day.
const ClassLotOrDate = "wrong_lot_or_date"

// Crop is the image of one region: Region.Rect, cut upright from the located part, at the frame's resolution.
type Crop interface {
	// Region returns the region. Pixel (0, 0) of the crop is at its Rect().Min.
	Region() Region
	// Grey returns the pixels as 8-bit luma. They are valid until Checker.Run returns, and must not be changed.
	Grey() (*image.Gray, error)
	// Frame returns the whole frame, neither resampled nor masked, and the pose that maps the region into it. The
	// region may reach beyond the frame; the recipe then refuses it. The pixels are valid as those of Grey.
	Frame() (Pixels, Pose)
	// Uses names pixels of Frame outside the region on which the output depends. A reduced image then has them too.
	Uses(image.Rectangle)
	// Optics returns those of the frame.
	Optics() Optics
	// Calibration returns the one that optics name, or nil for none. ErrNotReady: this node lacks that revision.
	Calibration(Optics) (*Calibration, error)
}

// Pixels is a decoded image with 8 bits a channel, row after row without padding.
type Pixels struct {
	Size
	Bytes    []byte
	Channels int  // 1 or 3; without Tool.Colour, a colour frame may have 1
	BGR      bool // blue comes first, not red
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

// ToolResult is what a tool says of one region. The zero value has checked nothing, and is UNDETERMINED.
type ToolResult struct {
	// Values are recorded with the region. A number outside its limits fails it.
	Values []Value
	// Defects are called as they are, without a class rule.
	Defects []RegionDefect
	// Scored has candidates with scores, on which Tool.Classes decide.
	Scored *Observation
	// Reading is the serial and the lot that the region shows, or a fault of identity, which fails it. The recipe
	// fills in Tool and Region, and applies Tool.Identity.
	Reading *CodeReading
	// Undetermined says why the region cannot be judged, and the remedy. Empty: it can.
	Undetermined string
	// Edges and Warning are shown to people, and decide nothing. See RegionResult.
	Edges   []Edge
	Warning string
}

// Edge is a straight edge or a circle that a tool has found, in px of the frame.
type Edge struct {
	From   Point   `json:"from"` // one end, or the centre
	To     Point   `json:"to,omitzero"`
	Radius float64 `json:"radius,omitempty"` // 0: it is straight
}

// RegionDefect is a defect that a tool calls without a score.
type RegionDefect struct {
	Class  string
	Detail string // explains it to a person
	Review bool   // an operator decides; otherwise it is FAIL
	Place  Box    // in px of the frame; the zero value stands for the whole region
}

func (r ToolResult) isEmpty() bool {
	return len(r.Values) == 0 && len(r.Defects) == 0 && r.Scored == nil && r.Reading == nil
}
