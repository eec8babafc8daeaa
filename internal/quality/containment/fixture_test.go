package containment

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// plant is a Service under test, with a real store. Instead of really judging stored images again (a replay), it uses
// outcomes that the test supplies for each frame.
type plant struct {
	*Service
	t testing.TB
	// peer is the Service of a second node. With SQLite, it represents the same node after a restart.
	peer    *Service
	start   time.Time
	seq     uint64
	replays int
	broken  bool // broken makes each attempt by FollowUp to judge stored images again end in failure.
	images  []replay.ReplayImage
	recipes []inspection.ConfigRevision // the revisions of the recipe "board"
}

func newPlant(t testing.TB, own, peer *store.Store) *plant {
	log := slog.New(slog.DiscardHandler)
	p := &plant{t: t, start: time.Now().Add(-time.Hour)}
	p.Service = New(own, p, p, log)
	p.peer = New(peer, p, p, log)
	return p
}

// FollowUp implements Replays. It stores the outcomes that the test has prepared, instead of judging the images again.
func (p *plant) FollowUp(ctx context.Context, id string, r replay.Replay, _ []inspection.Result) error {
	r.ID = id
	if p.broken {
		r.State = replay.Failed
	}
	return errors.Join(
		p.store.CreateReplay(ctx, r, "a", time.Minute),
		p.store.AddReplayImages(ctx, id, 0, p.images, ""),
		p.store.EndReplay(ctx, r),
	)
}

// wantRefused checks that the peer node refuses each serial number because of a containment, whether or not the part is
// on hold yet.
func (p *plant) wantRefused(station string, serials ...string) {
	p.t.Helper()
	for _, serial := range serials {
		answer, err := interlocktest.Ask(p.t.Context(), p.peer.store, "L1", station, serial)
		p.must(err)
		if answer.Allowed() || !strings.Contains(answer.Why(), "containment") {
			p.t.Errorf("%s: got %+v, want the refusal of a containment", serial, answer)
		}
	}
}

func TestOnSQLite(t *testing.T) {
	for name, test := range suite {
		t.Run(name, func(t *testing.T) {
			s := storetest.Open(t, t.TempDir())
			test(t, newPlant(t, s, s))
		})
	}
}

func TestIntegrationOnPostgreSQL(t *testing.T) {
	for name, test := range suite {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := pgtest.Database(t)
			test(t, newPlant(t, storetest.OpenShared(t, db, "a"), storetest.OpenShared(t, db, "b")))
		})
	}
}

func TestIntegrationDryRunTakesNoWriteLock(t *testing.T) {
	db := pgtest.Database(t)
	s := storetest.OpenShared(t, db, "a")
	p := newPlant(t, s, s)
	p.measure("A", defects(), defects(0))
	c, err := p.Plan(t.Context(), []string{p.replay(replay.Done, inspection.Query{From: p.start})}, nil,
		"eva")
	p.must(err)
	other := postgres.Open(db, 1, time.Minute)
	defer other.Close()
	conn, err := other.Conn(t.Context())
	p.must(err)
	defer conn.Close()
	for _, statement := range []string{"BEGIN", "UPDATE revision_counter SET one = 1"} {
		_, err = conn.ExecContext(t.Context(), statement)
		p.must(err)
	}
	if c = p.settle(c.ID); c.State != Planned || c.Affected.Parts != 1 {
		t.Errorf("got %+v, want a complete dry run", c)
	}
	_, err = conn.ExecContext(t.Context(), "ROLLBACK")
	p.must(err)
}

func TestHoldReachesThePresentOfTheDatabasesClock(t *testing.T) {
	cfg := store.Config{Dir: t.TempDir(), Now: func() time.Time { return time.Now().Add(10 * time.Minute) }}
	s, err := store.Open(t.Context(), cfg, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	p := newPlant(t, s, s)
	defer func() { p.must(s.Close()) }()
	p.measure("NEWEST", defects(), nil)
	c, err := p.PlanHold(t.Context(), inspection.ContainmentScope{From: p.start}, "eva")
	p.must(err)
	p.settle(c.ID)
	p.wantListed(c.ID, Unjudged, "NEWEST")
}

func (p *plant) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// defects returns a FAIL judgement with one defect at each of the given x coordinates. Without arguments, it returns a
// PASS.
func defects(xs ...float64) *inspection.Judgement {
	j := storetest.Judgement(inspection.Pass)
	for i, x := range xs {
		j.Verdict = inspection.Fail
		j.Reason = inspection.ReasonDefect
		j.Defects = append(j.Defects, inspection.Defect{
			ID:      i + 1,
			Class:   "crack",
			Box:     inspection.Box{X1: x, X2: x + 10, Y2: 10},
			Called:  true,
			Verdict: inspection.Fail,
		})
	}
	return &j
}

// measure records a one-frame run of a part, with the judgement `live`. A later replay of the frame will give the
// judgement `replayed`. Pass nil for `replayed` to simulate an image that was not kept.
func (p *plant) measure(
	serial string,
	live, replayed *inspection.Judgement,
	edits ...func(*inspection.Entry),
) inspection.ResultID {
	p.t.Helper()
	p.seq++
	e := storetest.TakenNow(storetest.RunEntry(p.seq, serial, fmt.Sprint("run-", p.seq), inspection.Pass), p.store)
	e.Judgement = live
	e.Received = p.store.WallClock()
	for _, edit := range edits {
		edit(&e)
	}
	p.must(p.store.Commit(p.t.Context(), []inspection.Entry{e}))
	im := replay.ReplayImage{Result: e.Key.ID(), State: replay.ImageChanged, Draft: replayed}
	if replayed == nil {
		im.State = replay.ImageMissing
	}
	p.images = append(p.images, im)
	return e.Key.ID()
}

// replay pretends to judge all stored frames again. It stores a finished replay with the given state, and returns the
// replay's ID.
func (p *plant) replay(state replay.State, q inspection.Query) string {
	p.t.Helper()
	ctx := p.t.Context()
	p.replays++
	r := replay.Replay{ID: fmt.Sprint("r-", p.replays), State: state, Started: p.store.WallClock()}
	r.Draft.Recipe = inspection.RecipeRef{Name: "board", Digest: "corrected"}
	q.To = r.Started
	r.Filter = &q
	p.must(p.store.CreateReplay(ctx, r, "a", time.Minute))
	p.must(p.store.AddReplayImages(ctx, r.ID, 0, p.images, ""))
	p.must(p.store.EndReplay(ctx, r))
	return r.ID
}

// dryRun searches all stored frames for parts that should be put on hold. It returns the resulting plan without
// applying it.
func (p *plant) dryRun() Containment {
	p.t.Helper()
	c, err := p.Plan(p.t.Context(), []string{p.replay(replay.Done, inspection.Query{From: p.start})}, nil,
		"eva")
	p.must(err)
	return p.settle(c.ID)
}

// settle runs the service's background work until none is left, and then returns the containment with the given ID.
func (p *plant) settle(id string) Containment {
	p.t.Helper()
	for more := true; more; {
		var err error
		_, more, err = p.round(p.t.Context())
		p.must(err)
	}
	c, err := p.Get(p.t.Context(), id)
	p.must(err)
	return c
}

func (p *plant) apply(id string, unjudged bool) Containment {
	p.t.Helper()
	_, err := p.Apply(p.t.Context(), id, unjudged, "eva", "cracks escaped")
	p.must(err)
	return p.settle(id)
}

func (p *plant) undo(id string) Containment {
	p.t.Helper()
	_, err := p.Undo(p.t.Context(), id, "eva", "wrong lot")
	p.must(err)
	return p.settle(id)
}

func (p *plant) result(id inspection.ResultID) inspection.Result {
	p.t.Helper()
	r, err := p.store.Get(p.t.Context(), id)
	p.must(err)
	return r
}

// decide records a disposition on the current state of a result.
func (p *plant) decide(id inspection.ResultID, d inspection.Disposition) {
	p.t.Helper()
	r := p.result(id)
	d.ID = fmt.Sprint("d-", len(r.Dispositions))
	d.Operator = "li"
	d.Revision = r.Revision
	_, err := p.store.Dispose(p.t.Context(), id, d)
	p.must(err)
}

// wantVerdicts checks that each serial has the given verdict, and that the interlock refuses it unless the verdict is
// PASS.
func (p *plant) wantVerdicts(want inspection.Verdict, serials ...string) {
	p.t.Helper()
	for _, serial := range serials {
		answer, err := interlocktest.Ask(p.t.Context(), withoutNodeDoubts{p.store}, "L1", "S1", serial)
		p.must(err)
		run := answer.Run()
		if run.Verdict != want || answer.Allowed() != (want == inspection.Pass) {
			p.t.Errorf("%s: got %s, %+v; want %s", serial, run.Verdict, answer, want)
		}
	}
}

// wantQueue checks the serials of the review queue, the oldest first.
func (p *plant) wantQueue(want ...string) {
	p.t.Helper()
	page, err := p.store.List(p.t.Context(), inspection.Query{Open: true, Ascending: true})
	p.must(err)
	var got []string
	for _, r := range page.Results {
		got = append(got, r.Frame.Serial)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		p.t.Errorf("the review queue (-want +got):\n%s", diff)
	}
}

// wantListed checks which parts of the given kind are listed in a containment. Give the expected serials from oldest to
// newest.
func (p *plant) wantListed(id string, kind Kind, want ...string) {
	p.t.Helper()
	items, err := p.store.ContainmentItems(p.t.Context(), id, kind, 0, 1000)
	p.must(err)
	var got []string
	for _, it := range items {
		got = append([]string{it.Serial}, got...)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		p.t.Errorf("the %s frames (-want +got):\n%s", kind, diff)
	}
}

// events reads the change feed of parts, starting at the cursor `after`. It returns the latest verdict of each serial,
// and the next cursor.
func (p *plant) events(after uint64) (map[string]inspection.Verdict, uint64) {
	p.t.Helper()
	runs, next, err := p.store.Events(p.t.Context(), after, 0, trace.RunQuery{})
	p.must(err)
	last := map[string]inspection.Verdict{}
	for _, run := range runs {
		last[run.Serial] = run.Verdict
	}
	return last, next
}

// withoutNodeDoubts wraps a store so that the interlock ignores whether other cluster nodes are reachable and up to
// date. These tests do not run those nodes, so the interlock would otherwise refuse good parts.
type withoutNodeDoubts struct{ interlocktest.Record }

func (r withoutNodeDoubts) InterlockFacts(ctx context.Context, q interlock.Question) (interlock.Facts, error) {
	facts, err := r.Record.InterlockFacts(ctx, q)
	facts.CutOffNode = interlock.Clear()
	facts.Outdated = interlock.Clear()
	return facts, err
}
