package cameras

import (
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
