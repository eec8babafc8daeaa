package schedule

import "time"

// priorityWeights gives each priority its relative share of executor time when all priorities have work.
var priorityWeights = [numPriorities]float64{64, 8, 1}

// strideScheduler shares executor time among the priorities in proportion to their weights (stride scheduling).
//
// Running a batch adds its duration, divided by the priority's weight, to pass[priority]. The scheduler picks the
// priority that would end up with the lowest value. A priority that has been idle catches up to globalPass, so it
// cannot bank unused time.
type strideScheduler struct {
	pass [numPriorities]float64
	// globalPass is the scheduler's virtual time. When priority c starts a batch, globalPass advances to pass[c]. It
	// never goes back.
	globalPass float64
	last       int // the priority that was served last
}

// join is called when an idle priority has work again. It moves the priority's pass counter up to globalPass, so that a
// priority cannot save up turns while it is idle.
func (s *strideScheduler) join(priority int) {
	s.pass[priority] = max(s.pass[priority], s.globalPass)
}

// next chooses which of the waiting priorities runs next. `waiting` must be sorted highest priority first, and batch is
// how long a typical batch takes. Lower priorities get turns too, but never two in a row while a higher priority is
// waiting.
func (s *strideScheduler) next(waiting []int, batch time.Duration) int {
	best := waiting[0]
	if s.last > best {
		return best
	}
	after := func(priority int) float64 {
		return s.pass[priority] + float64(batch)/priorityWeights[priority]
	}
	for _, priority := range waiting[1:] {
		if after(priority) < after(best) {
			best = priority
		}
	}
	return best
}

// charge adds a batch's expected duration to the time that a priority has used, scaled by the priority's weight.
func (s *strideScheduler) charge(priority int, served time.Duration) {
	s.globalPass = max(s.globalPass, s.pass[priority])
	s.pass[priority] += float64(max(served, time.Microsecond)) / priorityWeights[priority]
	s.last = priority
}

// adjust corrects the time charged to a priority, once the real duration of its batch is known. The argument `by` is
// the real duration minus the estimate.
func (s *strideScheduler) adjust(priority int, by time.Duration) {
	s.pass[priority] += float64(by) / priorityWeights[priority]
}
