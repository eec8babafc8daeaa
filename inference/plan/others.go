package plan

import (
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"
)

// others says how much of the machine other programs take, and other virtual machines as far as the system counts them.
type others struct {
	// processor time that was used since the start: by all, and by this process
	counters func() (all, own time.Duration, ok bool)
	mu       sync.Mutex
	at       time.Time
	all, own time.Duration
	last     float64
}

// lookEvery is how long a share is taken over.
const lookEvery = 5 * time.Second

// share is of all cores, 0 to 1, over the last seconds; 0 where the system does not say.
func (o *others) share(now time.Time) float64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.at.IsZero() && now.Sub(o.at) < lookEvery {
		return o.last
	}
	all, own, ok := o.counters()
	if !ok {
		return 0
	}
	if !o.at.IsZero() {
		theirs := (all - o.all) - (own - o.own)
		o.last = min(max(theirs.Seconds()/now.Sub(o.at).Seconds()/float64(runtime.NumCPU()), 0), 1)
	}
	o.at = now
	o.all = all
	o.own = own
	return o.last
}

// userHertz is the unit of /proc/stat on every Linux for x86-64 and arm64.
const userHertz = 100

// processorTimes reads the first line of /proc/stat: cpu user nice system idle iowait irq softirq steal.
func processorTimes() (all, own time.Duration, ok bool) {
	b, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, 0, false
	}
	line, _, _ := strings.Cut(string(b), "\n")
	fields := strings.Fields(line)
	if len(fields) < 9 || fields[0] != "cpu" {
		return 0, 0, false
	}
	for i, f := range fields[1:9] {
		ticks, err := strconv.ParseInt(f, 10, 64)
		if err != nil {
			return 0, 0, false
		}
		if i != 3 && i != 4 { // idle, and waiting for a disk
			all += time.Duration(ticks) * time.Second / userHertz
		}
	}
	return all, ProcessorTime(), true
}
