package images

import (
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func TestOnlyUnjudgedAndPassedImagesWait(t *testing.T) {
	q := queue{limit: 1600, deferLimit: 400}
	now := time.Unix(1000, 0)
	add := func(seq uint64, size int, p Pending) {
		p.Key.Seq = seq
		p.Data = inspection.NewBuffer(nil, make([]byte, size))
		q.add(p, now)
	}
	expect := func(when string, busy bool, want ...uint64) {
		t.Helper()
		var got []uint64
		for p, ok, _ := q.take(busy, now); ok; p, ok, _ = q.take(busy, now) {
			got = append(got, p.Key.Seq)
			q.bytes -= int64(p.Data.Len())
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: images %v are written, want %v", when, got, want)
		}
	}
	pass := Pending{Verdict: inspection.Pass}
	unjudged := Pending{Verdict: inspection.Fail, Unjudged: true}
	defect := Pending{Verdict: inspection.Review}

	add(1, 100, pass)
	add(2, 100, unjudged)
	add(3, 10, defect)
	add(4, 10, Pending{Verdict: inspection.Pass, SpotCheck: true})
	// This is the image of a challenge part.
	add(5, 10, Pending{Unjudged: true, SpotCheck: true})
	add(6, 10, Pending{Verdict: inspection.Pass, Simulated: true})
	expect("while frames are queued", true, 3, 4, 5, 6)
	now = now.Add(time.Second)
	add(7, 250, pass)
	expect("beyond a quarter of the queue", true, 1)
	now = now.Add(maxDeferral - time.Second)
	expect("after the longest wait", true, 2)
	expect("on an idle node", false, 7)

	add(8, 100, pass)
	add(9, 5000, pass)
	expect("a huge image behind one that waits", true, 8, 9)

	add(10, 500, unjudged)
	add(11, 500, pass)
	add(12, 500, unjudged)
	add(13, 500, defect)
	add(14, 500, defect)
	if got := seqs(q.evicted); !slices.Equal(got, []uint64{11, 10}) {
		t.Errorf("a full queue shed %v, want the passed image 11 and then the unjudged image 10", got)
	}
	expect("when the disk is behind", false, 13, 14, 12)
}
