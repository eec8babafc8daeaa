package arming_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/arming/armingtest"
)

const pass, fail, undetermined = inspection.Pass, inspection.Fail, inspection.Undetermined

type line struct {
	*armingtest.Line
	t *testing.T
}

func onLine(t *testing.T, test func(l line)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		l := line{armingtest.New(t), t}
		l.Restart(5 * time.Second)
		test(l)
	})
}

// watch subscribes to r, and returns a function that reports r's latest state. The function does not advance the fake
// clock, so it sees changes that are pushed, but not those found by polling.
func (l line) watch(r *arming.Request) func() trace.ArmState {
	var last atomic.Pointer[trace.ArmState]
	go func() {
		for s := range r.States(l.t.Context()) {
			last.Store(&s)
		}
	}()
	return func() trace.ArmState {
		synctest.Wait()
		return *last.Load()
	}
}

func (l line) arm(serial string) func() trace.ArmState {
	time.Sleep(10 * time.Millisecond)
	r, err := l.Station.Arm(inspection.ArmRequest{Serial: serial})
	l.must(err)
	time.Sleep(10 * time.Millisecond)
	return l.watch(r)
}

func (l line) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l line) want(s trace.ArmState, v inspection.Verdict) {
	l.t.Helper()
	if s.Phase != inspection.ArmDecided || s.Verdict != v || s.OK != (v == pass) {
		l.t.Fatalf("got %+v, want %v", s, v)
	}
}

func (l line) wantStored(serial string, v inspection.Verdict) {
	l.t.Helper()
	synctest.Wait()
	if run, err := interlocktest.DecidingRun(l.t.Context(), l, "l", "s", serial); err != nil || run.Verdict != v {
		l.t.Fatalf("the store has %s as %v (%v), want %v", serial, run.Verdict, err, v)
	}
}

func (l line) wantStopped(serial string) {
	l.t.Helper()
	d, err := l.Check(l.t.Context(), interlock.Question{Line: "l", Station: "s", Serial: serial})
	if l.must(err); d.Allowed() || d.Run() == nil {
		l.t.Fatalf("the interlock passes %s", serial)
	}
}

func TestStateFollowsOperatorDecisionsWithoutPolling(t *testing.T) {
	onLine(t, func(l line) {
		a := l.arm("A")
		id := l.Trigger(fail)
		l.want(a(), fail)
		l.Decide(id, inspection.JudgedGood)
		l.want(a(), pass)
		l.Decide(id, inspection.JudgedBad)
		l.want(a(), fail)
	})
}

func TestOKLastsOnlyWhileInterlockConfirmsIt(t *testing.T) {
	onLine(t, func(l line) {
		a := l.arm("A")
		l.Trigger(pass)
		for _, want := range []inspection.Verdict{pass, undetermined, pass} {
			l.Unreadable.Store(want != pass)
			time.Sleep(time.Second)
			l.want(a(), want)
		}
	})
}

func TestRepeatedSerialDoesNotPassOnOldRun(t *testing.T) {
	onLine(t, func(l line) {
		first := l.arm("A")
		l.Trigger(pass)
		l.want(first(), pass)
		second := l.arm("A")
		l.wantStopped("A")
		time.Sleep(5 * time.Second)
		l.want(second(), undetermined)
		l.want(first(), undetermined)
		l.wantStored("A", undetermined)
		third := l.arm("A")
		time.Sleep(5 * time.Second) // Wait, because the station pauses in case the missing image is only late.
		l.Trigger(pass)
		l.want(third(), pass)
		l.wantStored("A", pass)
	})
}

func TestExtraImageStopsThePartEvenWhileTheDiskIsFull(t *testing.T) {
	onLine(t, func(l line) {
		a := l.arm("A")
		l.Trigger(pass)
		l.want(a(), pass)
		l.DiskFull.Store(true)
		extra := l.Capture()
		assigned := l.Station.Assign(l.t.Context(), &extra)
		if err := assigned.Prepare(l.t.Context()); !errors.Is(err, inspection.ErrDiskFull) {
			l.t.Fatalf("got %v, want the image refused until the fault is recorded", err)
		}
		l.want(a(), undetermined)
		l.wantStopped("A")
		l.DiskFull.Store(false)
		time.Sleep(time.Second)
		l.wantStored("A", undetermined)
	})
}

func TestRedeliveryKeepsItsRequest(t *testing.T) {
	onLine(t, func(l line) {
		a, frame := l.arm("A"), l.Capture()
		l.DiskFull.Store(true)
		_ = l.Deliver(frame, fail)
		l.DiskFull.Store(false)
		b := l.arm("B")
		l.must(l.Deliver(frame, fail))
		l.Trigger(pass)
		l.want(a(), fail)
		l.want(b(), pass)

		l.Restart(time.Hour)
		c := l.arm("C")
		// Resend the old frame so that it looks new, as it would from a client that does not report the image's age.
		frame.Frame.Capture.Received = time.Now()
		l.must(l.Deliver(frame, fail))
		l.Trigger(pass)
		l.want(c(), pass)
	})
}

func TestExtraImageAcrossARestart(t *testing.T) {
	onLine(t, func(l line) {
		a := l.arm("A")
		l.Trigger(pass)
		time.Sleep(time.Second)
		extra := l.Capture()
		lost := l.arm("B")
		l.Restart(time.Hour)
		a = l.watch(l.Station.Follow(a().RunID))
		l.want(a(), pass)
		l.want(l.watch(l.Station.Follow(lost().RunID))(), undetermined)
		c := l.arm("C")
		l.must(l.Deliver(extra, pass))
		l.want(a(), undetermined)
		l.Trigger(pass)
		l.want(c(), pass)
	})
}

func TestPartWaitsForEveryAssignedFrame(t *testing.T) {
	onLine(t, func(l line) {
		a := l.arm("A")
		side := l.Capture()
		top := l.Capture()
		recipe := &inspection.Recipe{Views: []string{"top"}}
		side.Recipe = recipe
		side.Frame.View = "side"
		top.Recipe = recipe
		top.Frame.View = "top"
		d := l.Station.Assign(l.t.Context(), &side)
		l.must(l.Deliver(top, pass))
		time.Sleep(time.Minute)
		if s := a(); s.Phase != inspection.ArmInspecting {
			l.t.Fatalf("got %+v while a frame is being judged", s)
		}
		d.Done() // Finish the delivery without storing the frame.
		l.want(a(), undetermined)
		l.wantStored("A", undetermined)
	})
}

func TestCameraGapCountsOnce(t *testing.T) {
	onLine(t, func(l line) {
		a := l.arm("A")
		gap := inspection.Gap{Key: l.Capture().Frame.Key, First: 1, Last: 1}
		l.Station.NoteGap(context.Background(), gap)
		l.want(a(), undetermined)
		b := l.arm("B")
		l.Station.NoteGap(context.Background(), gap)
		l.Trigger(pass)
		l.want(b(), pass)
	})
}

func TestPartWithoutASerialPassesAndAnUnreadOneDoesNot(t *testing.T) {
	onLine(t, func(l line) {
		none := l.arm("")
		l.Trigger(pass)
		l.want(none(), pass)
		unread := l.arm("NoRead")
		id := l.Trigger(pass)
		l.want(unread(), undetermined)
		_, err := l.SetSerial(l.t.Context(), id, "A")
		l.must(err)
		l.want(unread(), pass)
	})
}

func TestRequestFrameSelection(t *testing.T) {
	onLine(t, func(l line) {
		for name, c := range map[string]struct {
			change func(f *inspection.Frame)
			taken  bool
		}{
			"simulated":  {func(f *inspection.Frame) { f.Simulated = true }, false},
			"own run id": {func(f *inspection.Frame) { f.RunID = "r" }, false},
			"line-scan segment": {func(f *inspection.Frame) {
				f.RunID = "r"
				f.Segments = 2
			}, true},
			"old":     {func(f *inspection.Frame) { f.Capture.Age = time.Second }, false},
			"held up": {func(f *inspection.Frame) { f.Capture.Uncertainty = time.Second }, false},
			"whole seconds": {func(f *inspection.Frame) {
				f.Capture.Uncertainty = time.Second
				f.CapturedAt = time.Unix(1, 0)
			}, true},
		} {
			l.Restart(time.Hour)
			a, job := l.arm(name), l.Capture()
			c.change(&job.Frame)
			l.Station.Assign(l.t.Context(), &job)
			if got := job.Frame.RunID == a().RunID; got != c.taken {
				l.t.Errorf("%s: taken is %t, want %t", name, got, c.taken)
			}
		}
	})
}

// The interlock must refuse a part while one of its images has not been stored yet. This must work even if no client is
// watching the inspection request, for example after the PLC has disconnected.
func TestInterlockWaitsForImagesThatAreNotRecorded(t *testing.T) {
	onLine(t, func(l line) {
		arm := func(serial string) {
			time.Sleep(time.Second)
			_, err := l.Station.Arm(inspection.ArmRequest{Serial: serial})
			l.must(err)
			synctest.Wait()
		}
		arm("A")
		l.Trigger(pass)
		arm("A")
		l.DiskFull.Store(true)
		_ = l.Deliver(l.Capture(), fail)
		l.DiskFull.Store(false)
		time.Sleep(time.Hour)
		l.wantStopped("A")

		byHand := l.Capture()
		byHand.Frame.Serial = "A"
		byHand.Frame.RunID = "own"
		l.must(l.Deliver(byHand, pass))
		d, err := l.Check(l.t.Context(), interlock.Question{Line: "l", Station: "s", Serial: "A"})
		if err != nil || !d.Allowed() {
			l.t.Fatalf("a later run is in doubt: %q, %v", d.Why(), err)
		}

		arm("B")
		side := l.Capture()
		top := l.Capture()
		recipe := &inspection.Recipe{Views: []string{"top"}}
		side.Recipe = recipe
		side.Frame.View = "side"
		top.Recipe = recipe
		top.Frame.View = "top"
		l.Station.Assign(l.t.Context(), &side)
		l.must(l.Deliver(top, pass))
		l.wantStopped("B")
	})
}

func TestUnrecordedFaultStopsAPartWhoseSerialWasBound(t *testing.T) {
	onLine(t, func(l line) {
		l.arm("")
		_, err := l.SetSerial(l.t.Context(), l.Trigger(pass), "A")
		l.must(err)
		l.DiskFull.Store(true)
		_ = l.Deliver(l.Capture(), fail)
		l.wantStopped("A")
	})
}

func TestOperatorCannotPassAPartOnItsNeighboursImage(t *testing.T) {
	onLine(t, func(l line) {
		ctx, a := l.t.Context(), l.arm("A")
		id := l.Trigger(pass) // The camera fires too early, so this image does not show the part.
		l.Trigger(fail)       // This is the real image of the part.
		gap, err := l.Get(ctx, inspection.FrameKey{
			Line:    "l",
			Station: "s",
			Camera:  "arming",
			Session: a().RunID,
			Seq:     1,
		}.ID())
		l.must(err)
		good := inspection.Disposition{ID: "1", Kind: inspection.JudgedGood, Operator: "Li"}
		if _, err := l.DisposePart(ctx, id, good); !errors.Is(err, inspection.ErrRefused) {
			l.t.Errorf("got %v, want a refusal", err)
		}
		good.Bulk = "b"
		out, err := l.DisposeBulk(ctx, good, []inspection.BulkTarget{{ID: gap.ID, Revision: gap.Revision}}, true)
		if err != nil || len(out.Skipped) != 1 {
			l.t.Errorf("got %+v, %v, want the fault skipped", out, err)
		}
		l.want(a(), undetermined)
		l.Decide(id, inspection.JudgedBad)
		l.want(a(), fail)
	})
}

// mayPass reports whether the interlock allows a part based only on the database. This is the answer that another node
// would give.
func (l line) mayPass(serial string) bool {
	l.t.Helper()
	synctest.Wait()
	got, err := interlocktest.Ask(l.t.Context(), l, "l", "s", serial)
	l.must(err)
	return got.Allowed()
}

func TestArmedRequestSurvivesRestart(t *testing.T) {
	onLine(t, func(l line) {
		l.arm("A")
		l.Trigger(pass)
		if again := l.arm("A"); again().Phase != inspection.ArmArmed || l.mayPass("A") {
			l.t.Fatalf("the request is %+v, and the store passes A: %t", again(), l.mayPass("A"))
		}
		l.Restart(5 * time.Second)
		l.wantStopped("A")
		time.Sleep(time.Minute)
		_, err := l.CloseRuns(l.t.Context())
		l.must(err)
		l.wantStored("A", undetermined)
		third := l.arm("A")
		l.Trigger(pass)
		l.want(third(), pass)
	})
}

func TestRequestLeftOpenByCrashYieldsToNextInspection(t *testing.T) {
	onLine(t, func(l line) {
		l.arm("A")
		l.Restart(5 * time.Second)
		again := l.arm("A")
		l.Trigger(pass)
		l.want(again(), pass)
		time.Sleep(time.Minute)
		_, err := l.CloseRuns(l.t.Context())
		l.must(err)
		l.want(again(), pass)
		page, err := l.ListRuns(l.t.Context(), trace.RunQuery{Serial: "A"})
		if l.must(err); len(page.Runs) != 2 || !l.mayPass("A") {
			l.t.Errorf("A has %d runs and passes: %t; want one run for each request, and a pass",
				len(page.Runs), l.mayPass("A"))
		}
	})
}

func TestRequestThatCannotBeRecordedIsNeverArmed(t *testing.T) {
	onLine(t, func(l line) {
		l.arm("A")
		l.Trigger(pass)
		l.arm("B")
		l.Trigger(pass)
		l.DiskFull.Store(true)
		a := l.arm("A")
		time.Sleep(time.Second)
		if a().Phase != inspection.ArmWaiting {
			l.t.Fatalf("got %+v with a full disk", a())
		}
		l.wantStopped("A")
		l.DiskFull.Store(false)
		time.Sleep(time.Second) // Wait until part A has left the station.
		l.want(a(), undetermined)
		l.wantStored("A", undetermined)
		c := l.arm("C")
		l.Trigger(pass)
		l.want(c(), pass)
	})
}

func TestExpiredOrWithdrawnRequestLeavesItsSerialUndetermined(t *testing.T) {
	onLine(t, func(l line) {
		for _, serial := range []string{"expires", "withdrawn"} {
			l.arm(serial)
			l.Trigger(pass)
		}
		l.arm("missed")
		l.must(l.Station.Withdraw(l.arm("withdrawn")().RunID))
		l.wantStored("withdrawn", undetermined)
		expires := l.arm("expires")
		time.Sleep(11 * time.Second)
		l.want(expires(), undetermined)
		l.wantStored("expires", undetermined)
		if err := l.Station.Withdraw("arm-unknown"); !errors.Is(err, inspection.ErrNotFound) {
			l.t.Errorf("got %v, want ErrNotFound", err)
		}
	})
}

func TestOnlyAnExposureAfterTheNextRequestIsAFault(t *testing.T) {
	for name, c := range map[string]struct {
		exposure time.Duration
		want     inspection.Verdict
	}{
		"exposed after it":          {time.Millisecond, undetermined},
		"long exposure from before": {450 * time.Millisecond, pass},
		"a file":                    {0, pass},
	} {
		t.Run(name, func(t *testing.T) {
			onLine(t, func(l line) {
				a := l.arm("A")
				l.arm("B")
				time.Sleep(400 * time.Millisecond)
				job := l.Capture()
				job.Frame.Exposure = c.exposure
				l.must(l.Deliver(job, pass))
				l.want(a(), c.want)
			})
		})
	}
}

func TestRequestIsNotDisplacedWhileItIsBeingRecorded(t *testing.T) {
	onLine(t, func(l line) {
		var states []func() trace.ArmState
		for _, serial := range []string{"A", "B"} {
			r, err := l.Station.Arm(inspection.ArmRequest{Serial: serial})
			l.must(err)
			states = append(states, l.watch(r))
		}
		for _, state := range states {
			time.Sleep(time.Millisecond)
			l.Trigger(pass)
			l.want(state(), pass)
		}
	})
}
