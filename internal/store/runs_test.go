package store_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/store/storetest"
)

const (
	good, bad = inspection.Pass, inspection.Fail
	// to1970 is the offset that sets a clock back to 1970, because synctest's clock starts in 2000.
	to1970 = -30*365*24*time.Hour - 6*24*time.Hour
)

// badPartScenarios are sequences of runs after which part A must be refused. Each includes a good image that could be
// mistaken for the part's newest image.
var badPartScenarios = map[string]func(s *station){
	"run ids begin anew": func(s *station) {
		s.measure("1", good)
		s.measure("2", good)
		s.measure("1", bad)
	},
	"a bad view comes late under an old run id": func(s *station) {
		s.measure("1", good)
		late := s.take("1", bad)
		late.view = "bottom"
		s.measure("2", good)
		s.send(late, byAge)
	},
	"a card is uploaded again": func(s *station) {
		old := s.measure("", good)
		s.wait(time.Hour)
		s.measure("", bad)
		s.wait(time.Hour)
		s.upload(old, undated)
	},
	"a card is uploaded again, and the serial is bound later": func(s *station) {
		old := s.measure("", good)
		s.wait(time.Hour)
		s.measure("", bad)
		s.wait(time.Hour)
		old.serial = ""
		_, err := s.store.SetSerial(background, s.upload(old, undated), "A")
		s.must(err)
	},
	"a person finds the defect on the second copy": func(s *station) {
		s.decide(s.upload(s.measure("", good), undated), inspection.JudgedBad)
	},
	"a stricter recipe finds the defect on the second copy": func(s *station) {
		im := s.measure("", good)
		im.verdict = bad
		s.upload(im, undated)
	},
	"the model finds the defect on the second copy after the deadline": func(s *station) {
		im := s.measure("", good)
		im.verdict = bad
		s.uploadJudgedLate(im)
	},
	"another station has the same name, and one of its runs lacks the view": func(s *station) {
		for run, step := range [][2]string{{"one", ""}, {"one", "bottom"}, {"two", "bottom"}, {"two", ""}} {
			im := s.take(fmt.Sprint(run), good)
			if im.session, im.view = step[0], step[1]; run == 0 {
				im.verdict = bad
			} else if run == 1 {
				im.serial = "B"
			}
			s.send(im, byAge)
		}
	},
	"another station has the same name, and is the first to send after a restart": func(s *station) {
		s.measure("", bad)
		s.restart(time.Minute)
		key := storetest.Key(1)
		key.Session = "one"
		s.conns["one"] = s.registry.Connect(key, "10.0.0.9", nil)
		other := s.take("", good)
		other.session = "two"
		s.send(other, byAge)
	},
	"an old image states its age":         oldImage(bad, byAge, func(*station) {}),
	"an old image has only a captured_at": oldImage(bad, byCapturedAt, func(*station) {}),
	"an old image comes after a restart":  oldImage(bad, byCapturedAt, func(s *station) { s.restart(time.Second) }),
	"an old image comes after a restart with the clock a day ahead": oldImage(bad, byAge, func(s *station) {
		s.nodeSkew = 24 * time.Hour
		s.restart(time.Second)
	}),
	"a double trigger is uploaded late": func(s *station) {
		s.measure("", bad)
		s.wait(2 * time.Second)
		second := s.take("", good)
		s.wait(time.Minute)
		s.upload(second, byCapturedAt)
	},
	"the clock jumps between two triggers": func(s *station) {
		s.measure("", bad)
		s.nodeSkew = time.Hour
		s.measure("", good)
	},
	"the clock was an hour ahead": func(s *station) {
		s.nodeSkew = time.Hour
		s.measure("", bad)
		s.nodeSkew = 0
	},
	"the PC starts in 1970": func(s *station) {
		s.measure("", good)
		s.nodeSkew = to1970
		s.restart(time.Minute)
		s.wait(time.Minute)
		s.measure("", bad)
	},
	"another station has the same name": func(s *station) {
		s.measure("", bad)
		s.repair()
		s.wait(time.Minute)
		other := s.take("", good)
		other.session = "two"
		s.send(other, byAge)
	},
}

func oldImage(newer inspection.Verdict, how dated, between func(*station)) func(*station) {
	return func(s *station) {
		old := s.take("", good)
		s.wait(time.Minute)
		s.measure("", newer)
		s.wait(time.Minute)
		between(s)
		s.upload(old, how)
	}
}

func atStation(t *testing.T, template string, scenario func(*station)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := newStation(t, t, template)
		defer s.stop()
		scenario(s)
	})
}

func TestABadPartPassesOnlyWhenItIsRepaired(t *testing.T) {
	if testing.Short() {
		t.Skip("plays many scenarios")
	}
	template := emptyStore(t)
	for name, scenario := range badPartScenarios {
		for _, skew := range []time.Duration{0, time.Hour, -time.Hour, to1970} {
			t.Run(fmt.Sprintf("%s/camera off by %v", name, skew), func(t *testing.T) {
				atStation(t, template, func(s *station) {
					s.cameraSkew = skew
					scenario(s)
					s.want(false, "the part is bad")
					events, err := s.store.RunsAfter(background, trace.RunChanges{After: "0", Events: true},
						trace.RunQuery{Serial: "A"})
					s.must(err)
					if last := events.Runs[len(events.Runs)-1]; last.Verdict != bad || last.Replaced {
						s.t.Errorf("the last that an MES receives is %s, replaced %v; want the FAIL",
							last.Verdict, last.Replaced)
					}
					// Send two images of another part, because the node needs two images to estimate the camera's clock
					// offset.
					for range 2 {
						s.wait(time.Minute)
						other := s.take("", good)
						other.serial = "B"
						s.send(other, byCapturedAt)
					}
					s.repair()
					s.wait(time.Second)
					for _, view := range []string{"", "bottom"} {
						im := s.take("", good)
						im.view = view
						s.send(im, byCapturedAt)
					}
					s.want(true, "the part is repaired")
				})
			})
		}
	}
}

func TestInterlockPassesARepairedPart(t *testing.T) {
	template := emptyStore(t)
	for name, scenario := range map[string]func(s *station){
		"its bad image is uploaded again": func(s *station) {
			old := s.measure("1", bad)
			s.repair()
			s.measure("2", good)
			s.upload(old, undated)
		},
		"run ids begin anew": func(s *station) {
			s.measure("1", bad)
			s.measure("2", bad)
			s.repair()
			s.measure("1", good)
		},
		"its bad image is uploaded again, and judged after the deadline": func(s *station) {
			old := s.measure("1", bad)
			s.repair()
			s.measure("2", good)
			s.uploadJudgedLate(old)
		},
		"the camera has no clock, and dates all files 1980": func(s *station) {
			for _, v := range []inspection.Verdict{bad, good} {
				s.wait(time.Minute)
				im := s.take("", v)
				im.capturedAt = time.Date(1980, 1, 1, 0, 0, 0, 0, time.UTC)
				s.send(im, byCapturedAt)
				s.repair()
			}
		},
		"a backlog comes at once": func(s *station) {
			first := s.take("", notJudged)
			s.wait(time.Minute)
			second := s.take("", good)
			s.wait(time.Minute)
			s.send(first, byAge)
			s.send(second, byAge)
		},
		"it is the second image ever of a camera in 1970": func(s *station) {
			s.cameraSkew = to1970
			s.send(s.take("", bad), byCapturedAt)
			s.repair()
			s.wait(time.Minute)
			s.send(s.take("", good), byCapturedAt)
		},
		"the node was off overnight": func(s *station) {
			s.measure("", bad)
			s.restart(12 * time.Hour)
			s.repair()
			s.measure("", good)
		},
		"the camera was restarted": func(s *station) {
			s.measure("1", bad)
			s.repair()
			s.conns["one"].Close()
			im := s.take("2", good)
			im.session = "two"
			s.send(im, byAge)
		},
		"two cameras belong together": func(s *station) {
			s.shared = []string{"L1/S1"}
			s.restart(0)
			s.measure("", bad)
			s.repair()
			other := s.take("", good)
			other.session = "two"
			s.send(other, byAge)
		},
	} {
		t.Run(name, func(t *testing.T) {
			atStation(t, template, func(s *station) {
				scenario(s)
				s.want(true, "the part is repaired")
			})
		})
	}
}

func TestInterlockRefusesNoReadSerials(t *testing.T) {
	atStation(t, emptyStore(t), func(s *station) {
		for serial, yes := range map[string]bool{
			"NoRead":    false,
			"no read":   false,
			"<NO_READ>": false,
			"ERROR":     false,
			"?":         false,
			"????":      false,
			"BR":        false,
			"BR-1":      true,
			"ERROR7":    true,
			"0":         true,
			"序列":        true,
		} {
			im := s.take("", good)
			im.serial = serial
			if s.send(im, byAge); s.ask(serial).Allowed() != yes {
				s.t.Errorf("serial %q: got %+v, want %v", serial, s.ask(serial), yes)
			}
		}
		s.maxRuns = 8
		s.restart(0)
		for run := 1; run <= 9; run++ {
			s.wait(time.Minute)
			s.measure("", good)
			s.want(run <= 8, fmt.Sprintf("run %d within ten minutes", run))
			warnings, err := s.store.SerialWarnings(background)
			if s.must(err); strings.Contains(fmt.Sprint(warnings), "parts.no_read") != (run > 8) {
				s.t.Errorf("run %d: got warnings %q", run, warnings)
			}
		}
		s.wait(trace.RepeatWindow)
		s.measure("", good)
		s.want(true, "ten minutes later")
	})
}

func TestPartsCloseByTheMonotonicClock(t *testing.T) {
	atStation(t, emptyStore(t), func(s *station) {
		s.views = []string{"top", "bottom"}
		s.measure("", good)
		for want, skew := range []time.Duration{time.Hour, -time.Hour} {
			s.nodeSkew = skew
			s.wait(20 * time.Second)
			if got, err := s.store.CloseRuns(background); err != nil || got != want {
				s.t.Errorf("after %d s: closed %d, %v; want %d", 20*(want+1), got, err, want)
			}
		}
	})
}

// A part may pass only if the newest image of each side is good. The test checks this with images that arrive in random
// order and with wrong clocks.
func TestInterlockIsSafeInAnyDeliveryOrder(t *testing.T) {
	if testing.Short() {
		t.Skip("plays many scenarios")
	}
	template := emptyStore(t)
	rapid.Check(t, func(rt *rapid.T) {
		rapid.SyncTest(rt, func(rt *rapid.T) {
			s := newStation(t, rt, template)
			defer s.stop()
			runRandomScenario(rt, s)
		})
	})
}

// drawSteps generates a random test script. It always includes three runs that are delivered in random order and then
// repeated. A fully random script would reach this situation too rarely to find bugs.
func drawSteps(rt *rapid.T, views int) []string {
	step := rapid.SampledFrom([]string{"deliver", "measure", "pause", "repeat", "decide", "repair", "clock", "restart"})
	steps := []string{"measure", "measure", "measure"}
	for range 3 {
		steps = slices.Concat(steps, slices.Repeat([]string{"deliver"}, views),
			rapid.SliceOfN(step, 0, 4).Draw(rt, "steps"))
	}
	return append(steps, "pause", "repeat", "repeat")
}

func runRandomScenario(rt *rapid.T, s *station) {
	skews := rapid.SampledFrom([]time.Duration{0, time.Hour, -time.Hour, to1970})
	pauses := rapid.SampledFrom([]time.Duration{3 * time.Second, 31 * time.Second, 7 * time.Minute})
	s.views = []string{"top", "bottom"}[:rapid.IntRange(1, 2).Draw(rt, "views")]
	s.cameraSkew = skews.Draw(rt, "camera clock")
	// pause waits for d. It then takes an unrelated image and sends it at once, so that the node can measure the
	// camera's clock offset again.
	pause := func(d time.Duration) {
		s.wait(d)
		im := s.take("", good)
		im.serial = ""
		s.send(im, byCapturedAt)
	}
	pause(time.Second)
	pause(time.Second)
	var waiting, arrived []image
	var ids []inspection.ResultID
	judged := map[uint64]inspection.Verdict{} // judged contains the operators' verdicts, by image.
	oracle := func() bool {
		newest := map[string]image{}
		for _, im := range arrived {
			if v, ok := judged[im.pixels]; ok {
				im.verdict = v
			}
			if im.taken.After(newest[im.view].taken) {
				newest[im.view] = im
			}
		}
		return !slices.ContainsFunc(s.views, func(view string) bool { return newest[view].verdict != good })
	}
	for _, step := range drawSteps(rt, len(s.views)) {
		switch {
		case step == "measure" || len(waiting) == 0 && step == "deliver":
			pause(pauses.Draw(rt, "before"))
			run := rapid.SampledFrom([]string{"", "1", "2"}).Draw(rt, "run")
			for _, view := range s.views {
				im := s.take(run, rapid.SampledFrom([]inspection.Verdict{good, good, bad, notJudged}).Draw(rt, view))
				im.view = view
				waiting = append(waiting, im)
			}
		case step == "deliver":
			i := len(waiting) - 1 - rapid.IntRange(0, len(waiting)-1).Draw(rt, "which")
			ids = append(ids, s.upload(waiting[i], dated(rapid.IntRange(0, 1).Draw(rt, "dated"))))
			arrived = append(arrived, waiting[i])
			waiting = slices.Delete(waiting, i, i+1)
		case step == "repeat" && len(arrived) > 0:
			s.upload(rapid.SampledFrom(arrived).Draw(rt, "which"), undated)
		case step == "decide" && len(arrived) > 0:
			i := rapid.IntRange(0, len(ids)-1).Draw(rt, "which")
			v := rapid.SampledFrom([]inspection.Verdict{good, bad}).Draw(rt, "as")
			s.decide(
				ids[i],
				map[inspection.Verdict]inspection.DispositionKind{good: inspection.JudgedGood, bad: inspection.JudgedBad}[v],
			)
			judged[arrived[i].pixels] = v
		case step == "repair" && len(arrived) > 0:
			s.repair()
		case step == "clock":
			s.nodeSkew = skews.Draw(rt, "node clock")
		case step == "restart":
			s.restart(pauses.Draw(rt, "downtime"))
		default:
			pause(pauses.Draw(rt, "pause"))
		}
		if !oracle() {
			s.want(false, "the newest image of a view is bad or missing")
		}
	}
	s.repair()
	pause(time.Minute)
	for _, view := range s.views {
		im := s.take("", good)
		im.view = view
		s.send(im, byAge)
	}
	s.want(true, "measured again, and good")
}
