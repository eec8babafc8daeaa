package inspection

import "time"

// Instant is a point on a store's timeline, in microseconds. The timeline follows monotonic clocks and never runs
// backwards, whatever happens to a wall clock. It orders events and measures durations; it is not a date. The zero
// value precedes all other instants.
type Instant int64

// Add returns the instant d later.
func (i Instant) Add(d time.Duration) Instant { return i + Instant(d.Microseconds()) }

// Sub returns the time from earlier to i.
func (i Instant) Sub(earlier Instant) time.Duration {
	return time.Duration(i-earlier) * time.Microsecond
}

// MaxAge bounds Capture.Age and Capture.Doubt, so that sums cannot overflow. As a Doubt it means "at any earlier time".
const MaxAge = 60 * 365 * 24 * time.Hour

// Capture holds the node's timing and sender information for an image.
type Capture struct {
	Received time.Time     // by the node's monotonic clock
	Age      time.Duration // at receipt: the image is at least this old
	Doubt    time.Duration // uncertainty: it may be older by this much
	Host     string        // the sender's network address, without port
	Conflict Conflict
	// Order is Since of the job order that the frame's recipe was checked against, or BeforeOrders. 0: no order applies
	// to the frame.
	Order Instant

	// These are set by Frame.SetTaken.
	Taken     Taken   `json:",omitzero"`
	Mode      Instant `json:",omitzero"` // Since of the last ModeChange that the node knew for the image
	Simulated bool    `json:",omitzero"` // the sender had marked a setup frame as simulated
}

// BeforeOrders is the Capture.Order of a frame whose node knew no job order for it.
const BeforeOrders Instant = 1

// Conflict says whether another camera claimed the same line, station and view when a frame arrived.
type Conflict uint8

// The conflicts, by how the two cameras differ.
const (
	NoConflict      Conflict = iota
	ConflictCamera           // they differ in name or host
	ConflictSession          // they differ only in session
)

// CaptureTime is a Capture on a store's timeline.
type CaptureTime struct {
	Earliest, Latest Instant // bounds of the moment at which the image was taken
	Taken            Instant // the best estimate; it groups frames into runs and never orders them
	Received         Instant
}

// SendTime is the moment at which a client sent a message, by its own clocks.
type SendTime struct {
	Monotonic time.Duration // from any origin that stays the same while the connection lasts
	Wall      time.Time
}

// CameraConn is one connection of a camera to a node.
type CameraConn struct {
	ID     uint64   // sequence number among the node's connections, from 1
	Key    FrameKey // without Seq
	Host   string
	Since  time.Time // by the node's monotonic clock
	Views  []string  // the views of its non-simulated frames, sorted
	Closed bool
	CameraReport
}

// CameraReport is the status that a camera client reports. The zero value reports nothing.
type CameraReport struct {
	Recipe    string `json:"recipe,omitempty"`    // of its frames; empty: that of the job order, or each frame's own
	View      string `json:"view,omitempty"`      // of all its frames; empty: any
	Fault     string `json:"fault,omitempty"`     // why it cannot take images now
	Simulated bool   `json:"simulated,omitempty"` // its frames do not count towards any part
	Live      bool   `json:"live,omitempty"`      // it sends its state periodically, and is expected to stay
}
