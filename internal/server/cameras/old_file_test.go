package cameras

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func TestOldFileIsToldFromAWrongClockAndFromABacklog(t *testing.T) {
	const h, week = time.Hour, 7 * 24 * time.Hour
	type file struct {
		age                       time.Duration
		isBacklog, isSample, want bool
	}
	for name, files := range map[string][]file{
		"moved in on a running line":    {{}, {age: h, want: true}, {}},
		"moved in before any other":     {{age: week, want: true}},
		"a camera in another time zone": {{age: 8 * h}, {age: 8 * h}, {age: 8 * h}, {age: 9 * h, want: true}},
		"a slow upload":                 {{}, {age: 5 * time.Minute}},
		"waiting since an outage":       {{}, {age: week, isBacklog: true}},
		"samples":                       {{}, {age: week, isSample: true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := connect(NewRegistry(nil, time.Now), "c", "", "1")
			for i, it := range files {
				<-time.After(time.Second)
				f := inspection.Frame{
					CapturedAt: time.Now().Add(-it.age),
					Backdated:  !it.isBacklog,
					Sample:     it.isSample,
				}
				if got := c.EstimateCapture(&f, nil, time.Now()).OldFile; got != it.want {
					t.Errorf("%s, file %d: got old %t, want %t", name, i+1, got, it.want)
				}
			}
		})
	}
}

func TestEndOfSummerTimeIsAcceptedOnlyForFilesThatWereSeenArriving(t *testing.T) {
	const s, h = time.Second, time.Hour
	type file struct {
		pause, age    time.Duration
		mayHaveWaited bool
		wantOld       bool
	}
	for name, files := range map[string][]file{
		"on a running line":      slices.Repeat([]file{{pause: 2 * s, age: h + s/2}}, 9),
		"over a weekend":         {{pause: 60 * h, age: h - 5*s}, {pause: 2 * s, age: h - 5*s}},
		"found at a start":       {{pause: 2 * s, age: h, mayHaveWaited: true, wantOld: true}},
		"with a slow poll":       {{pause: 5 * s, age: h + 5*s}, {pause: 5 * s, age: h + s}},
		"more than an hour":      {{pause: 2 * s, age: h + 90*s, wantOld: true}},
		"a backlog":              {{pause: 2 * h, age: h + 90*s, wantOld: true}, {age: h, wantOld: true}},
		"the last hour's copies": {{pause: 2 * s, age: h}, {age: h - 10*s, wantOld: true}, {age: h / 2, wantOld: true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := connect(NewRegistry(nil, time.Now), "c", "", "1")
			for i, it := range slices.Insert(files, 0, file{}) {
				<-time.After(it.pause)
				f := inspection.Frame{
					CapturedAt:   time.Now().Add(-it.age),
					Backdated:    true,
					SeenArriving: !it.mayHaveWaited,
				}
				got := c.EstimateCapture(&f, nil, time.Now())
				if got.OldFile != it.wantOld || (got.Uncertainty > 5*s) != it.wantOld {
					t.Errorf("%s, file %d: got %+v, want old %t", name, i, got, it.wantOld)
				}
			}
		})
	}
}
