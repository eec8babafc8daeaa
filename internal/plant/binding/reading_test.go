package binding

import (
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func ringWithin(tolerance string) string { return strings.Replace(ring, "0.15", tolerance, 1) }

// withConfirmedTwin returns a node on which camera "a" has bound the tool, and camera "b" has confirmed it with the
// given error.
func withConfirmedTwin(t *testing.T, tool string, offBy float64) *testNode {
	n := newNode(t)
	n.apply("t", tool, typed)
	n.want("a", "")
	must(t, n.show("b", offBy))
	return n
}

func TestAConfirmationCountsOnlyForTolerancesThatAllowItsError(t *testing.T) {
	oneSided := func(limit string) string { return strings.Replace(ring, "nominal: 24, tolerance: 0.15", limit, 1) }
	for name, c := range map[string]struct {
		wide, allowing, tight string
		offBy                 float64
	}{
		"a size":       {ringWithin("0.5"), ringWithin("0.45"), ringWithin("0.05"), -0.09},
		"one limit":    {oneSided("max: 25"), oneSided("max: 24.95"), oneSided("max: 24.1"), -0.09},
		"a colour":     {red, strings.Replace(red, "e: 4", "e: 3", 1), strings.Replace(red, "e: 4", "e: 2", 1), 1.5},
		"a brightness": {"brightness: {max: 200}", "brightness: {max: 60}", "brightness: {max: 40}", 5},
	} {
		t.Run(name, func(t *testing.T) {
			n := withConfirmedTwin(t, c.wide, c.offBy)
			n.wantStopped(c.allowing, typed)
			n.wantStopped(c.tight, typed, "L/S/b")
			n.apply("t", c.tight, typed)
			n.restart()
			n.want("a", "")
			n.want("b", errorTooLarge)
			if n.show("b", c.offBy) == nil {
				t.Error("the same error has confirmed the tighter tolerance")
			}
			n.apply("t", c.allowing, typed)
			n.want("b", "")
			n.apply("t", c.tight, typed)
			must(t, n.show("b", 0))
			n.want("b", "")
		})
	}
}

func TestAKnownErrorOutlastsARenamedToolAndASuccessor(t *testing.T) {
	n := newNode(t)
	const imported = typed + "\nimported: true"
	n.apply("t", ringWithin("0.5"), imported)
	must(t, n.show("a", 0.09))
	n.apply("renamed", ringWithin("0.05"), imported)
	n.want("a", errorTooLarge)

	n = withConfirmedTwin(t, ringWithin("0.5"), 0.09)
	n.product = "next"
	n.apply("t", ringWithin("0.05"), typed+"\nreplaces: part")
	n.want("a", "")
	n.want("b", errorTooLarge)
}

func TestAKnownPartProvesARestoredCalibrationOnlyForTolerancesThatAllowItsError(t *testing.T) {
	n := newNode(t)
	n.calibrate("")
	n.restore()
	n.apply("t", ringWithin("0.5"), "")
	must(t, n.show("a", 0.09))
	n.product = "wide"
	n.apply("t", ringWithin("0.6"), "")
	n.want("a", "")
	n.product = "tight"
	n.apply("t", ringWithin("0.05"), "")
	n.want("a", restored)
}

// confirmAsBefore stores a confirmation of camera "b" as Assay 0.6.0 did, with its readings only in the reason.
func (n *testNode) confirmAsBefore(notes string) {
	job := n.job("b")
	t := n.waiting(job.Recipe, &job.Frame, job.Frame.Optics())[0]
	b := binding{subject: t.subject, Origin: byKnownPart, By: "Li", At: n.now()}
	must(n.t, n.save(n.t.Context(), n.product, ledger{b}, "Li", "the known part of result 01"+notes))
	n.restart()
}

func TestAnEarlierVersionsConfirmationGetsItsErrorFromItsReason(t *testing.T) {
	const note = "; region r measures diameter 23.91 for a true 24"
	for name, c := range map[string]struct {
		notes string
		tight cause
	}{
		"a large error":  {note, errorTooLarge},
		"a small error":  {"; region r measures diameter 24.005 for a true 24", ""},
		"another region": {"; region other measures diameter 23.91 for a true 24", ""},
		"no reading":     {"", ""},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.apply("t", ringWithin("0.5"), typed)
			n.want("a", "")
			n.confirmAsBefore(c.notes)
			n.want("b", "")
			n.apply("t", ringWithin("0.05"), typed)
			n.want("b", c.tight)
		})
	}
}

func TestAReasonThatWasCutOffGivesNoWrongReading(t *testing.T) {
	const end = "; region r measures diameter 24.01 for a true 24; region r measures diameter 24 for a true 2"
	reason := strings.Repeat("x", inspection.MaxReason-len(end)) + end
	got := parseNotes(reason, []inspection.Region{{Name: "r", Tool: "t"}}, "t")
	if len(got) != 1 || got[0] != (reading{Region: "r", Measured: 24.01, Truth: 24}) {
		t.Errorf("got %v, want only the complete reading", got)
	}
}

func TestAnOldImageThatArrivesNowConfirmsNothing(t *testing.T) {
	n := newNode(t)
	n.apply("t", ring, typed)
	n.want("a", "")
	show := func(age, uncertainty time.Duration) error {
		n.seq++
		e := storetest.Entry(n.seq, inspection.Pass)
		e.Received = n.store.WallClock()
		e.Frame.Capture = inspection.Capture{Received: time.Now(), Age: age, Uncertainty: uncertainty}
		must(t, n.store.Commit(t.Context(), []inspection.Entry{e}))
		stored, err := n.store.Get(t.Context(), e.Key.ID())
		must(t, err)
		n.shown = &inspection.Result{Frame: n.job("b").Frame, Received: stored.Received, Number: stored.Number}
		return n.show("b", 0)
	}
	for _, err := range []error{show(3*time.Hour, 0), show(0, 3*time.Hour)} {
		if err == nil || !strings.Contains(err.Error(), "2 hours old") {
			t.Errorf("got %v, want a refusal of the old image", err)
		}
	}
	must(t, show(time.Hour, 0))
	n.restart()
	holding, _ := n.survey("part")
	want := n.shown.Received.Add(-time.Hour).Truncate(time.Second)
	if b := holding[len(holding)-1]; !b.Taken.Equal(want) || len(b.Readings) != 1 {
		t.Errorf("got %+v, want a reading from an image of %v", b, want)
	}
}
