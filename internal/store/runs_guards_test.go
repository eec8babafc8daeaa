package store_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/pgtest"
)

// singleConditionScenarios has one scenario for each rule that decides which of two runs is newer. A PASS competes with
// an unjudged frame, so the outcome shows which one won. A FAIL would not do, because it blocks the part in either
// order.
var singleConditionScenarios = map[string]func(s *station){
	"only its age says that an image is old": func(s *station) {
		old := s.take("1", good)
		s.measure("2", notJudged)
		s.upload(old, byAge)
		s.want(false, "the fallback is newer")
	},
	"only its number says that an image is old": func(s *station) {
		old := s.take("1", good)
		s.measure("2", notJudged)
		s.send(old, undated)
		s.want(false, "the fallback is newer")
	},
	"a run's last view is old": func(s *station) {
		s.views = []string{"", "bottom"}
		old := s.take("2", good)
		old.view = "bottom"
		s.measure("1", notJudged)
		s.measure("2", good)
		s.upload(old, byAge)
		s.want(false, "the fallback is newer than one view")
	},
	"another part comes under a run id that was bound": func(s *station) {
		unread := func() inspection.ResultID {
			im := s.take("1", good)
			im.serial = ""
			return s.send(im, byAge)
		}
		_, err := s.store.SetSerial(background, unread(), "A")
		s.must(err)
		s.measure("2", notJudged)
		unread()
		s.want(false, "the good image shows another part")
	},
	"an image comes again under its run id": func(s *station) {
		late := s.take("1", notJudged)
		im := s.measure("2", good)
		s.send(late, byAge)
		s.upload(im, undated)
		s.want(false, "nothing was measured since the fallback came")
	},
	"an image comes again as another view": func(s *station) {
		old := s.measure("1", good)
		s.measure("2", notJudged)
		old.run = "3"
		old.view = "bottom"
		s.upload(old, undated)
		s.want(false, "nothing was measured since the fallback")
	},
	"one image serves two views": func(s *station) {
		s.views = []string{"", "bottom"}
		im := s.measure("1", good)
		im.view = "bottom"
		s.upload(im, byAge)
		s.want(true, "both views are good")
	},
	"one of two cameras in conflict is restarted": func(s *station) {
		other := s.take("", good)
		other.serial = "B"
		other.session = "two"
		other.host = "10.0.0.10"
		s.send(other, byAge)
		s.measure("1", notJudged)
		s.conns["one"].Close()
		im := s.take("2", good)
		im.session = "three"
		s.send(im, byAge)
		s.want(true, "it replaces its own fallback")
	},
	"the clock jumped at the restart before the last": func(s *station) {
		oldImage(notJudged, byAge, func(s *station) {
			s.nodeSkew = 24 * time.Hour
			s.restart(time.Second)
			other := s.take("", good)
			other.serial = "B"
			s.send(other, byAge)
			s.restart(time.Second)
		})(s)
		s.want(false, "the fallback is newer")
	},
	"the node was off for longer than its clock says": func(s *station) {
		order, err := s.store.AddJobOrder(background, inspection.JobOrder{Line: "L1", Station: "S1", Recipe: "new"})
		s.must(err)
		s.nodeSkew = to1970
		s.restart(time.Hour)
		at := s.store.CaptureTime(inspection.Capture{Received: time.Now(), Age: time.Minute})
		if at.Latest < order.Since {
			s.t.Errorf("an image of the downtime counts as surely taken before the changeover")
		}
	},
}

func TestRunOrderConditionsHoldIndependently(t *testing.T) {
	template := emptyStore(t)
	for name, scenario := range singleConditionScenarios {
		t.Run(name, func(t *testing.T) { atStation(t, template, scenario) })
	}
}

func TestIntegrationTheDatabasesClockIsSetWhileNoNodeRuns(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := startNode(t, db, "a")
	for _, hours := range []int{-1, 1} {
		serial := fmt.Sprint("SN", hours)
		old := entryAt("A", serial, good)
		old.Key.Session = "two"
		old.Frame.Key.Session = "two"
		a.measure("A", serial, bad)
		a.stop()
		execShared(t, db, fmt.Sprintf("UPDATE server SET clock_offset = clock_offset + %d", hours*3600e6))
		a.start()
		old.Frame.Capture = inspection.Capture{Received: time.Now(), Age: time.Since(old.Received)}
		a.commit(old)
		a.answers("A", serial, "FAIL")
		a.passesWhenMeasured("A", serial)
	}
}
