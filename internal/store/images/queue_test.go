package images

import (
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func TestOnlyPassedImagesAndThoseOfAnOverloadWait(t *testing.T) {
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
	unjudged := Pending{Verdict: inspection.Fail, Late: true}
	dark := Pending{Verdict: inspection.Undetermined}
	defect := Pending{Verdict: inspection.Review, HasDefect: true}

	for range overloadFrames - 1 {
		add(0, 10, unjudged)
		expect("a few late frames on a busy node", true, 0)
	}
	add(0, 10, dark)
	expect("a frame that more time would not have helped", true, 0)

	add(1, 100, pass)
	add(2, 100, unjudged)
	add(3, 10, defect)
	add(4, 10, Pending{Verdict: inspection.Pass, SpotCheck: true})
	// This is the image of a challenge part.
	add(5, 10, Pending{Late: true, SpotCheck: true})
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

	add(15, 10, unjudged)
	expect("after the overload", true, 15)
	for seq := uint64(16); seq <= 18; seq++ {
		add(seq, 500, dark)
	}
	add(19, 500, defect)
	expect("a defect in a flood of dark images", true, 19, 17, 18)
}

func TestOtherImagesLeaveRoomOnTheDiskForEvidence(t *testing.T) {
	im := &Store{reserveFile: &reserveFile{allocated: true}}
	im.minFree.Store(1000)
	im.canEvict.Store(true)
	fits := func(free int64, of priority) bool { return im.noSpaceCause(free, 100, of) == "" }
	if !fits(600, priorityStopped) || fits(599, priorityStopped) {
		t.Error("an ordinary image must take the free space down to half of the reserve, and no further")
	}
	if !fits(350, priorityEvidence) || fits(349, priorityEvidence) {
		t.Error("evidence must take the free space down to a quarter of the reserve, and no further")
	}
}
