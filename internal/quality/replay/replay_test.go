package replay

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/storetest"
	"github.com/assay-vision/assay/models"
)

var suite = map[string]func(*testing.T, *plant){
	"ImageOfAnAbsentNodeIsLeftOut":      imageOfAnAbsentNodeIsLeftOut,
	"AbsentNodeIsNotAskedForImages":     absentNodeIsNotAskedForImages,
	"ReportComparesBothSides":           reportComparesBothSides,
	"FilterListsPagesAndUsesTheRecord":  filterListsPagesAndUsesTheRecord,
	"NodesShareTheImagesAndRepeatNone":  nodesShareTheImagesAndRepeatNone,
	"DeadNodesImagesGoToAnother":        deadNodesImagesGoToAnother,
	"ImagesThatKillNodesAreGivenUp":     imagesThatKillNodesAreGivenUp,
	"StoppedNodeGivesItsImagesBack":     stoppedNodeGivesItsImagesBack,
	"DraftThatCannotLoadFailsItsReplay": draftThatCannotLoadFailsItsReplay,
	"DeadlyDraftIsNotLoadedAgain":       deadlyDraftIsNotLoadedAgain,
	"GateGoesOnWhereItStopped":          gateGoesOnWhereItStopped,
	"OnlyAnIndependentDefectProves":     onlyAnIndependentDefectProves,
	"OldReplaysGoUnlessCited":           oldReplaysGoUnlessCited,
}

func TestReplays(t *testing.T) {
	for name, test := range suite {
		t.Run(name, func(t *testing.T) { test(t, onSQLite(t)) })
	}
}

func TestIntegrationReplaysOnPostgres(t *testing.T) {
	for name, test := range suite {
		t.Run(name, func(t *testing.T) { test(t, onPostgres(t)) })
	}
}

func reportComparesBothSides(t *testing.T, p *plant) {
	var tries atomic.Int32
	p.read = func(text string) error {
		switch name := strings.Fields(text)[0]; {
		case name == "gone":
			return inspection.ErrNotFound
		case name == "away", name == "back" && tries.Add(1) < 3:
			return inspection.ErrNotReady
		}
		return nil
	}
	s := p.service("a")
	p.work(s)
	r, err := s.Run(t.Context(), request(
		item(inspection.TestDefect, "found FAIL REVIEW"),
		item(inspection.TestDefect, "lost PASS FAIL"),
		item(inspection.TestEscape, "escape PASS PASS"),
		item(inspection.TestDefect, "refused UNDETERMINED FAIL"),
		item(inspection.TestDefect, "gone FAIL FAIL"),
		item(inspection.TestDefect, "away FAIL FAIL"),
		item(inspection.TestGood, "back PASS PASS"),
		item(inspection.TestGood, "blurred UNDETERMINED PASS"),
		item(inspection.TestUndecided, "unknown PASS PASS"),
	))
	must(t, err)
	all := Comparison{
		Good:      2,
		Defective: 4,
		Undecided: 1,
		Draft: Score{
			Escapes:    stats.RateOf(2, 3),
			FalseCalls: stats.RateOf(1, 2),
			Refused:    1,
			Passed:     4,
			Missed:     2,
		},
		Baseline: Score{Escapes: stats.RateOf(1, 4), FalseCalls: stats.RateOf(0, 2), Passed: 4, Missed: 1},
	}
	none := Score{Escapes: stats.RateOf(0, 0), FalseCalls: stats.RateOf(0, 0)}
	const took = 3 * time.Millisecond
	latency := Latency{Images: 7, P50: took, P99: took, Max: took, Budget: 10 * time.Millisecond}
	want := Report{
		Images:          9,
		Missing:         1,
		Unjudged:        1,
		Changed:         4,
		Lost:            1,
		Unseen:          all,
		Learned:         Comparison{Draft: none, Baseline: none},
		All:             all,
		DraftLatency:    latency,
		BaselineLatency: latency,
	}
	if *r.Report != want {
		t.Errorf("got  %+v\nwant %+v", *r.Report, want)
	}
	named := p.images(s, r.ID, ImageMissing, ImageUnjudged)
	if len(named) != 2 || named[0].N != 5 || named[0].State != ImageMissing || named[1].Problem == "" {
		t.Errorf("got %+v, want the missing image and the one whose node stayed away", named)
	}
	storetest.WaitUntil(t, "the draft is freed", func() bool { return p.loaded.Load() == 0 })
}

func imageOfAnAbsentNodeIsLeftOut(t *testing.T, p *plant) {
	ctx := t.Context()
	s := p.service("a")
	e := storetest.Entry(1, inspection.Pass)
	e.Image.State = inspection.ImagePending
	must(t, s.deps.Store.Commit(ctx, []inspection.Entry{e}))
	frame, err := s.deps.Store.Get(ctx, e.Key.ID())
	must(t, err)
	for _, away := range []map[string]time.Time{{frame.Image.Node: {}}, nil} {
		s.awayNodes = func(context.Context) (map[string]time.Time, error) { return away, nil }
		id := NewID()
		for range 2 { // Start the same replay twice, as two nodes might.
			must(t, s.FollowUp(ctx, id, Replay{Request: request()}, []inspection.Result{frame}))
		}
		stop := p.work(s)
		p.wait(s, id, Done)
		stop()
		isAway := len(away) > 0
		if got := p.images(s, id); len(got) != 1 || got[0].Away != isAway || (got[0].Draft == nil) != isAway {
			t.Errorf("with the nodes %v away: got %+v", away, got)
		}
	}
}

// A node without its database accepts a request for an image, and then lets the request time out. A replay that asked
// for each image would keep a containment waiting for minutes.
func absentNodeIsNotAskedForImages(t *testing.T, p *plant) {
	ctx := t.Context()
	s := p.service("a")
	entries := []inspection.Entry{storetest.Entry(1, inspection.Pass), storetest.Entry(2, inspection.Pass)}
	must(t, s.deps.Store.Commit(ctx, entries))
	var frames []inspection.Result
	for _, e := range entries {
		written := images.StateChange{
			ID:     e.Key.ID(),
			From:   inspection.ImagePending,
			To:     inspection.ImageKept,
			Ref:    "file",
			SHA256: strings.Repeat("0", 64),
		}
		must(t, s.deps.Store.ImageIndex().ChangeStates(ctx, []images.StateChange{written}))
		frame, err := s.deps.Store.Get(ctx, e.Key.ID())
		must(t, err)
		frames = append(frames, frame)
	}
	s.awayNodes = func(context.Context) (map[string]time.Time, error) {
		return map[string]time.Time{frames[0].Image.Node: {}}, nil
	}
	fromBucket := s.deps.ResultImage
	s.deps.LocalImage = func(ctx context.Context, id inspection.ResultID) (inspection.Image, error) {
		if id == frames[0].ID {
			return fromBucket(ctx, id)
		}
		return inspection.Image{}, inspection.ErrNotReady
	}
	s.deps.ResultImage = func(context.Context, inspection.ResultID) (inspection.Image, error) {
		t.Error("the replay asked the node that is away")
		return inspection.Image{}, inspection.ErrNotReady
	}
	id := NewID()
	must(t, s.FollowUp(ctx, id, Replay{Request: request()}, frames))
	p.work(s)
	p.wait(s, id, Done)
	if got := p.images(s, id); len(got) != 2 || got[0].Draft == nil || !got[1].Away {
		t.Errorf("got %+v, want the first image judged from the bucket, and the second left out", got)
	}
}

func filterListsPagesAndUsesTheRecord(t *testing.T, p *plant) {
	s := p.service("a")
	const frames = 2*pageSize + 10
	var entries []inspection.Entry
	for seq := range uint64(frames + 1) {
		e := storetest.Entry(seq+1, inspection.Pass)
		e.Received = time.Now().Add(-time.Hour)
		e.Frame.Recipe = "boards"
		e.Frame.Lot = "lot"
		e.Image.State = inspection.ImageEvicted
		switch seq {
		case 0:
			e.Image.State = inspection.ImagePending
			e.Judgement.Recipe = activeSide.Recipe
			e.Judgement.Model = activeSide.Model
		case frames - 1: // This frame was originally judged with an earlier revision of the recipe.
			e.Image.State = inspection.ImagePending
		case frames:
			e.Frame.Lot = "another"
		}
		entries = append(entries, e)
	}
	must(t, s.deps.Store.Commit(t.Context(), entries))
	req := request()
	req.Filter = &inspection.Query{Lot: "lot"}
	id := p.start(s, req)
	p.work(s)
	r := p.wait(s, id, Done)
	if r.Report.Images != frames || r.Report.Missing != frames-2 || r.Report.Changed != 2 {
		t.Errorf("got %+v, want %d images, of which 2 are kept and changed", r.Report, frames)
	}
	for i, im := range p.images(s, id, ImageChanged) {
		if again := p.timesJudged("active " + string(im.Result) + " FAIL PASS"); again != i || im.Recorded != (i == 0) {
			t.Errorf("image %d: the baseline judged it %d times, want %d", im.N, again, i)
		}
	}
}

func nodesShareTheImagesAndRepeatNone(t *testing.T, p *plant) {
	// Block each node until the other has started.
	begun := map[string]chan struct{}{"a": make(chan struct{}), "b": make(chan struct{})}
	begin := map[string]func(){}
	for name, c := range begun {
		begin[name] = sync.OnceFunc(func() { close(c) })
	}
	p.judging = func(ctx context.Context, node, _ string) error {
		begin[node]()
		for _, c := range begun {
			select {
			case <-c:
			case <-ctx.Done():
			}
		}
		return ctx.Err()
	}
	a := p.service("a")
	b := p.service("b")
	items := goodItems(pageSize + 50)
	id := p.start(a, request(items...))
	p.work(a)
	p.work(b)
	if r := p.wait(a, id, Done); r.Done != len(items) || r.Report.All.Good != len(items) {
		t.Errorf("got %d done and %+v, want %d", r.Done, r.Report, len(items))
	}
	if timed := p.wait(a, id, Done).Report.DraftLatency.Images; timed < firstTimed || timed > 50 {
		t.Errorf("%d images were timed, want a sample", timed)
	}
	for _, it := range items {
		if n := p.timesJudged("draft " + it.ID); n != 1 {
			t.Errorf("%s was judged %d times", it.ID, n)
		}
	}
}

func deadNodesImagesGoToAnother(t *testing.T, p *plant) {
	s := p.service("a")
	st := s.deps.Store
	id := p.start(s, request(goodItems(10)...))
	// Claim three images for node a, as if it had been working on them before a restart.
	_, err := st.ClaimReplayImages(t.Context(), id, "a", 3, time.Hour)
	must(t, err)
	hung, err := st.ClaimReplayImages(t.Context(), id, "hung", 3, 0)
	must(t, err)
	p.work(s)
	p.wait(s, id, Done)

	for i := range hung.Images {
		hung.Images[i].State = ImageMissing
	}
	must(t, st.FinishReplayClaim(t.Context(), hung, ""))
	if r := p.wait(s, id, Done); r.Done != 10 || len(p.images(s, id, ImageSame)) != 10 {
		t.Errorf("got %d done and %+v, want each outcome once", r.Done, p.images(s, id))
	}
}

func imagesThatKillNodesAreGivenUp(t *testing.T, p *plant) {
	s := p.service("a")
	st := s.deps.Store
	die := func(id string, want int) {
		c, err := st.ClaimReplayImages(t.Context(), id, "a", 2, time.Hour)
		if err != nil || len(c.Images) != want {
			t.Fatalf("claimed %d images, %v; want %d", len(c.Images), err, want)
		}
	}
	one := p.start(s, request(goodItems(5)...))
	two := p.start(s, request(goodItems(5)...))
	die(one, 2)
	die(two, 2)
	for range maxAbandoned - 1 {
		must(t, st.AbandonReplayClaims(t.Context(), one, "a"))
		must(t, st.AbandonReplayClaims(t.Context(), two, "a"))
		die(one, 1)
		die(two, 1)
		die(two, 1)
	}
	p.work(s)
	if r := p.wait(s, one, Done); r.Report.Unjudged != 1 || r.Report.All.Good != 4 {
		t.Errorf("got %+v, want one image given up", r.Report)
	}
	p.wait(s, two, Failed)
	if n := p.timesJudged("draft 1 PASS PASS"); n != 0 {
		t.Errorf("the image was judged %d more times", n)
	}
}

func stoppedNodeGivesItsImagesBack(t *testing.T, p *plant) {
	var waiting atomic.Bool
	p.judging = func(ctx context.Context, _, _ string) error {
		waiting.Store(true)
		<-ctx.Done()
		return ctx.Err()
	}
	s := p.service("a")
	id := p.start(s, request(goodItems(20)...))
	for range maxAbandoned {
		waiting.Store(false)
		stop := p.work(s)
		storetest.WaitUntil(t, "it judges", waiting.Load)
		stop()
	}
	if n := p.loaded.Load(); n != 0 {
		t.Errorf("%d sides stay loaded", n)
	}
	p.judging = nil
	p.work(s)
	if r := p.wait(s, id, Done); r.Report.All.Good != 20 {
		t.Errorf("got %+v, want all images judged", r.Report)
	}
}

func draftThatCannotLoadFailsItsReplay(t *testing.T, p *plant) {
	var fetches atomic.Int32
	p.load = func(_, digest string) error {
		if digest == "broken" {
			return errors.New("no such operator")
		}
		if digest == "draft" && fetches.Add(1) < 5 {
			return fmt.Errorf("%w: its holder is away", inspection.ErrNotReady)
		}
		return nil
	}
	s := p.service("a")
	p.work(s)
	req := request(item(inspection.TestDefect, "1 PASS PASS"))
	req.Draft = side("broken")
	_, err := s.Run(t.Context(), req)
	if err == nil || !strings.Contains(err.Error(), "node a cannot load it: no such") {
		t.Errorf("got %v, want the reason", err)
	}
	req.Draft = draftSide
	req.Baseline = side("broken")
	if r, err := s.Run(t.Context(), req); err != nil || r.Report.Lost != 1 || r.Report.All.Baseline.Escapes.Of != 0 {
		t.Errorf("with a broken baseline: got %+v, %v; want the draft's escape held against it", r.Report, err)
	}
}

func deadlyDraftIsNotLoadedAgain(t *testing.T, p *plant) {
	var loads atomic.Int32
	p.load = func(_, _ string) error {
		loads.Add(1)
		return nil
	}
	s := p.service("a")
	die := func(id string, nodes ...string) {
		for _, name := range nodes {
			_, err := s.deps.Store.EnterReplay(t.Context(), id, name)
			must(t, err)
		}
	}
	kept := p.start(s, request(goodItems(9)...))
	live := p.startLive(s, 1)
	die(kept, "a", "a")
	die(live, "a", "b", "b")
	stop := p.work(s)
	for id, want := range map[string]State{kept: Failed, live: Done} {
		if r := p.wait(s, id, want); !strings.Contains(r.Detail, errDeadly.Error()) || loads.Load() != 0 {
			t.Errorf("got %q after %d loads, want the reason and no load", r.Detail, loads.Load())
		}
	}
	stop()

	live = p.startLive(s, 1)
	die(live, "a") // Simulate one node crash, which must not end the replay.
	// Restart the worker more often than the crash limit allows. Clean shutdowns must not count as crashes.
	for range maxDeaths + 1 {
		stop := p.work(s)
		storetest.WaitUntil(t, "the draft is loaded", func() bool { return p.loaded.Load() == 2 })
		stop()
	}
}

type fixedSet struct {
	TestSets
	items []inspection.TestItem
}

func (f *fixedSet) Items(
	_ context.Context,
	name string,
	_ ...string,
) (testset.Set, []inspection.TestItem, error) {
	return testset.NewSet(name, f.items), f.items, nil
}

func gateGoesOnWhereItStopped(t *testing.T, p *plant) {
	set := &fixedSet{items: []inspection.TestItem{
		item(inspection.TestGood, "first PASS FAIL"),
		item(inspection.TestDefect, "slow FAIL FAIL"),
	}}
	p.TestSets = set
	s := p.service("a")
	req := request()
	req.TestSet = "boards"
	req.Purpose = ForRelease
	id := p.start(s, req)
	c, err := s.deps.Store.ClaimReplayImages(t.Context(), id, "b", 1, time.Hour)
	must(t, err)
	c.Images[0].State = ImageChanged
	c.Images[0].Draft = &inspection.Judgement{Verdict: inspection.Pass, Source: inspection.SourceModel}
	c.Images[0].Baseline = &inspection.Judgement{Verdict: inspection.Fail, Source: inspection.SourceModel}
	must(t, s.deps.Store.FinishReplayClaim(t.Context(), c, ""))
	_, err = s.Cancel(t.Context(), id, "a timeout")
	must(t, err)

	set.items[0].Kind = inspection.TestDefect
	p.work(s)
	for i, baseline := range []Side{activeSide, side("newer")} {
		req.Baseline = baseline
		r, err := s.Run(t.Context(), req)
		must(t, err)
		if n := p.timesJudged("draft first PASS FAIL"); n != i || r.Report.All.Defective != 2 || r.Report.Lost != 1-i {
			t.Errorf("against %s: judged %d times, with %+v", baseline.Recipe.Digest, n, r.Report)
		}
	}
}

func oldReplaysGoUnlessCited(t *testing.T, p *plant) {
	s := p.service("a")
	ctx := t.Context()
	old := p.start(s, request(goodItems(1200)...))
	cited := p.start(s, request(goodItems(1)...))
	running := p.start(s, request(goodItems(1)...))
	for _, id := range []string{old, cited, cited} {
		r, err := s.Cancel(ctx, id, "eve")
		if err != nil || !errors.Is(r.Err(), inspection.ErrRefused) {
			t.Fatalf("got %+v, %v; want it cancelled", r, err)
		}
	}
	must(t, s.Keep(ctx, cited))
	must(t, s.deps.Store.DeleteReplays(ctx, time.Now().Add(-time.Hour)))
	p.wait(s, old, Cancelled)
	must(t, s.deps.Store.DeleteReplays(ctx, time.Now().Add(time.Hour)))
	if err := s.Keep(ctx, old); !errors.Is(err, inspection.ErrNotFound) || len(p.images(s, old)) > 0 {
		t.Errorf("got %v and %d images, want the old replay gone", err, len(p.images(s, old)))
	}
	left, err := s.List(ctx, Query{DraftKey: draftSide.Key(), After: running})
	if err != nil || len(left) != 1 || left[0].ID != cited || !left[0].Kept {
		t.Errorf("got %+v, %v; want the cited replay after the running one", left, err)
	}
}

func TestLearnedImagesAreKnownByResultPartOrBytes(t *testing.T) {
	file := inspection.Image{Data: inspection.NewBuffer(nil, []byte("file"))}
	other := inspection.Image{Data: inspection.NewBuffer(nil, []byte("other"))}
	// A manifest of version 0.3.0 has only the start of a file's SHA-256.
	learned := LearnedImages{"id": true, "3b9c358f36f0a31b": true}
	frame := models.Checksums([]byte("frame"))
	for _, key := range models.ImageKeys(frame) {
		learned[key] = true
	}
	learned[models.PartKeys(inspection.Frame{Serial: "SN1"}, inspection.ImageInfo{})[0]] = true
	var sum reportBuilder
	for i, c := range []struct {
		im    ReplayImage
		image inspection.Image
		want  bool
	}{
		{ReplayImage{Result: "id"}, other, true},
		{ReplayImage{Result: "other view", Serial: "SN1"}, other, true},
		{ReplayImage{}, file, true},
		{ReplayImage{Result: "reduced", Image: inspection.ImageInfo{XXH128: frame.XXH128}}, other, true},
		{ReplayImage{Result: "new", Serial: "SN2"}, other, false},
	} {
		if c.im.Learned = learned.has(&c.im, c.image); c.im.Learned != c.want {
			t.Errorf("case %d: got %t, want %t", i, c.im.Learned, c.want)
		}
		c.im.State = ImageSame
		c.im.Truth = inspection.TruthGood
		sum.add(c.im)
	}
	if r := sum.report(); r.Learned.Good != 4 || r.Unseen.Good != 1 || r.All.Good != 5 {
		t.Errorf("got %+v, want 4 counted apart", r)
	}
}

func TestOneStallDoesNotMakeADraftSlow(t *testing.T) {
	p := onSQLite(t)
	s := p.service("a")
	p.work(s)
	r, err := s.Run(t.Context(), request(item(inspection.TestDefect, "stalled FAIL FAIL")))
	must(t, err)
	if got := r.Report; got.DraftLatency.OverBudget+got.BaselineLatency.OverBudget > 0 {
		t.Errorf("got %+v and %+v, want the times of the second run", got.DraftLatency, got.BaselineLatency)
	}
}
