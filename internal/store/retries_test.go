package store_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// repairWithoutID records a repair of part A, and checks whether the store has taken it for a retry.
func repairWithoutID(s *store.Store, r trace.Repair, wantRepeated bool) error {
	r.Serial = "A"
	r.By = "Li"
	got, err := s.Repair(background, r)
	if err == nil && (got.Repeated != wantRepeated || len(got.Runs) == 0) {
		return fmt.Errorf("got %+v, want the part's runs and repeated: %v", got, wantRepeated)
	}
	return err
}

func TestAnIdenticalRepairIsARetryForTenMinutes(t *testing.T) {
	failsAgain := func(s *station) {
		s.run("", bad)
		s.wait(time.Second)
		s.must(repairWithoutID(s.store, trace.Repair{}, false))
		s.run("", bad)
		s.wait(time.Second)
	}
	scenarios := map[string]func(s *station){
		"also after a restart": func(s *station) {
			failsAgain(s)
			s.restart(8 * time.Minute)
			s.must(repairWithoutID(s.store, trace.Repair{}, true))
			s.run("", good)
			s.refuses("run 2 has a defect")
			s.must(repairWithoutID(s.store, trace.Repair{}, false))
			s.run("", good)
			s.want(true, "ten minutes have passed since the first repair")
		},
		"but not with the setting": func(s *station) {
			failsAgain(s)
			s.store.SetPartRules(store.PartRules{RepeatsCoverNewFailures: true})
			s.must(repairWithoutID(s.store, trace.Repair{}, false))
			s.run("", good)
			s.want(true, "every call is a repair")
		},
	}
	for name, other := range map[string]trace.Repair{
		"id":      {ID: "2"},
		"code":    {Code: "RESOLDER"},
		"note":    {Note: "once more"},
		"line":    {Line: "L1"},
		"station": {Station: "S1"},
		"key":     {RecordedBy: "bench-2"},
	} {
		scenarios["but not with another "+name] = func(s *station) {
			failsAgain(s)
			s.must(repairWithoutID(s.store, other, false))
			s.run("", good)
			s.want(true, "it is a second repair")
		}
	}
	runScenarios(t, scenarios)
}

func TestARetriedRepairIsFoundBehindAnotherProductsRun(t *testing.T) {
	f := &factory{t: t, s: storetest.Open(t, t.TempDir())}
	f.countSerialsPerProduct()
	f.inspect("AOI", "A", bad, withGTIN("pump"))
	f.must(repairWithoutID(f.s, trace.Repair{}, false))
	f.inspect("AOI", "A", good, withGTIN("valve"))
	f.inspect("AOI", "A", bad, withGTIN("pump"))
	f.must(repairWithoutID(f.s, trace.Repair{}, true))
	f.inspect("AOI", "A", good, withGTIN("pump"))
	f.passesAt("A", "")
}

func TestIntegrationAnotherNodeRecognisesARetry(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := storetest.OpenShared(t, db, "a")
	b := storetest.OpenShared(t, db, "b")
	f := &factory{t: t, s: a}
	f.inspect("AOI", "A", bad)
	f.must(repairWithoutID(a, trace.Repair{}, false))
	f.inspect("TWIN", "A", bad)
	f.must(repairWithoutID(b, trace.Repair{}, true))
	f.inspect("TWIN", "A", good)
	f.passesAt("A", "")

	c := &challengedStation{t: t, s: a, interlock: b, seq: f.seq}
	w := c.failAgainAfterAWaiver()
	err := b.WaiveChallenges(t.Context(), w)
	if !errors.Is(err, inspection.ErrStale) || !strings.Contains(err.Error(), "repeats a waiver") {
		t.Errorf("got %v, want the waiver refused as a retry", err)
	}
}

// failAgainAfterAWaiver fails a challenge, waives it, and fails another one. It returns the waiver.
func (c *challengedStation) failAgainAfterAWaiver() trace.ChallengeWaiver {
	c.t.Helper()
	c.release("every: 8h")
	key := c.inspect("BAD", inspection.Pass).Frame.Key
	w := trace.ChallengeWaiver{Line: key.Line, Station: key.Station, By: "ana", Reason: "lost"}
	noError(c.t, c.s.WaiveChallenges(c.t.Context(), w))
	c.inspect("OK", inspection.Fail)
	return w
}

func TestAnIdenticalWaiverIsARetryForTenMinutes(t *testing.T) {
	template := emptyStore(t)
	for name, makeNew := range map[string]func(*challengedStation, *trace.ChallengeWaiver){
		"another reason": func(_ *challengedStation, w *trace.ChallengeWaiver) { w.Reason = "dusty" },
		"another person": func(_ *challengedStation, w *trace.ChallengeWaiver) { w.By = "bo" },
		"ten minutes":    func(*challengedStation, *trace.ChallengeWaiver) { <-time.After(2 * time.Minute) },
		"the etags": func(c *challengedStation, w *trace.ChallengeWaiver) {
			w.ETags = []string{c.want(trace.PhaseFailed, true).ETag}
		},
		"the setting": func(c *challengedStation, _ *trace.ChallengeWaiver) {
			c.s.SetPartRules(store.PartRules{RepeatsCoverNewFailures: true})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				noError(t, os.CopyFS(dir, os.DirFS(template)))
				s := storetest.Open(t, dir)
				c := &challengedStation{t: t, s: s, interlock: s}
				w := c.failAgainAfterAWaiver()
				<-time.After(9 * time.Minute)
				if err := s.WaiveChallenges(t.Context(), w); !errors.Is(err, inspection.ErrStale) {
					t.Errorf("got %v, want ErrStale", err)
				}
				c.want(trace.PhaseFailed, true)
				makeNew(c, &w)
				noError(t, s.WaiveChallenges(t.Context(), w))
				c.want(trace.PhaseGood, false)
			})
		})
	}
}
