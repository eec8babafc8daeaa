package camera

import (
	"errors"
	"fmt"
	"time"

	"github.com/oklog/ulid/v2"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
)

// StreamConfig holds a camera's identity, the addresses of its nodes, and its buffer limits and timeouts.
type StreamConfig struct {
	// Addrs are host:port of nodes, in the order to try. The first is the home node, to which the stream fails back.
	// The peers that a node names are tried after these. At an armed station the stream follows the holder instead.
	Addrs []string
	// Line, Station and Camera identify the camera. All three are required.
	Line, Station, Camera string
	// Session is a ULID that names this start of the camera. Empty: a new one.
	Session string
	// Recipe applies to frames that name none. Empty: the one that the MES gave the station, see JobService.
	Recipe string
	// Client is the program's name and version, for the node's log.
	Client string

	// Fault, if set, returns why the camera cannot take images now, or "". The node's ready flag for the station
	// follows it. It is called four times a second, from any goroutine, and must not block.
	Fault func() string
	// View is set if all frames show this view. It labels no frame: it lets the node notice a view that has no camera.
	View string
	// Simulated is set if all frames are simulated. The camera then affects no ready flag and no job order.
	Simulated bool

	// MaxFrames and MaxBytes bound the frames, and their image bytes, that are kept until a node has recorded them.
	MaxFrames int
	MaxBytes  int64
	// Policy says what happens to a frame that exceeds these limits.
	Policy Policy

	// Fallback and Budget apply until a node has sent the recipe's values, and to unknown recipes. Fallback is FAIL,
	// REVIEW or UNDETERMINED (the zero value). A Budget of 0 means no deadline.
	Fallback inspection.Verdict
	Budget   time.Duration
	// Margin is subtracted from a frame's budget to cover the network round trip. It is capped at a quarter of the
	// remaining budget. 0: none.
	Margin time.Duration

	// ConnectTimeout bounds one attempt, from dialing to Welcome.
	ConnectTimeout time.Duration
	// BackoffMin and BackoffMax bound the exponential backoff, with jitter, between two rounds over all addresses.
	BackoffMin, BackoffMax time.Duration
	// ReadyWait is how long the stream skips nodes that have not loaded Recipe's model yet, and would answer with the
	// fallback. After that it accepts any node. 0: it skips none. It leaves such a node as soon as another is ready.
	ReadyWait time.Duration
	// Stall is how long after its deadline a frame may be without an answer before the connection counts as dead.
	Stall time.Duration
	// HomeRetry is the interval between attempts to fail back to the home node. 0: never.
	HomeRetry time.Duration
	// ResendMin and ResendMax bound the wait before a frame that was answered with recorded=false is sent again.
	ResendMin, ResendMax time.Duration

	// CloseWait is how long a Run that ends early waits for the sent frames to be recorded. 0: it does not wait.
	CloseWait time.Duration

	// OnVerdict, if set, is called by Run as soon as an acquisition has its verdict, which during an outage is long
	// before it is settled. Calls are concurrent and must not block. The acquisition has no image bytes.
	OnVerdict func(Acquisition, Outcome)

	// DialOptions are gRPC's. Without transport credentials among them: plaintext.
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

// Validate names every field that cannot work, with the remedy. Errors are inspection.ErrInvalid.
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
		require(err == nil, "Session %q is no ULID: leave it empty", c.Session)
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
