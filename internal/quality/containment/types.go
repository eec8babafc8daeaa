package containment

import (
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// DryRunLifetime is how long a user has to apply a containment after starting its dry run.
	DryRunLifetime = 24 * time.Hour
	// LateFrameWindow is how long after its creation an applied containment still picks up late frames.
	LateFrameWindow = 7 * 24 * time.Hour
)

// State is a stage in a containment's life cycle.
type State string

// The states of a containment, in life-cycle order.
const (
	Planning State = "planning" // the dry run is under way
	Planned  State = "planned"  // the dry run is complete, and nothing is held
	// Failed means that the job that inspects the images again has failed or was cancelled.
	Failed   State = "failed"
	Applying State = "applying"
	Applied  State = "applied"
	Undoing  State = "undoing"
	Undone   State = "undone"
)

// Containment puts on hold the parts that a faulty inspection may have passed. It begins as a dry run, which only lists
// the parts. See ADR 0078.
type Containment struct {
	ID     string
	Number int64 // increases in the order of creation
	Scope  inspection.ContainmentScope
	// Replays contains one replay ID for each recipe in Scope. These replays re-inspect the stored images. Without
	// replays, every frame counts as Unjudged.
	Replays []string
	State   State
	Detail  string // why the containment failed
	// HoldsUnjudged is true if the user chose to put frames on hold when they cannot be judged again, for example
	// because their node is unreachable. It does not affect frames that run into an error after the containment is
	// applied; those are always put on hold.
	HoldsUnjudged bool

	Created, Applied, Undone Step

	// Examined counts the parts in Scope that the search has found, whether or not they are listed. It is nil for a
	// containment from before Assay 0.7.0.
	Examined                    *int
	Affected, Unjudged, Pending Count
	// Away lists the nodes that cannot reach the shared database. The containment may be missing frames from these
	// nodes.
	Away []string
}

// Step records who created, applied or undid a containment, and when and why. It is zero if the action has not
// happened.
type Step struct {
	By     string    `json:"by"`
	Reason string    `json:"reason,omitempty"`
	At     time.Time `json:"at"`
}

// Count contains the totals for one Kind of listed frame. A part with frames of several kinds is counted under each
// kind.
type Count struct {
	Frames, Parts int
	NoSerial      int // parts without a serial
	// Held counts the frames that the containment has put on hold. Undoing the containment lowers the count, but a
	// disposition on a frame does not.
	Held int
}

// Kind says why a frame is on a containment's list.
type Kind string

// The reasons why a containment lists a frame.
const (
	// Affected means that inspecting the image again found a new defect or another class. See Result.NewEvidence.
	Affected Kind = "affected"
	// Unjudged means that the frame could not be judged again, for example because the image is not stored or is
	// unusable.
	Unjudged Kind = "unjudged"
	// Pending means that the frame is waiting to be judged again. Either the frame arrived late, or the node that
	// stores its image is unreachable.
	Pending Kind = "pending"
)

// Item is a frame that a containment lists.
type Item struct {
	Result   inspection.ResultID
	Number   int64 // Number is the sequence number of the frame's result.
	Kind     Kind
	Why      string // Why names the defect classes that were found, or says why there is no verdict.
	Line     string
	Station  string
	Serial   string // Serial is the part's serial number, as known when the containment found the frame.
	RunID    string
	View     string
	Received time.Time
	Held     bool // Held is true if the containment has put the frame on hold and has not withdrawn the hold.
	// Verdict is the frame's effective verdict now. It is UNDETERMINED if the result has been deleted.
	Verdict inspection.Verdict
}
