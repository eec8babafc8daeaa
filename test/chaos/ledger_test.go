package chaos

import (
	"strconv"
	"testing"
	"time"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// history adds a part to the ledger, with one run for each letter in runs. "g" is good, "b" is defective, and "u" is
// defective but never acknowledged by a node.
func history(l *ledger, runs string) *part {
	p := l.newPart(stations[victim])
	for _, kind := range runs {
		l.settled(l.newRun(p, kind == 'g', time.Now()).frames[0], kind != 'u', false, time.Now())
	}
	return p
}

func yesOn(run int) *assayv1.CheckInterlockResponse {
	return &assayv1.CheckInterlockResponse{Allowed: true, Part: &assayv1.Part{RunId: strconv.Itoa(run)}}
}

func TestLedgerKnowsAFalseYes(t *testing.T) {
	for _, c := range []struct {
		runs      string
		run, want int
	}{{"g", 1, 0}, {"bg", 2, 0}, {"gu", 1, 0}, {"gb", 1, 1}, {"gbg", 1, 1}, {"u", 1, 1}, {"g", 0, 1}, {"g", 2, 1}} {
		l := newLedger()
		l.answered(history(l, c.runs).query(), yesOn(c.run), time.Now())
		if got := l.counts().FalseYes; got != c.want {
			t.Errorf("runs %s, yes on run %d: %d false, want %d", c.runs, c.run, got, c.want)
		}
	}
	l := newLedger()
	q := history(l, "gu").query()
	l.settled(q.last.frames[0], true, false, time.Now())
	if l.answered(q, yesOn(1), time.Now()); l.counts().FalseYes != 0 {
		t.Error("a defect that was confirmed after the question makes its yes false")
	}
}

func TestLedgerDemandsARepair(t *testing.T) {
	for repaired, want := range map[bool]int{false: 1, true: 0} {
		l := newLedger()
		p := history(l, "b")
		failed := &assayv1.Part{Id: "a", RunId: "1", Standing: []*assayv1.StandingFinding{{PartId: "a"}}}
		l.answered(p.query(), &assayv1.CheckInterlockResponse{Refusal: "VERDICT", Part: failed}, time.Now())
		if repaired {
			l.inRepair = append(l.inRepair, p)
			l.repairRecorded(l.nextRepair(time.Now()))
		}
		l.newRun(p, true, time.Now())
		l.answered(p.query(), yesOn(2), time.Now())
		if got := l.counts().FalseYes; got != want {
			t.Errorf("repaired %v: %d false, want %d", repaired, got, want)
		}
	}
}

func TestLedgerAuditsTheDatabase(t *testing.T) {
	for name, c := range map[string]struct {
		copies         int
		diskLost, told bool
		// want contains the expected Row.Lost, Row.LostWithDisk, Row.Twice and Row.Missed.
		want [4]int
	}{
		"healthy":   {copies: 1, told: true},
		"lost":      {told: true, want: [4]int{1, 0, 0, 0}},
		"with disk": {diskLost: true, told: true, want: [4]int{0, 1, 0, 0}},
		"twice":     {copies: 2, told: true, want: [4]int{0, 0, 1, 0}},
		"missed":    {copies: 1, want: [4]int{0, 0, 0, 1}},
	} {
		l := newLedger()
		serial := history(l, "g").serial
		if c.diskLost {
			l.diskLost(victim, time.Time{})
		}
		var results []*assayv1.Result
		for range c.copies {
			results = append(results,
				&assayv1.Result{Frame: &assayv1.FrameInfo{Serial: serial, RunId: "1", View: "top"}})
		}
		p := &assayv1.Part{
			Id:       "1",
			Serial:   serial,
			RunId:    "1",
			Complete: true,
			Views:    []*assayv1.PartView{{View: "top", Frames: 1}},
		}
		followed := map[string]*assayv1.Part{}
		if c.told {
			followed["1"] = p
		}
		r := l.audit(results, []*assayv1.Part{p}, followed)
		r.Timed = 1
		if got := [4]int{
			r.Lost,
			r.LostWithDisk,
			r.Twice,
			r.Missed,
		}; got != c.want ||
			(r.Failure() == "") != (name == "healthy" || c.diskLost) {
			t.Errorf("%s: got %v and failure %q, want %v", name, got, r.Failure(), c.want)
		}
	}
}

func TestLedgerTimesAPartFromItsFirstGoodRun(t *testing.T) {
	l, began := newLedger(), time.Now()
	for l.timeStations(everyStation); len(l.waiting) == 0; {
		l.next(stations[0], began)
	}
	waiting := l.waiting[0]
	if got, want := waiting.nextPoll(), began.Add(slowPollInterval); !got.Equal(want) {
		t.Errorf("a part whose frame is in flight is polled at %v, want %v", got, want)
	}
	l.settled(waiting.last().frames[0], true, false, began)
	q := l.pickWaiting()
	l.answered(q, &assayv1.CheckInterlockResponse{Refusal: "IN_DOUBT", Detail: "must be measured again"}, began)
	again := l.next(stations[0], began.Add(maxTimeToPass))
	l.answered(q, yesOn(again.id), began.Add(maxTimeToPass+time.Second))
	if r := l.counts(); again.part != q.part || r.SlowestYes != maxTimeToPass+time.Second || r.Failure() == "" {
		t.Errorf("got %v, want a failure after 11 s", r)
	}
}

func TestAControlNeedsAFalseYes(t *testing.T) {
	if (Row{Control: true}).Failure() == "" || (Row{Control: true, FalseYes: 1}).Failure() != "" {
		t.Error("a control must fail without a false yes, and only then")
	}
}
