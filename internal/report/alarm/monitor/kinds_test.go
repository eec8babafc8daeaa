package monitor

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
)

var (
	series = alarm.Rule{Kind: alarm.ConsecutiveDefects}
	place  = alarm.Rule{Kind: alarm.RepeatedLocation, Of: 5}
	disk   = alarm.Rule{Kind: alarm.DiskSpace}
)

func TestCountingAlarms(t *testing.T) {
	for name, c := range map[string]struct {
		rule           alarm.Rule
		subject        string
		frames, events string
	}{
		"series": {
			series, "short",
			"ss.ssoslSsss..s...sss",
			"         +       -  +",
		},
		"place": {
			place, "short",
			"wwwss...sSo.sss....sS....",
			"              +         -",
		},
		"two places": {
			place, "short",
			"sssSSS.s...s.....",
			"  +             -",
		},
		"late": {
			alarm.Rule{Kind: alarm.LateAnswers, Count: 2, Of: 4},
			"",
			"l...l..ll...l....",
			"       +        -",
		},
		"not judged": {
			alarm.Rule{Kind: alarm.NotJudged, Count: 3},
			"",
			"ll.llslll..l.s.",
			"        +     -",
		},
		"low yield": {
			alarm.Rule{Kind: alarm.LowYield, Of: 5, Percent: 60},
			"",
			"sl...so.l...",
			"        +  -",
		},
		"frozen": {
			alarm.Rule{Kind: alarm.FrozenCamera},
			"C1",
			"===.=====.==...",
			"       +      -",
		},
	} {
		for _, restarts := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " restarts=", restarts), func(t *testing.T) {
				n := open(t, c.rule)
				for i, code := range c.frames {
					if n.record(string(code)); restarts {
						n.restart()
					}
					n.expect(map[byte]string{'+': "+" + c.subject, '-': "-" + c.subject}[c.events[i]],
						"after "+c.frames[:i+1])
				}
			})
		}
	}
}

func TestOnlyNewProductionPartsCount(t *testing.T) {
	testOnlyNewProductionPartsCount(t, postgres.Config{})
}

func TestIntegrationOnlyNewProductionPartsCount(t *testing.T) {
	testOnlyNewProductionPartsCount(t, pgtest.Database(t))
}

func testOnlyNewProductionPartsCount(t *testing.T, db postgres.Config) {
	n := openOn(t, db, "a")
	review := func(entries []inspection.Entry) {
		for _, e := range entries {
			_, err := n.Dispose(
				t.Context(),
				e.Key.ID(),
				inspection.Disposition{ID: "1", Kind: inspection.JudgedBad, Operator: "Li"},
			)
			must(t, err)
		}
	}
	old := n.record("sss")
	n.expect("", "without rules")
	n.cfg.Rules = alarm.Rules{series, {Kind: series.Kind, Line: "L2", Disabled: true}}
	n.restart()
	review(old)
	n.expect("", "parts from before the rule")
	n.record("sss", func(e *inspection.Entry) { e.Frame.Simulated = true })
	n.record("sss", func(e *inspection.Entry) { e.Key.Line = "L2" })
	n.record("sss", func(e *inspection.Entry) { e.Key.Station = fmt.Sprint(e.Key.Seq) })
	n.record("sss", func(e *inspection.Entry) { e.Frame.Serial = "again" })
	n.expect("", "simulated frames, an exempt line, three stations, and one part three times")
	bad := n.record(".s.s.s....")
	n.run(1)
	review([]inspection.Entry{bad[1], bad[3], bad[5]})
	n.expect("", "an operator reviews three parts in a row")
	for i, code := range "sss..s" {
		n.expect("", "fewer than three parts with two views")
		n.record(string(code), func(e *inspection.Entry) {
			e.Part = inspection.PartSpec{Views: []string{"top", "bottom"}, Timeout: time.Hour}
			e.Frame.Serial = fmt.Sprint("panel", i/2)
			e.Frame.RunID = fmt.Sprint("run", i/2)
			e.Frame.View = e.Part.Views[i%2]
		})
	}
	n.expect("+short", "three parts with the defect in either view")
}

func TestDefectLocationsUseReferenceCoordinates(t *testing.T) {
	n := open(t, place)
	n.record("sss", func(e *inspection.Entry) { e.Frame.View = fmt.Sprint(e.Key.Seq) })
	n.expect("", "three views")
	n.record("ss")
	n.record("S", func(e *inspection.Entry) { e.Judgement.Facts.ShiftX = 30 })
	n.expect("+short", "a part that lies 30 px to the right")
}

func TestCameraFallbackCountsAsLateAnswer(t *testing.T) {
	n := open(t, alarm.Rule{Kind: alarm.LateAnswers, Count: 2})
	for _, e := range n.record("..") {
		n.expect("", "before the second report")
		late := inspection.Announcement{
			Verdict: inspection.Review,
			Source:  inspection.SourceCamera,
			Reason:  inspection.ReasonDeadline,
		}
		must(t, n.Commit(t.Context(), []inspection.Entry{{Key: e.Key, Announcement: &late}}))
	}
	n.expect("+", "the camera reported two fallbacks")
}

func TestReplacedCameraLosesItsAlarm(t *testing.T) {
	n := open(t, alarm.Rule{Kind: alarm.FrozenCamera})
	n.record("====")
	other := func(e *inspection.Entry) { e.Key.Camera = "C2" }
	n.record(strings.Repeat(".", maxMissedFrames-1), other)
	n.run(10) // Run several steps, because the monitor reads the frames in pages.
	n.expect("+C1", "another camera is healthy")
	n.record(".", other)
	n.expect("-C1", "the camera is gone")
}

func byCall(e *inspection.Entry) { e.Key = e.Key.CameraName().CallKey(fmt.Sprint(e.Key.Seq)) }

func TestCallDoesNotHideASilentCamera(t *testing.T) {
	n := open(t, alarm.Rule{Kind: alarm.NoFrames, For: 20 * time.Second})
	n.orders = []inspection.JobOrder{{Line: "L1", Station: "S1", Count: 1, Lot: "lot-1"}}
	n.run(25)
	n.expect("+", "silence")
	n.record(".", byCall)
	n.expect("-", "the station has only calls")
	n.record(".")
	n.run(25)
	n.expect("+", "a streaming camera has fallen silent")
	n.record(".", byCall)
	n.expect("", "a call beside that camera")
}

func TestCallsNeitherRaiseNorClearACameraAlarm(t *testing.T) {
	n := open(t, alarm.Rule{Kind: alarm.FrozenCamera})
	n.record("====", byCall)
	n.expect("", "one file came in four calls")
	n.record("====")
	n.expect("+C1", "the camera is frozen")
	n.record("....", byCall)
	n.expect("", "new images came in calls under the camera's name")
}

func TestNoFrames(t *testing.T) {
	testNoFrames(t, postgres.Config{})
}

func TestIntegrationNoFrames(t *testing.T) {
	testNoFrames(t, pgtest.Database(t))
}

func testNoFrames(t *testing.T, db postgres.Config) {
	n := openOn(t, db, "a", alarm.Rule{Kind: alarm.NoFrames, For: 20 * time.Second})
	n.record(".")
	n.run(25)
	n.expect("", "no job order")
	n.orders = []inspection.JobOrder{{Line: "L1", Station: "S1", Count: 1, Lot: "lot-1", Expected: 2}}
	n.run(15)
	n.clockStep = 48 * time.Hour
	n.restart()
	n.expect("", "a restart two days later")
	n.diskFull = true
	n.run(25)
	n.diskFull = false
	n.expect("", "frames could not be recorded")
	n.run(10)
	n.expect("+", "silence")
	n.clockStep = -48 * time.Hour
	n.restart()
	n.run(25)
	n.expect("", "a restart with the clock set back")
	n.record(".")
	if a := n.expect("-", "a frame")[0]; a.ClearedAt.Before(a.RaisedAt) {
		t.Errorf("cleared at %v, before it was raised at %v", a.ClearedAt, a.RaisedAt)
	}
	n.run(25)
	n.expect("", "the lot is complete")
	n.orders[0].Count = 2
	n.orders[0].Lot = "lot-2"
	n.run(25)
	n.expect("+", "the next lot does not begin")
	n.orders[0] = inspection.JobOrder{Line: "L1", Station: "S1", Count: 3}
	n.expect("-", "the job was ended")
}

func TestConsumerFailing(t *testing.T) {
	n := open(t, alarm.Rule{Kind: alarm.ConsumerFailing, For: 10 * time.Second})
	n.m.cfg.ClearAfter = 5 * time.Second
	fail := func(seconds int) {
		n.failing = []string{"mes", "mes"}
		n.run(seconds)
		n.failing = nil
	}
	for range 3 {
		fail(8)
		n.expect("", "short outages")
	}
	fail(11)
	n.expect("+mes", "a long outage")
	fail(8)
	n.expect("", "it fails again at once")
	n.run(5)
	n.expect("-mes", "it has recovered")
}

func TestDiskSpace(t *testing.T) {
	n := open(t, disk)
	set := func(space, budgetLeft, imageFiles, database int64) {
		n.disk = images.DiskForecast{
			Space:          space << 30,
			BudgetLeft:     budgetLeft << 30,
			ImagesPerDay:   imageFiles << 30,
			DatabasePerDay: database << 30,
		}
	}
	set(60, 0, 50, 1)
	n.expect("", "the budget is used up")
	set(60, 40, 50, 0)
	n.expect("", "the budget fits")
	set(60, 500, 9, 1)
	n.expect("+", "6 days")
	set(80, 500, 9, 1)
	n.expect("", "8 days")
	set(80, 500, 0, 0)
	n.restart()
	n.expect("", "a restart forgets the rates")
	set(100, 500, 0, 0)
	n.expect("-", "10 days")
	set(0, 500, 0, 0)
	n.expect("+", "another program fills the disk")
	n.cfg.Node = "renamed"
	n.cfg.Rules = nil
	n.restart()
	n.expect("-", "the node is gone")
}

func TestInvalidRules(t *testing.T) {
	for want, rules := range map[string]alarm.Rules{
		"give one of":        {{Kind: "smoke"}},
		"for does not apply": {{Kind: series.Kind, For: time.Second}},
		"count is -1":        {{Kind: series.Kind, Count: -1}},
		"days is NaN":        {{Kind: disk.Kind, Days: math.NaN()}},
		"at most 200":        {{Kind: place.Kind, Of: 201}},
		"11 of 10":           {{Kind: place.Kind, Count: 11}},
		"remove line":        {{Kind: disk.Kind, Line: "L1"}},
		"add line":           {{Kind: series.Kind, Station: "S1"}},
		"rule 2":             {series, series},
	} {
		if err := rules.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
