package store_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/report/alarm/monitor"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

const (
	plainBoard = `
model: pcb-pair
budget: 1s
classes: {"*": {review_at: 0.3, reject_at: 0.6}}
image: {size: [640, 480]}
regions: [{name: left, kind: include, box: [0, 0, 100, 100]}, {name: right, kind: include, box: [300, 0, 400, 100]}]
`
	boardChallengeParts = "parts: {OK: {verdict: PASS}, BAD: {verdict: FAIL, region: left}}"
)

// challengedStation simulates a station that needs regular challenges. It records frames in s, and sends interlock
// queries to interlock, which may be the same store.
type challengedStation struct {
	t            *testing.T
	s, interlock *store.Store
	recipe       inspection.RecipeRef
	seq          uint64
}

func newChallengedStation(t *testing.T, keys string) *challengedStation {
	s := storetest.Open(t, t.TempDir())
	c := &challengedStation{t: t, s: s, interlock: s}
	c.release(keys)
	return c
}

// release activates a new revision of the recipe. The argument keys contains YAML settings for the recipe's "challenge"
// section. If keys is empty, the section is omitted.
func (c *challengedStation) release(keys string) {
	c.t.Helper()
	name := cmp.Or(c.recipe.Name, "board")
	text := fmt.Sprintf("name: %s%s# after %d\n", name, plainBoard, c.recipe.Revision)
	if keys != "" {
		text += "challenge: {" + keys + ", " + boardChallengeParts + "}\n"
	}
	r, err := recipe.Parse(name, []byte(text), nil)
	noError(c.t, err)
	change := recipe.Change(r, []byte(text))
	change.Base = c.recipe.Revision
	change.Author = "ana"
	change.Reason = "test"
	added, err := c.s.AddRevisions(c.t.Context(), change)
	noError(c.t, err)
	c.recipe = inspection.RecipeRef{Name: r.Name, Revision: added[0].Number, Digest: r.Digest}
}

// inspect stores a new frame with the given serial and verdict. If the frame has a defect, the defect lies in the
// region "left".
func (c *challengedStation) inspect(
	serial string,
	v inspection.Verdict,
	changes ...func(*inspection.Entry),
) inspection.Result {
	c.t.Helper()
	c.seq++
	e := storetest.TakenNow(storetest.Entry(c.seq, v), c.s, c.interlock)
	e.Received = time.Time{}
	e.Frame.Serial = serial
	e.Frame.RunID = ""
	e.Image.XXH128 = storetest.XXH128(fmt.Append(nil, c.seq))
	e.Judgement.Recipe = c.recipe
	for _, change := range changes {
		change(&e)
	}
	noError(c.t, c.s.Commit(c.t.Context(), []inspection.Entry{e}))
	r, err := c.s.Get(c.t.Context(), e.Key.ID())
	noError(c.t, err)
	return r
}

func (c *challengedStation) passChallenge() {
	c.t.Helper()
	c.inspect("OK", inspection.Pass)
	c.inspect("BAD", inspection.Fail)
	c.want(trace.PhaseGood, false)
}

func (c *challengedStation) want(phase trace.ChallengePhase, stopped bool) trace.ChallengeStatus {
	c.t.Helper()
	all, err := c.interlock.Challenges(c.t.Context(), trace.ChallengeQuery{})
	noError(c.t, err)
	if len(all) != 1 || all[0].Phase != phase || all[0].Stopped != stopped {
		c.t.Fatalf("got %+v, want %s with stopped = %v", all, phase, stopped)
	}
	return all[0]
}

func (c *challengedStation) wantRefusal(serial string, want interlock.Refusal) {
	c.t.Helper()
	key := storetest.Key(1)
	got, err := askEverywhere(c.interlock, key.Station, serial)
	noError(c.t, err)
	if got.Refusal() != want {
		c.t.Errorf("%s: got %+v, want refusal %q", serial, got, want)
	}
}

func (c *challengedStation) wantAlarms(want ...alarm.Kind) {
	c.t.Helper()
	_, active, err := monitor.SQLStore{Store: c.interlock}.AlarmState(c.t.Context(), "lines", "")
	noError(c.t, err)
	var got []alarm.Kind
	for _, a := range active {
		got = append(got, a.Kind)
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("got alarms %v, want %v", got, want)
	}
}

func (c *challengedStation) changeOver(lot string) {
	c.t.Helper()
	key := storetest.Key(1)
	_, err := c.s.AddJobOrder(c.t.Context(), inspection.JobOrder{Line: key.Line, Station: key.Station, Lot: lot})
	noError(c.t, err)
}

func TestFailedChallengeStopsTheStation(t *testing.T) {
	failedChallengeStopsTheStation(newChallengedStation(t, "every: 8h"))
}

// After a station fails a challenge on node a, the interlock on node b must also treat the station as stopped. Node b's
// cache is never refreshed in this test, so b has to read the station's state from the database.
func TestIntegrationFailedChallengeStopsTheStationOnAllNodes(t *testing.T) {
	t.Parallel()
	_, db := pgtest.Server(t)
	c := &challengedStation{t: t, s: storetest.OpenShared(t, db, "a"), interlock: storetest.OpenShared(t, db, "b")}
	c.release("every: 8h")
	failedChallengeStopsTheStation(c)
}

func failedChallengeStopsTheStation(c *challengedStation) {
	t := c.t
	c.passChallenge()
	before := c.inspect("before", inspection.Pass)
	c.wantRefusal("before", "")
	c.wantRefusal("OK", interlock.RefusalChallengePart)

	c.inspect("BAD", inspection.Pass)
	suspect := c.want(trace.PhaseFailed, true).Suspects[0]
	if before.Received.Before(suspect.From) || !before.Received.Before(suspect.To) {
		t.Errorf("the suspect range %+v lacks the part from %v", suspect, before.Received)
	}
	c.wantAlarms(alarm.ChallengeFailed)
	c.wantRefusal("before", interlock.RefusalStopped)
	during := c.inspect("during", inspection.Pass)
	if during.Effective.Reason != inspection.ReasonStationStopped {
		t.Errorf("a part of the stopped station is %+v", during.Effective)
	}
	good := inspection.Disposition{ID: "1", Kind: inspection.JudgedGood, Operator: "li"}
	if _, err := c.s.Dispose(t.Context(), during.ID, good); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("an operator passes it: got %v, want ErrRefused", err)
	}
	other := c.inspect("other", inspection.Pass, func(e *inspection.Entry) { e.Frame.Recipe = "plain" })
	noError(t, c.interlock.RefreshChallenges(t.Context()))
	if c.interlock.Stopped(&other.Frame) == "" {
		t.Error("a camera would be told PASS for another recipe")
	}

	// The station resumes only after it has judged both challenge parts correctly, so the bad part alone is not enough.
	c.inspect("BAD", inspection.Review)
	c.want(trace.PhaseFailed, true)
	c.inspect("OK", inspection.Pass)
	c.want(trace.PhaseGood, false)
	c.wantAlarms()
	c.inspect("after", inspection.Pass)
	c.wantRefusal("before", interlock.RefusalSuspect)
	c.free(suspect)
	c.wantRefusal("before", "")
	c.wantRefusal("during", interlock.RefusalStopped)
	c.wantRefusal("other", interlock.RefusalStopped)
	c.wantRefusal("after", "")
}

func TestWhatAChallengePartsRunProves(t *testing.T) {
	const right, wrong, unproven = inspection.ChallengeRight, inspection.ChallengeWrong, inspection.ChallengeUnproven
	c := newChallengedStation(t, "every: 8h")
	first := c.inspect("BAD", inspection.Pass)
	for _, tc := range []struct {
		name, serial string
		verdict      inspection.Verdict
		change       func(e *inspection.Entry)
		want         inspection.ChallengeEventKind
	}{
		{"called", "BAD", inspection.Fail, func(*inspection.Entry) {}, right},
		{"missed right after a call", "BAD", inspection.Pass, func(*inspection.Entry) {}, wrong},
		{"called elsewhere", "BAD", inspection.Fail, func(e *inspection.Entry) {
			e.Judgement.Defects[0].Box = inspection.Box{X1: 310, Y1: 10, X2: 320, Y2: 20}
		}, wrong},
		{"false call", "OK", inspection.Review, func(*inspection.Entry) {}, wrong},
		{"passed right after a false call", "OK", inspection.Pass, func(*inspection.Entry) {}, right},
		{"undetermined", "BAD", inspection.Undetermined, func(*inspection.Entry) {}, unproven},
		{"fallback", "BAD", inspection.Fail, func(e *inspection.Entry) {
			e.Judgement.Source = inspection.SourceFallback
		}, unproven},
		{"frozen", "BAD", inspection.Pass, func(e *inspection.Entry) { e.Judgement.Facts.Repeated = true }, unproven},
		{"sent again", "BAD", inspection.Fail, func(e *inspection.Entry) { e.Image = first.Image }, unproven},
	} {
		r := c.inspect(tc.serial, tc.verdict, tc.change)
		events, err := c.s.ChallengeEvents(t.Context(), trace.ChallengeQuery{Limit: 1})
		noError(t, err)
		if e := events[0]; e.Kind != tc.want || e.Number < r.Number || !r.IsChallengePart {
			t.Errorf("%s: got %+v and master = %v, want a new event %s", tc.name, e, r.IsChallengePart, tc.want)
		}
	}

	incomplete := c.inspect("BAD", inspection.Pass,
		func(e *inspection.Entry) { e.Part.Views = []string{"top", "bottom"} })
	events, err := c.s.ChallengeEvents(t.Context(), trace.ChallengeQuery{Limit: 1})
	if err != nil || events[0].Number > incomplete.Number {
		t.Errorf("an incomplete run: got %+v (%v), want no event", events, err)
	}
}

func TestChallengePartsAreNoProducts(t *testing.T) {
	c := newChallengedStation(t, "every: 8h")
	c.s.SetPartRules(store.PartRules{MaxRuns: 1})
	c.inspect("OK", inspection.Pass)
	c.inspect("BAD", inspection.Fail)
	c.inspect("BAD", inspection.Fail)
	unnamed := c.inspect("", inspection.Fail)
	c.inspect("", inspection.Pass) // This is the only ordinary production part in the test.

	run, err := c.s.SetSerial(t.Context(), unnamed.ID, "BAD")
	noError(t, err)
	if !run.IsChallengePart || run.Ordinal != 3 || run.SerialInDoubt || len(run.UnresolvedFindings()) > 0 {
		t.Errorf("a master whose serial was bound later: got %+v, want its run 3, judged alone", run)
	}
	c.wantRefusal("BAD", interlock.RefusalChallengePart)
	for what, tc := range map[string]struct {
		query string
		want  int64
	}{
		"results that await review": {"SELECT sum(open) FROM results", 0},
		"parts in the yield":        {"SELECT sum(pass + fail) FROM stats_parts", 1},
		"defects in the statistics": {"SELECT coalesce(sum(undecided), 0) FROM stats_defects", 0},
		"images that go first":      {"SELECT count(*) FROM results WHERE base_rank = 0", 1},
		"runs that were right":      {"SELECT count(*) FROM challenge_events WHERE kind = 'right'", 4},
	} {
		if got, err := c.s.NumberForTest(t.Context(), tc.query); got != tc.want || err != nil {
			t.Errorf("%s: got %d (%v), want %d", what, got, err, tc.want)
		}
	}
	if outcomes, err := c.s.ChangedOutcomes(t.Context(), 0, 1<<62); err != nil || len(outcomes) != 1 {
		t.Errorf("got the outcomes %+v, %v; want only that of the production part", outcomes, err)
	}
	if a, err := c.s.ActivityAfter(t.Context(), 0); err != nil || len(a.Parts) != 1 {
		t.Errorf("the defect alarms see %d parts (%v), want 1", len(a.Parts), err)
	}
	good := inspection.Disposition{ID: "1", Kind: inspection.JudgedGood, Operator: "li"}
	if _, err := c.s.Dispose(t.Context(), unnamed.ID, good); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("a decision on a master: got %v, want ErrRefused", err)
	}
}

func TestARunOfASerialThatBecameAChallengePartIsRefused(t *testing.T) {
	c := newChallengedStation(t, "")
	c.inspect("OK", inspection.Pass)
	c.wantRefusal("OK", "")
	c.release("every: 8h")
	c.wantRefusal("OK", interlock.RefusalChallengePart)
}

func TestOverdueChallenge(t *testing.T) {
	const keys = "after: [changeover, release], grace: 0s"
	c := newChallengedStation(t, keys)
	c.changeOver("lot-1")
	c.passChallenge()
	c.changeOver("lot-1")
	c.want(trace.PhaseGood, false)

	c.inspect("OK", inspection.Pass)
	c.changeOver("lot-2")
	c.inspect("BAD", inspection.Fail)
	if got := c.want(trace.PhaseDue, false); !slices.Equal(got.Awaited, []string{"OK"}) {
		t.Errorf("got %+v, want the master that ran before the changeover awaited", got)
	}
	c.inspect("alarmed", inspection.Pass)
	c.want(trace.PhaseOverdue, false)
	c.wantAlarms(alarm.ChallengeOverdue)
	c.wantRefusal("alarmed", "")
	c.passChallenge()
	c.wantAlarms()

	c.release(keys + ", overdue: stop")
	c.want(trace.PhaseDue, false)
	if f := storetest.Entry(99, inspection.Pass).Frame; c.s.Stopped(f) == "" {
		t.Error("the first product beyond the grace would be told PASS")
	}
	c.inspect("stopped", inspection.Pass)
	c.want(trace.PhaseOverdue, true)
	// The station is stopped because its challenge is overdue. Releasing a recipe without a challenge section must let
	// it resume.
	c.release("")
	c.wantAlarms()
	c.inspect("free", inspection.Pass)
	c.wantRefusal("stopped", interlock.RefusalStopped)
	c.wantRefusal("free", "")
}

func TestGraceCountsFromTheFirstProduct(t *testing.T) {
	c := newChallengedStation(t, "every: 8h, overdue: stop")
	c.passChallenge()
	in := func(d time.Duration) func(*inspection.Entry) {
		at := c.s.Now().Add(d)
		return func(e *inspection.Entry) {
			e.At = inspection.CaptureTime{Earliest: at, Taken: at, Latest: at, Received: at}
		}
	}
	const weekend = 60 * time.Hour
	c.inspect("first", inspection.Pass, in(weekend))
	c.inspect("in grace", inspection.Pass, in(weekend+14*time.Minute))
	c.wantRefusal("in grace", "")
	c.inspect("late", inspection.Pass, in(weekend+16*time.Minute))
	c.wantRefusal("late", interlock.RefusalStopped)
}

func TestOnlyAWaiverEndsAFailedCheckWithoutChallengeParts(t *testing.T) {
	dir := t.TempDir()
	c := &challengedStation{t: t, s: storetest.Open(t, dir)}
	c.interlock = c.s
	c.release("every: 8h")
	wrong := c.inspect("BAD", inspection.Pass)
	c.release("")
	c.changeOver("lot-2")
	noError(t, c.s.Close())
	c.s = storetest.Open(t, dir)
	c.interlock = c.s
	c.want(trace.PhaseFailed, true)
	if why := c.s.Stopped(storetest.Entry(99, inspection.Pass).Frame); !strings.Contains(why, "has failed") {
		t.Errorf("after a restart: got %q, want the stop", why)
	}

	w := trace.ChallengeWaiver{
		Line:    wrong.Frame.Key.Line,
		Station: wrong.Frame.Key.Station,
		By:      "ana",
		Reason:  "lost",
	}
	noError(t, c.s.WaiveChallenges(t.Context(), w))
	c.inspect("after", inspection.Pass)
	c.wantRefusal("after", "")
	c.wantAlarms()
	const overrides = "SELECT count(*) FROM audit_log WHERE action = 'station.resume' AND override = 1 AND reason = 'lost'"
	if n, err := c.s.NumberForTest(t.Context(), overrides); n != 1 || err != nil {
		t.Errorf("got %d audited overrides (%v), want 1", n, err)
	}
	if err := c.s.WaiveChallenges(t.Context(), w); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("a station that runs: got %v, want ErrRefused", err)
	}
}

// takenAt returns a function that sets an entry's capture time. Use it to simulate a frame that was delayed in a
// camera's buffer or a node's journal.
func takenAt(at inspection.Instant) func(*inspection.Entry) {
	return func(e *inspection.Entry) {
		e.At = inspection.CaptureTime{Earliest: at, Taken: at, Latest: at, Received: at}
	}
}

func TestAStopEndsWithItsChallengeAndNotWithItsRecord(t *testing.T) {
	c := newChallengedStation(t, "every: 8h")
	past := c.s.Now().Add(-time.Hour)
	minute := func(n time.Duration) func(*inspection.Entry) { return takenAt(past.Add(n * time.Minute)) }
	c.inspect("BAD", inspection.Pass, minute(0))
	c.inspect("BAD", inspection.Fail, minute(1))
	c.inspect("OK", inspection.Pass, minute(3))
	c.inspect("during", inspection.Pass, minute(2))
	c.inspect("after", inspection.Pass, minute(4))
	c.wantRefusal("during", interlock.RefusalStopped)
	c.wantRefusal("after", "")
}

func TestAProductFromBeforeTheChallengeUsesNoGrace(t *testing.T) {
	c := newChallengedStation(t, "every: 8h, overdue: stop")
	c.inspect("spooled", inspection.Pass, takenAt(c.s.Now().Add(-time.Hour)))
	c.inspect("live", inspection.Pass)
	c.wantRefusal("live", "")
}

func TestJobOrdersDoNotRenewAGraceThatIsUsedUp(t *testing.T) {
	c := newChallengedStation(t, "every: 8h, overdue: stop")
	c.inspect("first", inspection.Pass, takenAt(c.s.Now()))
	c.inspect("late", inspection.Pass, takenAt(c.s.Now().Add(time.Hour)))
	key := storetest.Key(1)
	for _, name := range []string{"other", "board"} {
		_, err := c.s.AddJobOrder(t.Context(), inspection.JobOrder{Line: key.Line, Station: key.Station, Recipe: name})
		noError(t, err)
	}
	c.want(trace.PhaseDue, false)
	c.inspect("next", inspection.Pass)
	c.want(trace.PhaseOverdue, true)
	c.passChallenge()
}

func TestAFailedFirstChallengeDoubtsThePartsOfThePreviousRecipe(t *testing.T) {
	c := newChallengedStation(t, "every: 8h")
	c.inspect("proven", inspection.Pass)
	c.passChallenge()
	c.inspect("doubted", inspection.Pass)
	c.recipe = inspection.RecipeRef{Name: "next"}
	c.release("every: 8h")
	next := func(e *inspection.Entry) { e.Frame.Recipe = "next" }
	c.inspect("BAD", inspection.Pass, next)
	c.inspect("BAD", inspection.Fail, next)
	c.inspect("OK", inspection.Pass, next)
	c.wantRefusal("proven", "")
	c.wantRefusal("doubted", interlock.RefusalSuspect)
}

func TestAChallengesRunsMayArriveInAnyOrder(t *testing.T) {
	runs := []struct {
		serial  string
		verdict inspection.Verdict
	}{{"OK", good}, {"BAD", bad}, {"BAD", good}, {"OK", good}, {"BAD", bad}, {"OK", good}, {"BAD", bad}}
	for _, order := range [][]int{{0, 1, 3, 4, 5, 6, 2}, {0, 1, 5, 6, 2, 3, 4}, {6, 5, 4, 3, 2, 1, 0}} {
		c := newChallengedStation(t, "every: 8h")
		past := c.s.Now().Add(-time.Hour)
		wall := time.Now().Add(-time.Hour)
		minute := func(n int) func(*inspection.Entry) {
			return func(e *inspection.Entry) {
				takenAt(past.Add(time.Duration(n) * time.Minute))(e)
				e.Received = wall.Add(time.Duration(n) * time.Minute)
			}
		}
		c.inspect("proven", good, minute(-1))
		c.inspect("suspect", good, minute(3))
		c.inspect("stopped", good, minute(5))
		after := c.inspect("after", good, minute(9))
		for _, i := range order {
			c.inspect(runs[i].serial, runs[i].verdict, minute(2*i))
		}
		if r := c.wantSuspects(1)[0]; r.To.After(after.Received) {
			t.Errorf("order %v: a hold of %+v would reach the parts after the good check", order, r)
		}
		c.wantRefusal("proven", "")
		c.wantRefusal("suspect", interlock.RefusalSuspect)
		c.wantRefusal("stopped", interlock.RefusalStopped)
		c.wantRefusal("after", "")
		c.wantAlarms()
	}
}

func TestARepeatedWaiverLeavesANewFailureAlone(t *testing.T) {
	c := newChallengedStation(t, "every: 8h")
	key := c.inspect("BAD", inspection.Pass).Frame.Key
	w := trace.ChallengeWaiver{Line: key.Line, Station: key.Station, By: "ana", Reason: "lost"}
	w.ETags = []string{c.want(trace.PhaseFailed, true).ETag}
	noError(t, c.s.WaiveChallenges(t.Context(), w))
	c.inspect("OK", inspection.Fail)
	if err := c.s.WaiveChallenges(t.Context(), w); !errors.Is(err, inspection.ErrStale) {
		t.Errorf("got %v, want ErrStale", err)
	}
	c.want(trace.PhaseFailed, true)
}

func TestALateGoodChallengeSplitsAStop(t *testing.T) {
	c := newChallengedStation(t, "every: 8h")
	past := c.s.Now().Add(-time.Hour)
	minute := func(n time.Duration) func(*inspection.Entry) { return takenAt(past.Add(n * time.Minute)) }
	c.inspect("BAD", good, minute(0))
	c.inspect("BAD", good, minute(4))
	c.inspect("OK", good, minute(1))
	c.inspect("BAD", bad, minute(2))
	c.inspect("between", good, minute(3))
	c.passChallenge()
	c.wantRefusal("between", interlock.RefusalSuspect)
}

func TestAGoodChallengeCountsIfItWasTakenBeforeARelease(t *testing.T) {
	c := newChallengedStation(t, "after: [release]")
	past := c.s.Now().Add(-time.Hour)
	minute := func(n time.Duration) func(*inspection.Entry) { return takenAt(past.Add(n * time.Minute)) }
	judge := c.recipe
	c.release("after: [release], grace: 1h")
	c.recipe = judge
	c.inspect("BAD", good, minute(0))
	c.inspect("OK", good, minute(1))
	c.inspect("BAD", bad, minute(2))
	c.inspect("after", good, minute(3))
	c.wantRefusal("after", "")
	c.want(trace.PhaseDue, false)
}
