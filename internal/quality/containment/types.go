package containment

import (
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// DryRunLifetime is how long the dry run of a containment can be applied.
	DryRunLifetime = 24 * time.Hour
	// LateFrameWindow is how long after its dry run an applied containment looks for frames that arrive late.
	LateFrameWindow = 7 * 24 * time.Hour
)

// State says how far a containment is.
type State string

// The states, in their order.
const (
	Planning State = "planning" // the dry run is under way
	Planned  State = "planned"  // the dry run is complete, and nothing is held
	Failed   State = "failed"   // its replay failed or was cancelled
	Applying State = "applying"
	Applied  State = "applied"
	Undoing  State = "undoing"
	Undone   State = "undone"
)

// Containment holds the parts that a fault of the inspection may have let pass. It begins as a dry run, which lists
// them. See ADR 0077.
type Containment struct {
	ID     string
	Number int64 // increases in the order of creation
	Scope  inspection.ContainmentScope
	// Replays judge the kept images again, one for each of Scope.Recipes. Without any, every frame is Unjudged.
	Replays []string
	State   State
	Detail  string // why it failed
	// HoldsUnjudged says that all Unjudged frames are held, and Pending ones whose node is away. A frame that becomes
	// Unjudged after the containment was applied is held in any case.
	HoldsUnjudged bool

	Created, Applied, Undone Step

	Affected, Unjudged, Pending Count
	// Away names the nodes that do not reach the shared database now. They may have frames that are not listed yet.
	Away []string
}

// Step says who took a step of a containment. It is zero until then.
type Step struct {
	By     string    `json:"by"`
	Reason string    `json:"reason,omitempty"`
	At     time.Time `json:"at"`
}

// Count counts the listed frames of one kind. A part with frames of several kinds counts in each.
type Count struct {
	Frames, Parts int
	NoSerial      int // parts without a serial
	Held          int // frames that got a hold which was not undone; an operator may have decided them since
}

// Kind says why a frame is listed.
type Kind string

// The kinds.
const (
	// Affected means that the replay called a defect that the record lacks; see Result.NewEvidence.
	Affected Kind = "affected"
	// Unjudged means that the replay gave no verdict: the image is not kept, or was refused.
	Unjudged Kind = "unjudged"
	// Pending means that the frame is still to be judged: it arrived late, or the node with its image is away.
	Pending Kind = "pending"
)

// Item is a frame that a containment lists.
type Item struct {
	Result   inspection.ResultID
	Number   int64 // Result.Number
	Kind     Kind
	Why      string // the classes that were called, or why there is no verdict
	Line     string
	Station  string
	Serial   string // when it was listed
	RunID    string
	View     string
	Received time.Time
	Held     bool // as Count.Held
}
