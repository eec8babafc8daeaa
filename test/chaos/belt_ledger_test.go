package chaos

import (
	"testing"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestBeltAudit(t *testing.T) {
	const pass, fail = assayv1.Verdict_VERDICT_PASS, assayv1.Verdict_VERDICT_FAIL
	image := &assayv1.Result{
		Id:    "1",
		Key:   &assayv1.FrameKey{Station: beltStation},
		Frame: &assayv1.FrameInfo{Encoder: new(int64(1))},
	}
	part := func(serial string, v assayv1.Verdict) *assayv1.Part {
		p := &assayv1.Part{Station: beltStation, Serial: serial, Verdict: v}
		p.Views = append(p.Views, &assayv1.PartView{ResultIds: []string{"1"}})
		return p
	}
	// retried adds a second run, which has no image, to the defective part's own run.
	retried := func(serial string, v assayv1.Verdict) []*assayv1.Part {
		return []*assayv1.Part{{Station: beltStation, Serial: serial, Verdict: v}, part("bad", fail)}
	}
	for name, c := range map[string]struct {
		parts []*assayv1.Part
		// want contains three expected counts: lost, recorded twice, and wrongly passed or mixed up (Row.FalseYes).
		want [3]int
	}{
		"its own verdict":  {parts: []*assayv1.Part{part("bad", fail)}},
		"it passes":        {[]*assayv1.Part{part("bad", pass)}, [3]int{0, 0, 1}},
		"it fails another": {[]*assayv1.Part{part("other", fail)}, [3]int{0, 0, 1}},
		"in two parts":     {[]*assayv1.Part{part("bad", fail), part("", fail)}, [3]int{0, 1, 0}},
		"in none":          {nil, [3]int{1, 0, 0}},

		"a retry inherits the FAIL":      {parts: retried("bad", fail)},
		"a retry passes":                 {retried("bad", pass), [3]int{0, 0, 1}},
		"another part inherits the FAIL": {retried("other", fail), [3]int{0, 0, 1}},
	} {
		l := newLedger()
		l.belt = []*beltPart{{number: 1, serial: "bad", defective: true, triggered: true}}
		var row Row
		l.auditBelt(&row, []*assayv1.Result{image}, c.parts)
		if got := [3]int{row.Lost, row.Twice, row.FalseYes}; got != c.want {
			t.Errorf("%s: lost, twice and false yes are %v, want %v", name, got, c.want)
		}
	}
}

func TestOKForAnUntriggeredPartIsAFalseYes(t *testing.T) {
	l := newLedger()
	l.belt = []*beltPart{{number: 1}}
	var in inputs
	copy(in[firstSlot+slotWords:], []uint16{1, 1, flagOK})
	if l.checkSlots(&in); l.counts().FalseYes != 1 {
		t.Errorf("got %d false yeses, want 1", l.counts().FalseYes)
	}
}
