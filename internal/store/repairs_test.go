package store_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// notJudged is the verdict that tests use for a frame that no model has judged.
const notJudged = inspection.Undetermined

// run advances the clock by a minute, and then stores a new run of part A with one view.
func (s *station) run(view string, v inspection.Verdict) inspection.ResultID {
	s.t.Helper()
	s.wait(time.Minute)
	im := s.take("", v)
	im.view = view
	return s.send(im, byAge)
}

// refuses checks that the interlock refuses part A, and that its explanation tells the user to take the given step.
func (s *station) refuses(step string) {
	s.t.Helper()
	if got := s.ask("A"); got.Allowed() || !strings.Contains(got.Why(), step) {
		s.t.Fatalf("the interlock says %v (%s), want no, and %q", got.Allowed(), got.Why(), step)
	}
}

func (s *station) wantQueue(n int) {
	s.t.Helper()
	page, err := s.store.List(background, inspection.Query{Open: true})
	s.must(err)
	if len(page.Results) != n {
		s.t.Fatalf("%d frames wait for review, want %d", len(page.Results), n)
	}
}

func (s *station) allowRetests(n int) {
	s.maxRetests = n
	s.restart(0)
}

func (s *station) yield() stats.Parts {
	s.t.Helper()
	sums, err := s.store.ReadStatistics(background,
		stats.Query{From: time.Now().Add(-time.Hour), To: time.Now().Add(time.Hour), By: stats.ByLine})
	s.must(err)
	var total stats.Parts
	for _, row := range sums.Rows {
		for i, n := range row.Parts.Counters() {
			*total.Counters()[i] += *n
		}
	}
	return total
}

func runScenarios(t *testing.T, scenarios map[string]func(s *station)) {
	template := emptyStore(t)
	for name, scenario := range scenarios {
		t.Run(name, func(t *testing.T) { atStation(t, template, scenario) })
	}
}

func TestAFindingStandsUntilItsRepair(t *testing.T) {
	if testing.Short() {
		t.Skip("plays many scenarios")
	}
	runScenarios(t, map[string]func(s *station){
		"the other side passes": func(s *station) {
			s.run("bottom", bad)
			s.run("top", good)
			s.refuses("view bottom of run 1 has a defect: decide it on the review page, or record its repair")
			s.wantQueue(1)
			s.repair()
			s.run("top", good)
			s.refuses("take a new image of view bottom")
			s.run("bottom", good)
			s.want(true, "the repaired side is good")
			s.wantQueue(0)
		},
		"both sides fail, and are measured again one by one": func(s *station) {
			s.run("top", bad)
			im := s.take("", bad)
			im.view = "bottom"
			s.send(im, byAge)
			s.repair()
			s.run("top", good)
			s.refuses("view bottom")
			s.run("bottom", good)
			s.want(true, "both sides are good")
		},
		"one camera sees both sides, each under its recipe": func(s *station) {
			side := func(recipe string, v inspection.Verdict) {
				im := s.take("", v)
				im.view = "cam"
				im.recipe = recipe
				s.send(im, byAge)
			}
			side("top", good)
			side("bottom", bad)
			s.repair()
			side("top", good)
			s.refuses(`view cam with recipe "bottom"`)
			side("bottom", good)
			s.want(true, "the repaired side is good")
		},
		"a frozen camera shows another part's defect": func(s *station) {
			im := s.take("", bad)
			im.frozen = true
			s.send(im, byAge)
			s.refuses("measure it again")
			s.run("", good)
			s.want(true, "the part itself was never seen with a defect")
		},
		"the serial is bound later, and the run id comes again": func(s *station) {
			for _, verdict := range []inspection.Verdict{bad, good} {
				s.wait(time.Minute)
				im := s.take("1", verdict)
				im.serial = ""
				_, err := s.store.SetSerial(background, s.send(im, byAge), "A")
				s.must(err)
				s.want(verdict == good, "the repair lies between the runs")
				s.repair()
			}
		},
		"five FAILs and one good image": func(s *station) {
			for range 5 {
				s.run("", bad)
			}
			s.run("", good)
			s.refuses("record its repair")
			s.wantQueue(5)
			s.repair()
			s.refuses("a repair is recorded")
			s.run("", good)
			s.want(true, "one repair covers all")
		},
		"more FAILs than one change looks at": func(s *station) {
			for range trace.MaxUnresolvedFindings + 5 {
				s.run("", bad)
			}
			s.repair()
			s.run("", good)
			s.refuses("record its repair")
			s.repair()
			s.run("", good)
			s.want(true, "the second repair reaches the rest")
		},
		"a false call on the earlier run": func(s *station) {
			first := s.run("", bad)
			second := s.run("", good)
			s.decide(second, inspection.JudgedGood)
			s.want(false, "the operator has not seen the defect")
			s.decide(first, inspection.JudgedGood)
			s.want(true, "the defect was a false call")
		},
		"a hold outlasts a repair": func(s *station) {
			held := s.run("", bad)
			s.decide(held, inspection.Inconclusive)
			s.repair()
			s.run("", good)
			s.refuses("run 1 is on hold: decide it")
			s.decide(held, inspection.JudgedGood)
			s.want(true, "the hold is decided")
		},
		"an operator rejects a run that was cleared": func(s *station) {
			first := s.run("", bad)
			for range 2 {
				s.repair()
				s.run("", good)
				s.want(true, "it is repaired")
				s.decide(first, inspection.JudgedBad)
				s.refuses("an operator marked run 1 as bad: record its repair")
				s.run("", good)
				s.want(false, "the repair was before the rejection")
			}
		},
		"a rejection is undone": func(s *station) {
			first := s.run("", bad)
			s.repair()
			s.run("", good)
			_, err := s.store.Dispose(background, first,
				inspection.Disposition{ID: "1", Kind: inspection.JudgedBad, Operator: "op"},
				inspection.Disposition{ID: "2", Kind: inspection.Inconclusive, Operator: "op"})
			s.must(err)
			for _, of := range []string{"2", "1"} {
				s.want(false, "a decision stands")
				_, err = s.store.Dispose(background, first,
					inspection.Disposition{ID: "undo" + of, Kind: inspection.Withdrawn, Of: of, Operator: "op"})
				s.must(err)
			}
			s.want(true, "the repair still counts")
		},
		"an operator rejects an earlier good run": func(s *station) {
			first := s.run("", good)
			s.run("", good)
			s.run("", good)
			s.decide(first, inspection.JudgedBad)
			s.refuses("an operator marked run 1 as bad")
		},
		"the image was taken before the repair": func(s *station) {
			s.run("", bad)
			s.wait(time.Minute)
			early := s.take("", good)
			s.repair()
			s.send(early, byAge)
			s.refuses("take a new image")
		},
		"the repair was before the defect": func(s *station) {
			s.run("", good)
			s.repair()
			s.run("", bad)
			s.run("", good)
			s.refuses("record its repair")
		},
		"a retry of the repair comes after the next defect": func(s *station) {
			s.run("", bad)
			for _, verdict := range []inspection.Verdict{bad, good} {
				_, err := s.store.Repair(background, trace.Repair{ID: "R1", Serial: "A", By: "Li"})
				s.must(err)
				s.run("", verdict)
			}
			s.refuses("run 2 has a defect")
		},
		"the run that cleared it fails later": func(s *station) {
			s.run("bottom", bad)
			s.repair()
			s.run("bottom", good)
			fallback := inspection.Announcement{Verdict: notJudged, Source: inspection.SourceCamera}
			key := storetest.Key(s.seq)
			key.Session = "one"
			s.run("top", good)
			s.want(true, "it is repaired")
			s.must(s.store.Commit(background, []inspection.Entry{{Key: key, Announcement: &fallback}}))
			s.refuses("view bottom")
		},
		"a run without inspection follows": func(s *station) {
			s.run("", bad)
			s.repair()
			s.run("", good)
			s.run("", notJudged)
			s.refuses("measure it again")
			s.run("", good)
			s.want(true, "any later run ends a fallback")
		},
		"the part comes back at once": func(s *station) {
			for _, run := range []string{"", "7"} {
				s.wait(time.Minute)
				s.measure(run, bad)
				s.repair()
				s.measure(run, good)
				s.want(true, "a repair ends the run")
			}
		},
		"the node restarts in between": func(s *station) {
			s.run("", bad)
			s.restart(time.Hour)
			s.run("", good)
			s.want(false, "nobody repaired it")
			s.repair()
			s.nodeSkew = to1970
			s.restart(time.Hour)
			s.run("", good)
			s.want(true, "it is repaired")
		},
	})
}

func TestRetestsClearOnlyCalledDefects(t *testing.T) {
	runScenarios(t, map[string]func(s *station){
		"the last retest passes": func(s *station) {
			s.allowRetests(2)
			s.run("bottom", bad)
			s.run("top", good) // Inspecting the top does not count as a retest of the bottom.
			s.run("bottom", bad)
			s.run("bottom", good)
			s.want(true, "the second retest is good")
			if got := s.yield(); got.Retested != 1 || got.FirstRuns != 1 || got.FirstGood != 0 || got.Fail != 2 {
				s.t.Errorf("got %+v, want one retested part, which was not good at first, and two FAILs", got)
			}
		},
		"one retest too many": func(s *station) {
			s.allowRetests(2)
			for range 3 {
				s.run("", bad)
			}
			s.run("", good)
			s.refuses("run 1 has a defect")
		},
		"the PLC still holds the serial": func(s *station) {
			s.allowRetests(10)
			s.measure("0", bad)
			for run := 1; run < 20; run++ {
				s.wait(trace.RetestSpacing - time.Second)
				s.measure(fmt.Sprint(run), good)
				s.want(false, "the next part follows too soon to be a retest")
			}
		},
		"an operator rejected it": func(s *station) {
			s.allowRetests(2)
			s.decide(s.run("", bad), inspection.JudgedBad)
			s.run("", good)
			s.refuses("record its repair")
		},
		"it is on hold": func(s *station) {
			s.allowRetests(2)
			s.decide(s.run("", bad), inspection.Inconclusive)
			s.run("", good)
			s.refuses("on hold")
		},
	})
}

func TestEachRunOfACarrierIsANewPart(t *testing.T) {
	atStation(t, emptyStore(t), func(s *station) {
		s.carriers = []string{"L1/S1"}
		s.maxRuns = 2
		s.restart(0)
		for _, verdict := range []inspection.Verdict{bad, good, notJudged, good, bad} {
			s.run("", verdict)
			s.want(verdict == good, "the carrier has a new part")
		}
		s.wantQueue(3)
		if got := s.yield(); got.FirstRuns != 5 || got.FirstPass != 2 {
			s.t.Errorf("got %+v, want 2 of 5 first runs", got)
		}

		s.wait(time.Minute)
		im := s.measure("6", good)
		im.run = "7"
		im.verdict = notJudged
		im.frozen = true
		s.wait(time.Minute)
		s.upload(im, undated)
		s.want(false, "the camera is frozen, and the carrier has a new part")
		earlier := interlock.Question{Line: "L1", Station: "S1", RunID: "6"}
		got, err := interlocktest.Over(s.store).Check(background, earlier)
		s.must(err)
		if !got.Allowed() {
			s.t.Errorf("the part before, on its way to the ejector: %s", got.Why())
		}
	})
}

func TestAResentImageCountsIfNobodyJudgedIt(t *testing.T) {
	resend := func(s *station, im image) {
		im.verdict = good
		s.upload(im, undated)
	}
	runScenarios(t, map[string]func(s *station){
		"at once, and much later": func(s *station) {
			for _, pause := range []time.Duration{time.Second, time.Hour} {
				s.wait(time.Minute)
				im := s.measure("", notJudged)
				s.wait(pause)
				resend(s, im)
				s.want(true, "a model has judged it now")
				s.wantQueue(0)
			}
		},
		"one of two views": func(s *station) {
			s.views = []string{"", "bottom"}
			im := s.measure("", notJudged)
			other := s.take("", good)
			other.view = "bottom"
			s.send(other, byAge)
			s.wait(time.Hour)
			resend(s, im)
			s.want(true, "it completes its own run")
		},
		"a model has judged it": func(s *station) {
			im := s.measure("", bad)
			s.repair()
			resend(s, im)
			s.want(false, "the image is not new")
		},
		"an operator has judged it": func(s *station) {
			im := s.take("", notJudged)
			s.decide(s.send(im, byAge), inspection.JudgedBad)
			resend(s, im)
			s.want(false, "the rejection stands")
		},
		"it is older than the repair": func(s *station) {
			s.run("", bad)
			s.wait(time.Minute)
			im := s.measure("", notJudged)
			s.repair()
			s.wait(time.Minute)
			resend(s, im)
			s.refuses("take a new image")
		},
		"it is older than a run without inspection": func(s *station) {
			im := s.measure("", notJudged)
			s.run("", notJudged)
			s.wait(time.Minute)
			resend(s, im)
			s.want(false, "the newest run is not inspected")
		},
	})
}

func TestABoundRunIDServesOnePart(t *testing.T) {
	unread := func(s *station, view string) inspection.ResultID {
		im := s.take("1", good)
		im.serial = ""
		im.view = view
		return s.send(im, byAge)
	}
	bind := func(s *station, id inspection.ResultID, serial string) {
		_, err := s.store.SetSerial(background, id, serial)
		s.must(err)
	}
	runScenarios(t, map[string]func(s *station){
		"its own late view counts": func(s *station) {
			s.views = []string{"top", "bottom"}
			bind(s, unread(s, "top"), "A")
			s.wait(20 * time.Second)
			unread(s, "bottom")
			s.want(true, "both views are there")
		},
		"the next part comes at once": func(s *station) {
			s.views = []string{"top", "bottom"}
			bind(s, unread(s, "top"), "A")
			next := unread(s, "top")
			unread(s, "bottom")
			s.refuses("view bottom is missing")
			bind(s, next, "B")
			if got := s.ask("B"); !got.Allowed() {
				s.t.Errorf("the next part: %s", got.Why())
			}
		},
		"the id has expired": func(s *station) {
			s.views = []string{"top", "bottom"}
			bind(s, unread(s, "top"), "A")
			s.wait(time.Minute)
			unread(s, "bottom")
			s.refuses("view bottom is missing")
		},
		"the id expires before it is bound": func(s *station) {
			s.views = []string{"top", "bottom"}
			first := unread(s, "top")
			s.wait(time.Minute)
			unread(s, "bottom")
			bind(s, first, "A")
			s.refuses("view bottom is missing")
		},
	})
}

func TestGoodIsRefusedForAFrozenImage(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	e := storetest.Entry(1, inspection.Undetermined)
	e.Judgement.Source = inspection.SourceRule
	e.Judgement.Reason = inspection.ReasonRepeatedImage
	if err := s.Commit(t.Context(), []inspection.Entry{e}); err != nil {
		t.Fatal(err)
	}
	d := inspection.Disposition{ID: "1", Kind: inspection.JudgedGood, Operator: "op"}
	_, ofFrame := s.Dispose(t.Context(), e.Key.ID(), d)
	_, ofPart := s.DisposePart(t.Context(), e.Key.ID(), d)
	if !errors.Is(ofFrame, inspection.ErrRefused) || !errors.Is(ofPart, inspection.ErrRefused) {
		t.Errorf("got %v and %v, want ErrRefused", ofFrame, ofPart)
	}
	d.Bulk = "all"
	r, _ := s.Get(t.Context(), e.Key.ID())
	out, err := s.DisposeBulk(t.Context(), d, []inspection.BulkTarget{{ID: r.ID, Revision: r.Revision}}, true)
	if err != nil || len(out.Skipped) != 1 {
		t.Errorf("in bulk: got %+v, %v; want it skipped", out, err)
	}
}
