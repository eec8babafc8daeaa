package store_test

import (
	"fmt"
	"maps"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// follower reads the events of parts, as a webhook does.
type follower struct {
	*challengedStation
	cursor uint64
}

// read lets both nodes publish, and returns the refusal's code in each new event, by STATION/SERIAL.
func (f *follower) read() map[string]string {
	f.t.Helper()
	noError(f.t, f.interlock.PublishSuspects(f.t.Context()))
	noError(f.t, f.s.PublishSuspects(f.t.Context()))
	runs, next, err := f.s.WithRefusals().Events(f.t.Context(), f.cursor, 0, trace.RunQuery{Limit: 1000})
	noError(f.t, err)
	f.cursor = next
	told := map[string]string{}
	for _, run := range runs {
		if run.IsChallengePart {
			continue
		}
		told[run.Station+"/"+run.Serial] = ""
		if run.Refusal != nil {
			told[run.Station+"/"+run.Serial] = run.Refusal.Code
		}
	}
	return told
}

func (f *follower) wantTold(when string, want map[string]string) {
	f.t.Helper()
	if got := f.read(); !maps.Equal(got, want) {
		f.t.Fatalf("%s: the follower is told %v, want %v", when, got, want)
	}
}

func atStationLast(e *inspection.Entry) {
	e.Key.Station = "last"
	e.Frame.Key = e.Key
	e.Frame.Recipe = "label"
	e.Judgement.Recipe = inspection.RecipeRef{Name: "label"}
}

func followerLearnsOfSuspects(c *challengedStation) {
	f := &follower{challengedStation: c}
	c.passChallenge()
	c.inspect("proven", inspection.Pass)
	c.passChallenge()
	const count = 130 // more than one batch
	suspects := func(code, atLast string) map[string]string {
		told := map[string]string{"last/P0": atLast}
		for i := range count {
			told[fmt.Sprint("S1/P", i)] = code
		}
		return told
	}
	for i := range count {
		c.inspect(fmt.Sprint("P", i), inspection.Pass)
	}
	c.inspect("P0", inspection.Pass, atStationLast)
	c.inspect("unrelated", inspection.Pass, atStationLast)
	f.read()

	c.inspect("BAD", inspection.Pass)
	f.wantTold("after the failure", suspects("STOPPED", "SUSPECT"))
	f.wantTold("without a change", nil)
	c.free(c.want(trace.PhaseFailed, true).Suspects[0])
	f.wantTold("after the waiver", suspects("STOPPED", ""))
	c.passChallenge()
	resumed := suspects("", "")
	delete(resumed, "last/P0")
	f.wantTold("after the station has resumed", resumed)

	c.inspect("second", inspection.Pass)
	f.read()
	c.inspect("BAD", inspection.Pass)
	f.wantTold("after the second failure", map[string]string{"S1/second": "STOPPED"})
	c.passChallenge()
	f.wantTold("while the part stays suspect", nil)
	c.free(c.wantSuspects(1)[0])
	f.wantTold("after the second waiver", map[string]string{"S1/second": ""})
}

func TestFollowerLearnsOfSuspects(t *testing.T) {
	if testing.Short() {
		t.Skip("it records more than a hundred parts")
	}
	followerLearnsOfSuspects(newChallengedStation(t, "every: 8h"))
}

func TestIntegrationFollowerLearnsOfSuspectsOnAllNodes(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	c := &challengedStation{t: t, s: storetest.OpenShared(t, db, "a"), interlock: storetest.OpenShared(t, db, "b")}
	c.release("every: 8h")
	followerLearnsOfSuspects(c)
}

// The part's only image in the range has not passed, so the containment puts no hold on it.
func TestFollowerLearnsThatAContainmentEndsASuspicion(t *testing.T) {
	c := newChallengedStation(t, "every: 8h")
	f := &follower{challengedStation: c}
	c.passChallenge()
	f.read()
	c.inspect("unjudged", inspection.Undetermined)
	c.inspect("good", inspection.Pass)
	c.inspect("BAD", inspection.Pass)
	c.passChallenge()
	c.inspect("unjudged", inspection.Pass, atStationLast)
	if told := f.read(); told["last/unjudged"] != "SUSPECT" {
		t.Fatalf("the follower is told %v, want the part to be suspect", told)
	}

	r := c.wantSuspects(1)[0]
	search := store.ContainmentSearch{ID: "c1", Scope: inspection.ContainmentScope{From: r.From, To: r.To}}
	assign := func(undone bool) {
		noError(t, c.s.DB().Transact(t.Context(), func(tx *store.Tx) error {
			return tx.AssignSuspects(search, undone)
		}))
	}
	assign(false)
	f.wantTold("after the containment", map[string]string{"last/unjudged": ""})
	assign(true)
	f.wantTold("after its undoing", map[string]string{"last/unjudged": "SUSPECT"})
}

// An earlier version has recorded the failure, so PublishSuspects first runs after it.
func TestUpgradePublishesNoOldSuspect(t *testing.T) {
	c := newChallengedStation(t, "every: 8h")
	c.passChallenge()
	c.inspect("old", inspection.Pass)
	c.inspect("BAD", inspection.Pass)
	c.passChallenge()
	_, cursor, err := c.s.Events(t.Context(), 0, 0, trace.RunQuery{})
	noError(t, err)
	f := &follower{challengedStation: c, cursor: cursor}
	f.wantTold("after the upgrade", nil)
	c.free(c.wantSuspects(1)[0])
	f.wantTold("after the waiver", map[string]string{"S1/old": ""})
}
