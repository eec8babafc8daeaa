package inspection

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

const (
	// DryRunLifetime is how long the dry run of a containment can be applied.
	DryRunLifetime = 24 * time.Hour
	// LateFrameWindow is how long after its dry run an applied containment looks for frames that arrive late.
	LateFrameWindow = 7 * 24 * time.Hour
)

// ContainmentScope selects the frames of a containment. Zero fields do not limit, but From or Lot is required.
// Simulated frames, masters and second copies of an image are never in a scope.
type ContainmentScope struct {
	Line    string   `json:"line,omitempty"`
	Station string   `json:"station,omitempty"`
	Lot     string   `json:"lot,omitempty"` // of the frame, or of its part
	Recipes []string `json:"recipes,omitempty"`
	Lines   []string `json:"lines,omitempty"` // those that its author may see
	// A frame is in [From, To) if it was received then, or if its part's first image was taken then. To is never later
	// than the dry run.
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to,omitzero"`
}

// Validate returns an error that wraps ErrInvalid and names the first rule that s breaks, or nil.
func (s ContainmentScope) Validate() error {
	switch {
	case s.From.IsZero() && s.Lot == "":
		return fmt.Errorf("%w: the containment would cover the whole record: give a start time or a lot", ErrInvalid)
	case !s.From.Before(s.To):
		return fmt.Errorf("%w: the time range from %s to %s is empty: give a start that is past, and before the end",
			ErrInvalid, s.From.Format(time.RFC3339), s.To.Format(time.RFC3339))
	}
	return cmp.Or(ValidName("line", s.Line), ValidName("station", s.Station), ValidName("lot", s.Lot))
}

// Within reports whether the scope covers no line besides the given ones. No lines means all.
func (s ContainmentScope) Within(lines []string) bool {
	if len(lines) == 0 || slices.Contains(lines, s.Line) {
		return true
	}
	return len(s.Lines) > 0 && !slices.ContainsFunc(s.Lines, func(line string) bool {
		return !slices.Contains(lines, line)
	})
}

// ContainmentState says how far a containment is.
type ContainmentState string

// The states, in their order.
const (
	ContainmentPlanning ContainmentState = "planning" // the dry run is under way
	ContainmentPlanned  ContainmentState = "planned"  // the dry run is complete, and nothing is held
	ContainmentFailed   ContainmentState = "failed"   // its replay failed or was cancelled
	ContainmentApplying ContainmentState = "applying"
	ContainmentApplied  ContainmentState = "applied"
	ContainmentUndoing  ContainmentState = "undoing"
	ContainmentUndone   ContainmentState = "undone"
)

// Busy reports whether the state ends by itself.
func (s ContainmentState) Busy() bool {
	return s == ContainmentPlanning || s == ContainmentApplying || s == ContainmentUndoing
}

// Containment holds the parts that a fault of the inspection may have let pass. It begins as a dry run, which lists
// them. See ADR 0077.
type Containment struct {
	ID     string
	Number int64 // increases in the order of creation
	Scope  ContainmentScope
	// Replays judge the kept images again, one for each of Scope.Recipes. Without any, every frame is Unjudged.
	Replays []string
	State   ContainmentState
	Detail  string // why it failed
	// HoldsUnjudged says that all Unjudged frames are held, and Pending ones whose node is away. A frame that becomes
	// Unjudged after the containment was applied is held in any case.
	HoldsUnjudged bool

	Created, Applied, Undone ContainmentStep

	Affected, Unjudged, Pending ContainmentCount
	// Away names the nodes that do not reach the shared database now. They may have frames that are not listed yet.
	Away []string
}

// ContainmentStep says who took a step of a containment. It is zero until then.
type ContainmentStep struct {
	By     string    `json:"by"`
	Reason string    `json:"reason,omitempty"`
	At     time.Time `json:"at"`
}

// ContainmentCount counts the listed frames of one kind. A part with frames of several kinds counts in each.
type ContainmentCount struct {
	Frames, Parts int
	NoSerial      int // parts without a serial
	Held          int // frames that got a hold which was not undone; an operator may have decided them since
}

// ContainmentKind says why a frame is listed.
type ContainmentKind string

// The kinds.
const (
	// Affected means that the replay called a defect that the record lacks; see Result.NewEvidence.
	Affected ContainmentKind = "affected"
	// Unjudged means that the replay gave no verdict: the image is not kept, or was refused.
	Unjudged ContainmentKind = "unjudged"
	// Pending means that the frame is still to be judged: it arrived late, or the node with its image is away.
	Pending ContainmentKind = "pending"
)

// ContainmentItem is a frame that a containment lists.
type ContainmentItem struct {
	Result   ResultID
	Number   int64 // Result.Number
	Kind     ContainmentKind
	Why      string // the classes that were called, or why there is no verdict
	Line     string
	Station  string
	Serial   string // when it was listed
	RunID    string
	View     string
	Received time.Time
	Held     bool // as ContainmentCount.Held
}
