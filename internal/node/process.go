package node

import (
	"log/slog"
	"os"
	"runtime"
	"time"

	"github.com/assay-vision/assay/internal/node/sysmon"
)

// Go's sysmon thread polls every 20 us for goroutines blocked in C or the kernel, to hand off their P. Inference and
// fsync always block that long, so it woke 3,700 times a second and used 9 % of a core (2 cores, Linux 6.18). With one
// P per inference thread plus one per two cores, nothing waits for a handoff and sysmon can poll less often. More Ps
// wake threads that compete with inference: one per core cost 2 % more.
const sysmonSlack = 2 * time.Millisecond

// cores is the number of processors that the CPU quota and affinity allow. It is read before GOMAXPROCS is raised.
var cores = runtime.GOMAXPROCS(0)

// TuneScheduler tunes the Go scheduler for a number of native inference threads (0: one per core), and returns that
// number. Call it once, in a dedicated process. GOMAXPROCS in the environment takes precedence.
func TuneScheduler(threads int, log *slog.Logger) int {
	if threads == 0 {
		threads = cores
	}
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS((cores+1)/2 + threads)
	}
	if err := sysmon.SetTimerSlack(sysmonSlack); err != nil {
		log.Info("Go's sysmon thread keeps its polling rate, which costs a few per cent of throughput", "error", err)
	}
	return threads
}
