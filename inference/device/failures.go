package device

import (
	"fmt"
	"strings"
	"sync"
	"time"
)

// failureWarningPeriod is how long the model's status shows a warning after a sample has failed on a working device.
const failureWarningPeriod = 15 * time.Minute

// sampleFailures counts the samples that failed on a working device and succeeded on the CPU.
type sampleFailures struct {
	mu    sync.Mutex
	count int
	last  error
	at    time.Time
}

// add records a failure. It returns the number of failures since the last pause of failureWarningPeriod.
func (f *sampleFailures) add(err error) (count int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.last == nil || time.Since(f.at) > failureWarningPeriod {
		f.count = 0
	}
	f.count++
	f.last = err
	f.at = time.Now()
	return f.count
}

// recent returns the number of recent failures, and the last one.
func (f *sampleFailures) recent() (count int, last error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.last == nil || time.Since(f.at) > failureWarningPeriod {
		return 0, nil
	}
	return f.count, f.last
}

// warning describes the recent failures, or returns "".
func (f *sampleFailures) warning() string {
	count, last := f.recent()
	if count == 0 {
		return ""
	}
	return fmt.Sprintf(
		"some images fail there and are judged on the CPU (%d so far): %s: "+
			"add such an image to the golden set, and correct the graph or the driver",
		count,
		firstLine(last),
	)
}

// firstLine returns the first line of an error's text, or "" for nil.
func firstLine(err error) string {
	if err == nil {
		return ""
	}
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}
