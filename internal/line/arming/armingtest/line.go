// Package armingtest provides a test station that takes inspection requests, as from a PLC. The station uses a real
// store and a fake camera, and the test chooses each frame's verdict.
package armingtest

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/store"
)

// Line is a test fixture with one station that takes inspection requests: station "s" on line "l". Requests time out
// after an hour by default.
type Line struct {
	*store.Store
	Stations *arming.Stations
	Station  *arming.Station
	// Cluster fakes the other nodes, and is nil for a standalone node. Setting it takes effect at the next Restart.
	Cluster  *Cluster
	DiskFull atomic.Bool // DiskFull makes every commit fail.
	// Unreadable simulates a database outage. It makes Check fail whenever the question's RunID is set.
	Unreadable atomic.Bool

	// Recipe is the recipe used for every part. It may be nil. Set it before the first request.
	Recipe  *inspection.Recipe
	Regions []inspection.RegionResult // Regions are the measurements that Deliver puts into each frame's result.

	t    testing.TB
	seq  uint64
	stop func()
	// current equals Stations, but can be read safely by goroutines that keep running during a Restart.
	current atomic.Pointer[arming.Stations]
}

// New returns a Line that is shut down when the test ends.
func New(t testing.TB) *Line {
	t.Helper()
	st, err := store.Open(t.Context(), store.Config{Dir: t.TempDir()}, slog.New(slog.DiscardHandler), nil)
	if err != nil {
		t.Fatal(err)
	}
	l := &Line{Store: st, t: t, stop: func() {}}
	l.Restart(time.Hour)
	t.Cleanup(func() {
		l.stop()
		_ = st.Close()
	})
	return l
}

// Restart simulates a crash by discarding all state that is not in the store.
func (l *Line) Restart(timeout time.Duration) {
	l.stop()
	cfg := arming.Config{
		Stations: []arming.Name{{Line: "l", Station: "s"}},
		Timeout:  timeout,
		Settle:   time.Millisecond,
		Recipes:  func(context.Context, string, int) *inspection.Recipe { return l.Recipe },
	}
	stations := arming.New(cfg, l.Cluster.Deps(), l, l, l.Check, slog.New(slog.DiscardHandler), nil)
	l.Stations = stations
	l.current.Store(stations)
	ctx, cancel := context.WithCancel(l.t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		stations.Run(ctx)
	}()
	l.Station = stations.Station("l", "s")
	l.stop = func() {
		cancel()
		<-done
	}
}

// Commit implements arming.Recorder.
func (l *Line) Commit(ctx context.Context, entries []inspection.Entry) error {
	if l.DiskFull.Load() {
		return inspection.ErrDiskFull
	}
	return l.Store.Commit(ctx, entries)
}

// Check decides whether a part may pass, using the fixture's store and pending requests.
func (l *Line) Check(ctx context.Context, q interlock.Question) (interlock.Decision, error) {
	if l.Unreadable.Load() && q.RunID != "" {
		return interlock.Decision{}, inspection.ErrNotReady
	}
	sources := interlocktest.Over(l.Store)
	sources.Requests = l.current.Load().PendingRequests
	return sources.Check(ctx, q)
}

// Capture returns a new fake frame whose capture time is now.
func (l *Line) Capture() inspection.Job {
	l.seq++
	return inspection.Job{Frame: inspection.Frame{
		Key: inspection.FrameKey{
			Line:    "l",
			Station: "s",
			Camera:  "c",
			Session: "1",
			Seq:     l.seq,
		},
		Attempt: 1,
		Recipe:  "r",
		Capture: inspection.Capture{Received: time.Now()},
	}}
}

// Deliver matches a frame to the current request and stores it with verdict v, as a node would. If v is FAIL, the
// result gets one defect.
func (l *Line) Deliver(job inspection.Job, v inspection.Verdict) error {
	ctx := l.t.Context()
	d := l.Station.Assign(ctx, &job)
	defer d.Done()
	if err := d.Prepare(ctx); err != nil {
		return err
	}
	if _, err := l.Lookup(ctx, job.Frame.Key); err == nil {
		return nil
	}
	j := inspection.Judgement{
		Verdict: v,
		Source:  inspection.SourceModel,
		Model:   inspection.ModelRef{Digest: "d"},
		Regions: l.Regions,
	}
	if job.ArmDoubt != "" {
		j = inspection.RuleJudgement(job, inspection.ReasonArming, job.ArmDoubt, "", time.Now())
	} else if v == inspection.Fail {
		j.Defects = []inspection.Defect{{ID: 1, Class: "short", Called: true, Verdict: v}}
	}
	return l.Commit(ctx, []inspection.Entry{
		{
			Key:       job.Frame.Key,
			Frame:     &job.Frame,
			Judgement: &j,
			Part:      job.Recipe.PartSpec(),
			Image: inspection.ImageInfo{
				XXH128: fmt.Sprintf("%032x", job.Frame.Key.Seq),
				State:  inspection.ImageEvicted,
			},
		},
	})
}

// Trigger captures and delivers a frame, and returns its result id.
func (l *Line) Trigger(v inspection.Verdict) inspection.ResultID {
	l.t.Helper()
	job := l.Capture()
	if err := l.Deliver(job, v); err != nil {
		l.t.Fatal(err)
	}
	return job.Frame.Key.ID()
}

// Decide records a disposition about the part shown in the result with the given ID.
func (l *Line) Decide(id inspection.ResultID, kind inspection.DispositionKind) {
	l.t.Helper()
	_, err := l.DisposePart(l.t.Context(), id, inspection.Disposition{
		ID:       rand.Text(),
		Kind:     kind,
		Operator: "Li",
		Comment:  "I have looked at the part", // The line keeps no images.
	})
	if err != nil {
		l.t.Fatal(err)
	}
}
