package api

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/server/cached"
	"github.com/assay-vision/assay/internal/server/transport"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Status reports the node's health.
type Status interface {
	Status(ctx context.Context) NodeStatus
}

// Readiness provides the node's status to probes, GetStatus and event streams. It adds the server's own state, such as
// a shutdown in progress, and hides details that the caller may not see.
type Readiness struct {
	// Fresh reports whether this is a new installation, in which no recipe was ever created. The field may be nil.
	Fresh func() bool

	node     Status
	stations func() []readiness.StationStatus
	waiting  *WaitingBoards
	drain    *transport.Drain

	// nodeStatus caches the node's status. Computing the status is costly, because it reads the database and all
	// metrics.
	nodeStatus *cached.Value[NodeStatus]
	flags      flagsCache
}

// NewReadiness returns a Readiness. The argument maxAge is how long health probes may be answered from a cached status.
// The function `stations` must not block.
func NewReadiness(
	node Status,
	stations func() []readiness.StationStatus,
	waiting *WaitingBoards,
	drain *transport.Drain,
	maxAge time.Duration,
) *Readiness {
	return &Readiness{
		node:       node,
		stations:   stations,
		waiting:    waiting,
		drain:      drain,
		nodeStatus: cached.New[NodeStatus](maxAge),
	}
}

// Status returns the node's current status. During shutdown, the node is reported as not ready.
func (r *Readiness) Status(ctx context.Context) NodeStatus {
	return r.adjustForCaller(ctx, r.node.Status(ctx))
}

// adjustForCaller marks the status as not ready during shutdown, and hides warnings that the caller may not see.
func (r *Readiness) adjustForCaller(ctx context.Context, st NodeStatus) NodeStatus {
	if r.drain.Draining() {
		st.Ready = false
		st.Reasons = append(slices.Clone(st.Reasons), inspection.Problemf("NODE_STOPPING", "the node is shutting down"))
	}
	st.Warnings = visibleWarnings(ctx, st.Warnings)
	return st
}

// visibleWarnings returns the warnings that the caller may read. A caller who is restricted to certain production lines
// gets the warnings of those lines' stations. The other warnings are only counted, because they may mention stations
// and serial numbers of any line.
func visibleWarnings(ctx context.Context, all []inspection.Problem) []inspection.Problem {
	lines := access.Caller(ctx).Lines
	if len(lines) == 0 {
		return all
	}
	visible := slices.DeleteFunc(slices.Clone(all), func(warning inspection.Problem) bool {
		// With a further slash, it is not known where the line's name ends.
		name := strings.Split(warning.Params["station"], "/")
		return len(name) != 2 || !slices.Contains(lines, name[0])
	})
	if hidden := len(all) - len(visible); hidden > 0 {
		visible = append(visible, inspection.Problemf("WARNINGS_HIDDEN",
			"warnings of this node: %d; a credential without --line can read them", hidden).With("count", hidden))
	}
	return visible
}

// cachedStatus is like Status, but may return a cached result (see NewReadiness for the maximum age). It is for
// frequent callers, such as health probes and event streams.
func (r *Readiness) cachedStatus(ctx context.Context) NodeStatus {
	st, _ := r.nodeStatus.Get(ctx, func(ctx context.Context) (NodeStatus, error) {
		return r.node.Status(ctx), nil
	}) // Ignore the error. If ctx was cancelled, st is the zero value, which means not ready.
	return r.adjustForCaller(ctx, st)
}

func (r *Readiness) isReady(ctx context.Context) bool {
	return r.cachedStatus(ctx).Ready
}

type readyzBody struct {
	Ready    bool     `json:"ready"`
	Reasons  []string `json:"reasons"`
	Warnings []string `json:"warnings"`
	// Fresh is true if the node is not ready only because no recipe has been created yet.
	Fresh bool `json:"fresh,omitempty"`

	Waiting []*assayv1.WaitingBoard `json:"waiting,omitempty"`
	// Stations lists the stations that are not ready. They do not affect Ready, because a load balancer must not drop a
	// whole node when one camera fails.
	Stations []stoppedStation `json:"stoppedStations,omitempty"`
}

func (r *Readiness) readyzReport(ctx context.Context) readyzBody {
	if access.Caller(ctx).Role.Grants(access.Observe) {
		return r.newReadyzBody(ctx, r.Status(ctx))
	}
	st := r.cachedStatus(ctx)
	body := r.newReadyzBody(ctx, NodeStatus{Ready: st.Ready})
	// Tell even anonymous callers whether this is a fresh installation. The web console needs to know, or it would show
	// an error banner at the first login.
	body.Fresh = r.isFresh(st)
	return body
}

func (r *Readiness) isFresh(st NodeStatus) bool {
	return len(st.Reasons) == 1 && r.Fresh != nil && r.Fresh()
}

func (r *Readiness) newReadyzBody(ctx context.Context, st NodeStatus) readyzBody {
	return readyzBody{
		Ready:    st.Ready,
		Reasons:  orEmpty(inspection.ProblemTexts(st.Reasons)),
		Warnings: orEmpty(inspection.ProblemTexts(st.Warnings)),
		Fresh:    r.isFresh(st),
		Waiting:  r.waiting.list(access.Caller(ctx)),
		Stations: r.stoppedStations(ctx),
	}
}
