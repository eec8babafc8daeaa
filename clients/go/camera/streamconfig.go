package camera

import (
	"errors"
	"fmt"
	"time"

	"github.com/oklog/ulid/v2"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
)

// StreamConfig contains a camera's identity, the addresses of its nodes, and its buffer limits and timeouts.
type StreamConfig struct {
	// Addrs lists the nodes' host:port addresses in order of preference. Further addresses that a node advertises are
	// tried last. After a failover, the stream returns to Addrs[0] when it can. The exception is a station that is
	// leased to one node at a time, whose stream stays with the lease holder.
	Addrs []string
	// Line, Station and Camera identify the camera. All three are required.
	Line, Station, Camera string
	// Session is a ULID that identifies this run of the camera client. If it is empty, a new ULID is generated.
	Session string
	// Recipe is the default recipe for frames. If Recipe is empty, the node uses the recipe currently assigned to the
	// station (see JobService).
	Recipe string
	// Client is the program's name and version, for the node's log.
	Client string

	// Fault, if set, returns why the camera cannot currently take images, or "" if it can. The node reports the station
	// as not ready while there is a fault. Fault is called four times a second, from any goroutine, and must not block.
	Fault func() string
	// View is the side of the part that this camera sees, such as "top". Leave it empty if the side varies. It only
	// lets the node check that every side has a camera, and is not a default for Frame.View.
	View string
	// Simulated is true if all frames are simulated. A simulated camera has no effect on whether the station is ready,
	// or on the recipe and lot assigned to the station.
	Simulated bool
	// Files is set if the images are read from files. The node then does not check their camera settings.
	Files bool
	// FreeRunning is set if the camera has no trigger. The node then warns if its frames would soon fill the disk.
	FreeRunning bool
	// Settings is for clients that configure their camera from Stream.CameraSettings. It returns the settings now in
	// effect, or inspection.SettingsUnknown during a change. It is called four times a second and must not block. Such
	// clients must also set Frame.CameraSettings in each frame.
	Settings func() inspection.CameraSettings
	// AutoBrightness reports whether the camera adjusts its exposure or gain by itself. It may be nil, must not block,
	// and is used only together with Fault or Settings.
	AutoBrightness func() bool
	// SettingsView names the view, such as "top", whose camera settings the client wants from the recipe. It defaults
	// to View.
	SettingsView string

	// MaxFrames and MaxBytes limit the send buffer, which keeps each frame until a node has recorded it.
	MaxFrames int
	MaxBytes  int64
	// Policy determines what happens to a new frame when the send buffer is full.
	Policy Policy

	// Budget is the time allowed for a verdict, where 0 means no deadline. Fallback is the verdict to use when that
	// time runs out: FAIL, REVIEW or UNDETERMINED (the zero value). Both are only defaults, which apply until a node
	// has sent the recipe's own values.
	Fallback inspection.Verdict
	Budget   time.Duration
	// Margin is the time reserved for the network round trip. It is subtracted from the time that the node is given for
	// a frame, but never takes more than a quarter of that time. Margin may be 0.
	Margin time.Duration

	// ConnectTimeout limits one connection attempt, from dialling until the node's Welcome message arrives.
	ConnectTimeout time.Duration
	// BackoffMin and BackoffMax limit the pause before reconnecting after every address has failed. The pause grows
	// exponentially, with jitter.
	BackoffMin, BackoffMax time.Duration
	// ReadyWait is how long the stream looks for a node that has loaded the recipe's model, and may be 0. Other nodes
	// can give only the fallback verdict. After ReadyWait, the stream settles for any node until a ready one is
	// available.
	ReadyWait time.Duration
	// Stall is how long a frame may remain unanswered after its deadline before the connection is considered dead.
	Stall time.Duration
	// HomeRetry is how often the stream tries to return to the first node in Addrs after a failover. Zero disables
	// these attempts.
	HomeRetry time.Duration
	// ResendMin and ResendMax limit the pause before a frame is resent. They apply when a node has answered the frame
	// but could not record it.
	ResendMin, ResendMax time.Duration

	// CloseWait is how long Run, if it stops early, waits for a node to record the frames that were already sent. Zero
	// means no wait.
	CloseWait time.Duration

	// OnVerdict, if set, is called by Run as soon as an acquisition has a verdict. During an outage, this is long
	// before the frame is recorded. Calls are concurrent and must not block. The acquisition has no image bytes.
	OnVerdict func(Acquisition, Outcome)

	// DialOptions are passed to gRPC. The connection is unencrypted unless they include transport credentials.
	DialOptions []grpc.DialOption
}

// DefaultStream returns the recommended configuration, without addresses and names.
func DefaultStream() StreamConfig {
	return StreamConfig{
		Client:         "assay-go",
		MaxFrames:      256,
		MaxBytes:       512 << 20,
		Budget:         2 * time.Second,
		Margin:         5 * time.Millisecond,
		ConnectTimeout: 3 * time.Second,
		BackoffMin:     100 * time.Millisecond,
		BackoffMax:     5 * time.Second,
		ReadyWait:      10 * time.Second,
		Stall:          15 * time.Second,
		HomeRetry:      15 * time.Second,
		ResendMin:      200 * time.Millisecond,
		ResendMax:      10 * time.Second,
		CloseWait:      10 * time.Second,
	}
}

// Validate reports every invalid field and how to fix it. Its errors wrap inspection.ErrInvalid.
func (c StreamConfig) Validate() error {
	var errs []error
	require := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("%w: "+format, append([]any{inspection.ErrInvalid}, args...)...))
		}
	}
	require(len(c.Addrs) > 0, "Addrs is empty: give host:port of a node")
	for i, a := range c.Addrs {
		require(a != "", "Addrs[%d] is empty: give host:port of a node", i)
	}
	for _, n := range [...]struct{ name, value string }{{"Line", c.Line}, {"Station", c.Station}, {"Camera", c.Camera}} {
		require(n.value != "", "%s is empty: name it, it is part of every frame's key", n.name)
		errs = append(errs, inspection.ValidName(n.name, n.value))
	}
	errs = append(errs, inspection.ValidName("Recipe", c.Recipe), inspection.ValidName("Client", c.Client))
	errs = append(errs, inspection.ValidName("View", c.View))
	if c.Session != "" {
		_, err := ulid.ParseStrict(c.Session)
		require(err == nil, "Session %q is not a ULID: leave it empty", c.Session)
	}
	require(c.MaxFrames > 0, "the stream may keep %d frames: give at least 1", c.MaxFrames)
	require(c.MaxBytes > 0, "the stream may keep %d bytes: give at least the bytes of one image", c.MaxBytes)
	require(int(c.Policy) < len(policyNames), "Policy is %s: use Block, DropOldest or DropNewest", c.Policy)
	require(c.Fallback.FallbackVerdict(), "Fallback is %s: use FAIL, REVIEW or UNDETERMINED, nobody judged such a part",
		c.Fallback)
	require(c.ConnectTimeout > 0, "ConnectTimeout is %v: give a time above 0", c.ConnectTimeout)
	require(c.Stall > 0, "Stall is %v: give a time above 0", c.Stall)
	require(c.BackoffMin > 0 && c.BackoffMax >= c.BackoffMin,
		"BackoffMin %v and BackoffMax %v: give times above 0 in this order", c.BackoffMin, c.BackoffMax)
	require(c.ResendMin > 0 && c.ResendMax >= c.ResendMin,
		"ResendMin %v and ResendMax %v: give times above 0 in this order", c.ResendMin, c.ResendMax)
	require(c.Budget >= 0 && c.Margin >= 0 && c.HomeRetry >= 0 && c.ReadyWait >= 0 && c.CloseWait >= 0,
		"Budget %v, Margin %v, HomeRetry %v, ReadyWait %v and CloseWait %v: none may be negative",
		c.Budget, c.Margin, c.HomeRetry, c.ReadyWait, c.CloseWait)
	return errors.Join(errs...)
}
