package inspection

import "time"

// Instant is a time on the store's own clock, in microseconds. That clock is monotonic, so it never runs backwards when
// a wall clock is adjusted. Use an Instant to order events and measure durations, but not as a date. The zero value
// precedes all other instants.
type Instant int64

// Add returns the instant d later.
func (i Instant) Add(d time.Duration) Instant { return i + Instant(d.Microseconds()) }

// Sub returns the time from earlier to i.
func (i Instant) Sub(earlier Instant) time.Duration {
	return time.Duration(i-earlier) * time.Microsecond
}

// MaxAge caps the durations Capture.Age and Capture.Uncertainty, so that adding them cannot overflow. An Uncertainty of
// MaxAge means that the image could be of any age.
const MaxAge = 60 * 365 * 24 * time.Hour

// MaxArrivalGap is the longest time between two looks into a folder for which a new file has Frame.SeenArriving.
const MaxArrivalGap = time.Minute

// FileDateTick is the resolution of dates in the coarsest file system, FAT.
const FileDateTick = 2 * time.Second

// Capture records what the node knows about when an image was taken and who sent it.
type Capture struct {
	// Received is when the image arrived, by the node's monotonic clock.
	Received time.Time     `json:"Received"`
	Age      time.Duration `json:"Age"` // the minimum age of the image when it was received
	// Uncertainty bounds the error of Age. The image's true age is between Age and Age+Uncertainty.
	Uncertainty time.Duration `json:"Doubt"`
	Host        string        `json:"Host"` // the sender's network address, without port
	Conflict    Conflict      `json:"Conflict"`
	// Order is the start time of the latest job order that the node knew to precede the frame. It is BeforeOrders if the
	// node knew of no job order, and 0 if the frame is exempt from job orders.
	Order Instant `json:"Order"`
	// Sample is true for a file from a folder of samples. See AtStation.
	Sample bool `json:"Sample,omitzero"`
	// OldFile is true if the date of the frame's file keeps the frame from passing.
	OldFile bool `json:"-"`
	// Waited is the part of Uncertainty for which a watched file has waited, according to its date. WaitConfirmed is true
	// if that date can be trusted.
	Waited        time.Duration `json:"-"`
	WaitConfirmed bool          `json:"-"`

	// The following fields are set by Frame.SetModeAtCapture.
	ModeAtCapture ModeAtCapture `json:"Taken,omitzero"`
	// ModeSince identifies the station mode that the node assumed for this image. It is the time at which that mode
	// began: ModeChange.Since.
	ModeSince Instant `json:"Mode,omitzero"`
	// Simulated preserves the sender's own Simulated flag for a frame taken in setup mode. It is needed because the
	// node marks all setup frames as simulated.
	Simulated bool `json:"Simulated,omitzero"`
}

// AtStation returns the time that decides the station's mode and job order for an image that was taken at the given
// time. For a sample, that is when the file came into its folder, whatever its date is.
func (c Capture) AtStation(at CaptureTime) CaptureTime {
	if c.Sample {
		at.Earliest = at.Taken
	}
	return at
}

// BeforeOrders is the value of Capture.Order when the node knew of no job order for the frame.
const BeforeOrders Instant = 1

// Conflict says whether two cameras were competing when a frame arrived. Cameras compete if both send images of the
// same view at the same station.
type Conflict uint8

// The values of Conflict say how the two competing cameras differ.
const (
	NoConflict     Conflict = iota
	ConflictCamera          // the cameras differ in name or host
	// ConflictSession means that the cameras have the same name and host, but different session IDs.
	ConflictSession
)

// CaptureTime says when an image was taken and received, converted to the store's monotonic clock (see Instant).
type CaptureTime struct {
	// The image was taken at some time between Earliest and Latest.
	Earliest Instant `json:"Earliest"`
	Latest   Instant `json:"Latest"`
	// Taken is the best estimate of when the image was taken. It is used to group the frames of one run, but never to
	// order them.
	Taken    Instant `json:"Taken"`
	Received Instant `json:"Received"`
}

// SendTime is the time at which a client sent a message, according to the client's clocks.
type SendTime struct {
	// Monotonic is the client's monotonic clock. Its origin is arbitrary, but must not change during a connection.
	Monotonic time.Duration
	Wall      time.Time
}

// CameraConn is one connection of a camera to a node.
type CameraConn struct {
	ID    uint64   // ID numbers the node's connections consecutively, starting at 1.
	Key   FrameKey // Key identifies the camera and its session. Key.Seq is not set.
	Host  string
	Since time.Time // Since is when the connection was opened, by the node's monotonic clock.
	// Views lists, in sorted order, the views (such as "top") for which the camera has sent real, not simulated,
	// frames.
	Views  []string
	Closed bool
	CameraReport
}

// CameraReport is the status that a camera client reports. The zero value reports nothing.
type CameraReport struct {
	// Recipe names the recipe for the camera's frames. If it is empty, the recipe comes from the station's job order or
	// from each frame.
	Recipe string `json:"recipe,omitempty"`
	// View is the camera's view. It is empty if this varies between frames.
	View  string `json:"view,omitempty"`
	Fault string `json:"fault,omitempty"` // why the camera cannot take images now
	// Simulated is true if the camera sends test frames, which affect no part's verdict.
	Simulated bool `json:"simulated,omitempty"`
	// Live is true if the camera reports its state periodically and is expected to stay connected.
	Live bool `json:"live,omitempty"`

	Files bool `json:"files,omitempty"` // the images are read from files
	// Settable is true if the client can apply the camera settings in a recipe, such as the exposure.
	Settable bool `json:"settable,omitempty"`
	// SettingsView is the key under which a recipe lists this camera's settings. It equals View, except for a line-scan
	// camera.
	SettingsView string `json:"settings_view,omitempty"`
	// Settings lists the settings from a recipe that are currently applied to the camera.
	Settings CameraSettings `json:"settings,omitempty"`
	// AutoBrightness is true if the camera adjusts its exposure or gain by itself.
	AutoBrightness bool `json:"auto_brightness,omitempty"`
	// WatchesBelt is true if the camera has asked for boxes within the last seconds.
	WatchesBelt bool `json:"watches_belt,omitempty"`
}
