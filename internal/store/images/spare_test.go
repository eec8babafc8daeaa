package images_test

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// keepWaitingParts records the images 1 to 11. Only the parts of the images 9 and 10 need no person, and image 11 is
// simulated.
func (n *agingNode) keepWaitingParts() {
	const pass, fail = inspection.Pass, inspection.Fail
	n.s.SetPartRules(store.PartRules{Carriers: []string{"L1/TRAYS"}})
	for i, frame := range []struct {
		station, serial, run string
		verdict              inspection.Verdict
	}{
		{"S1", "WAITS", "1", fail},
		{"S1", "WAITS", "1", pass},
		{"S2", "WAITS", "1", pass},
		{"S1", "HELD", "1", pass},
		{"S1", "", "unread", fail},
		{"S1", "", "unread", pass},
		{"S1", "NOT-JUDGED", "1", inspection.Undetermined},
		{"TRAYS", "TRAY", "1", fail},
		{"TRAYS", "TRAY", "2", pass},
		{"S1", "GOOD", "1", pass},
		{"S1", "WAITS", "1", fail},
	} {
		seq := uint64(i + 1)
		n.im.Keep(storetest.CommitWithImage(n.t, n.s, seq, frame.verdict, 100, func(e *inspection.Entry) {
			e.Received = n.now()
			e.Key.Station = frame.station
			e.Frame.Key = e.Key
			e.Frame.Serial = frame.serial
			e.Frame.RunID = frame.run
			e.Frame.Simulated = seq == 11
		}))
	}
	storetest.WaitUntil(n.t, "the images are kept", func() bool { return len(n.keptImages()) == 11 })
	n.decide(4, inspection.Inconclusive)
}

// keptImages returns the sequence numbers of the frames whose images are kept, in ascending order.
func (n *agingNode) keptImages() (seqs []uint64) {
	page, err := n.s.List(n.t.Context(), inspection.Query{Limit: 1000, Simulated: inspection.SimulatedInclude})
	noError(n.t, err)
	for _, r := range page.Results {
		if r.Image.State == inspection.ImageKept {
			seqs = append(seqs, r.Frame.Key.Seq)
		}
	}
	return slices.Sorted(slices.Values(seqs))
}

func (n *agingNode) wantKept(want ...uint64) {
	n.t.Helper()
	if got := n.keptImages(); !slices.Equal(got, want) {
		n.t.Errorf("got the images %v, want %v", got, want)
	}
}

func TestAgeSparesTheImagesOfWaitingParts(t *testing.T) { testSparedImages(t, postgres.Config{}) }

func TestIntegrationAgeSparesTheImagesOfWaitingParts(t *testing.T) {
	testSparedImages(t, pgtest.Database(t))
}

func testSparedImages(t *testing.T, db postgres.Config) {
	n := newAgingNode(t, db, "a", images.Config{Retention: images.Retention{PassDays: 7, Days: 90}.Fixed})
	n.keepWaitingParts()
	n.run(time.Hour)
	n.run(100 * aDay)
	n.wantKept(1, 2, 3, 4, 5, 6, 7, 8)

	n.decide(1, inspection.JudgedBad)
	n.decide(4, inspection.JudgedGood)
	n.run(time.Hour)
	n.wantKept(5, 6, 7, 8)
	if warnings := n.im.Warnings(); len(warnings) > 0 {
		t.Errorf("got the warnings %v, want none", warnings)
	}
}

func TestLackOfSpaceTakesASparedImageWithAWarning(t *testing.T) {
	n := newAgingNode(t, postgres.Config{}, "a", images.Config{Budget: 2500})
	n.keep(1, "GOOD", inspection.Pass)
	n.keep(2, "WAITS", inspection.Fail)
	n.keep(3, "WAITS", inspection.Pass)
	n.run(0)
	n.wantKept(2, 3)
	if warnings := n.im.Warnings(); len(warnings) > 0 {
		t.Errorf("after the image of a good part: got the warnings %v, want none", warnings)
	}
	n.keep(4, "LATER", inspection.Fail)
	n.run(0)
	n.wantKept(2, 4)
	if warnings := n.im.Warnings(); len(warnings) != 1 || warnings[0].Code != "OPEN_IMAGES_EVICTED" {
		t.Errorf("after the good view of a waiting part: got the warnings %v, want OPEN_IMAGES_EVICTED", warnings)
	}
}

func TestCountExpiring(t *testing.T) { testCountExpiring(t, postgres.Config{}) }

func TestIntegrationCountExpiring(t *testing.T) { testCountExpiring(t, pgtest.Database(t)) }

func testCountExpiring(t *testing.T, db postgres.Config) {
	n := newAgingNode(t, db, "a", images.Config{})
	n.keepWaitingParts()
	n.decide(1, inspection.JudgedBad)
	n.run(10 * aDay)
	for periods, want := range map[images.Retention][2]int64{
		{}:                                       {0, 0},
		{PassDays: 11, Days: 11, ResultDays: 11}: {0, 0},
		{Days: math.MaxInt}:                      {0, 0},
		{PassDays: 9}:                            {0, 5}, // the images 2, 3, 9, 10 and 11
		{Days: 9}:                                {0, 1},
		{PassDays: 9, ResultDays: 9}:             {11, 11}, // No image outlasts its result.
	} {
		results, files, err := n.s.CountExpiring(t.Context(), periods)
		if got := [2]int64{results, files}; err != nil || got != want {
			t.Errorf("%+v: got %v results and images (%v), want %v", periods, got, err, want)
		}
	}
}

func TestSparedImagesHideNoExpiredOnes(t *testing.T) {
	if testing.Short() {
		t.Skip("it writes more images than one search returns")
	}
	n := newAgingNode(t, postgres.Config{}, "a", images.Config{Retention: images.Retention{PassDays: 7}.Fixed})
	n.keep(1, "WAITS", inspection.Fail)
	const last = 230
	for seq := uint64(2); seq < last; seq++ {
		n.im.Keep(storetest.CommitWithImage(t, n.s, seq, inspection.Pass, 10, func(e *inspection.Entry) {
			e.Frame.Serial = "WAITS"
		}))
	}
	n.keep(last, "GOOD", inspection.Pass)
	storetest.WaitUntil(t, "the images are kept", func() bool { return len(n.keptImages()) == last })
	n.run(time.Hour)
	n.run(100 * aDay)
	if kept := n.keptImages(); len(kept) != last-1 || slices.Contains(kept, last) {
		t.Errorf("got the images %v, want all but the last", kept)
	}
}
