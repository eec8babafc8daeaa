package schedule

import "time"

// weights are the classes' shares of the executors' time while all of them have work.
var weights = [classes]float64{64, 8, 1}

// shares divides the executors' time among classes by weight (stride scheduling). Each class has a clock that advances
// by the time it was given, divided by its weight. The class whose clock would be earliest after one more batch goes
// next. An idle class saves nothing up: its clock starts again where the others are.
type shares struct {
	clocks [classes]float64
	now    float64 // the clock of the class that was served last, before it was
	last   int     // the class that was served last
}

// join is called when a class has work again.
func (s *shares) join(class int) { s.clocks[class] = max(s.clocks[class], s.now) }

// next returns the class to serve. waiting lists the classes with work, the heaviest first; batch is the length of a
// typical run. A lighter class goes at most once before a heavier one that waits.
func (s *shares) next(waiting []int, batch time.Duration) int {
	best := waiting[0]
	if s.last > best {
		return best
	}
	after := func(class int) float64 {
		return s.clocks[class] + float64(batch)/weights[class]
	}
	for _, class := range waiting[1:] {
		if after(class) < after(best) {
			best = class
		}
	}
	return best
}

// serve charges a class for the expected time of a batch.
func (s *shares) serve(class int, served time.Duration) {
	s.now = max(s.now, s.clocks[class])
	s.clocks[class] += float64(max(served, time.Microsecond)) / weights[class]
	s.last = class
}

// correct adjusts the charge when the real time is known.
func (s *shares) correct(class int, by time.Duration) {
	s.clocks[class] += float64(by) / weights[class]
}
