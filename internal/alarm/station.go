package alarm

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// cameraGone is after how many frames of a station's other cameras a silent one counts as removed or renamed.
const cameraGone = 1000

// station is the recent history of one station. It is part of the checkpoint.
type station struct {
	Line, Name string

	SeenParts recent           `json:",omitzero"`
	Parts     []part           `json:",omitempty"` // the latest last
	Repeated  []defectLocation `json:",omitempty"` // where a repeated_location alarm was triggered

	Answers recent  `json:",omitzero"`
	Late    []int64 `json:",omitempty"` // those of Answers that were late

	Cameras map[string]*camera
	Gone    int64 // the last result of the cameras that were forgotten

	Order  int           // Count of the job order that Silent refers to
	Silent time.Duration // without a frame, up to the rule's limit
	// Checked: the silence has reached the limit, and has either raised an alarm or follows a complete lot.
	Checked bool
}

type camera struct {
	Number         int64  // of its last result
	Image          string // XXH128
	Repeats, Fresh int    // images in a row; one of them is 0
	Missed         int    // frames of other cameras since its last
}

// recent remembers the latest numbers. A result is read again whenever it changes, and must count once.
type recent struct {
	Numbers []int64
	Floor   int64 // the highest that was forgotten
}

// add reports whether n is new.
func (r *recent) add(n int64, size int) bool {
	if n <= r.Floor || slices.Contains(r.Numbers, n) {
		return false
	}
	for r.Numbers = append(r.Numbers, n); len(r.Numbers) > size; r.Numbers = r.Numbers[1:] {
		r.Floor = max(r.Floor, r.Numbers[0])
	}
	return true
}

func (s *station) key(kind inspection.AlarmKind, subject string) inspection.AlarmKey {
	return inspection.AlarmKey{
		Kind:    kind,
		Line:    s.Line,
		Station: s.Name,
		Subject: subject,
	}
}

func (s *station) observeResult(l *ledger, r inspection.Result) {
	arrived := r.Image.Size > 0
	late := wasLate(r)
	if rule, ok := l.rules.find(s.key(inspection.AlarmLateAnswers, "")); ok && (arrived || late) {
		s.checkLate(l, rule, r.Number, late)
	}
	name := r.Frame.Key.Camera
	if c := s.Cameras[name]; !arrived || r.Number <= s.Gone || c != nil && r.Number <= c.Number {
		return
	}
	s.Silent = 0
	s.Checked = false
	l.resolve(s.key(inspection.AlarmNoFrames, ""))
	c := s.track(r)
	if rule, ok := l.rules.find(s.key(inspection.AlarmFrozenCamera, "")); ok {
		if c.Repeats >= rule.Count {
			l.trigger(
				s.key(rule.Kind, name),
				"camera %s has repeated its image %d times: restart the camera or its driver, "+
					"and inspect those parts again",
				name,
				c.Repeats,
			)
		}
		l.resolveIf(
			s.key(rule.Kind, ""),
			func(name string) bool {
				return s.Cameras[name] == nil || s.Cameras[name].Fresh >= rule.Count
			},
		)
	}
}

// track notes a camera's new frame.
func (s *station) track(r inspection.Result) *camera {
	c := s.Cameras[r.Frame.Key.Camera]
	if c == nil {
		c = &camera{}
		s.Cameras[r.Frame.Key.Camera] = c
	}
	// Facts compare pixels, where the recipe asks for it. That also finds the same image under another file header.
	if facts := r.Primary().Facts; r.Image.XXH128 == c.Image || facts != nil && facts.Repeated {
		c.Repeats = c.Repeats + 1
		c.Fresh = 0
	} else {
		c.Repeats = 0
		c.Fresh = c.Fresh + 1
	}
	c.Number = r.Number
	c.Image = r.Image.XXH128
	c.Missed = -1
	for name, other := range s.Cameras {
		if other.Missed++; other.Missed >= cameraGone {
			delete(s.Cameras, name)
			s.Gone = max(s.Gone, other.Number)
		}
	}
	return c
}

// wasLate reports whether the line got a fallback verdict because the budget ran out, at the node or at the camera.
func wasLate(r inspection.Result) bool {
	outOfTime := []inspection.Reason{
		inspection.ReasonDeadline,
		inspection.ReasonOverloaded,
		inspection.ReasonNotRecorded,
		inspection.ReasonModelNotReady,
	}
	return slices.ContainsFunc(r.Judgements, func(j inspection.Judgement) bool {
		return j.Role == inspection.RolePrimary && slices.Contains(outOfTime, j.Reason)
	}) || slices.ContainsFunc(r.Announced, func(a inspection.Announcement) bool {
		return slices.Contains(outOfTime, a.Reason)
	})
}

func (s *station) checkLate(l *ledger, r Rule, number int64, late bool) {
	s.Answers.add(number, r.Of)
	if late && !slices.Contains(s.Late, number) { // a camera reports its fallback after the frame
		s.Late = append(s.Late, number)
	}
	s.Late = slices.DeleteFunc(s.Late, func(n int64) bool {
		return !slices.Contains(s.Answers.Numbers, n)
	})
	switch n := len(s.Late); {
	case n >= r.Count:
		l.trigger(
			s.key(r.Kind, ""),
			"%d of the last %d frames were not answered within their budget and got the fallback verdict: "+
				"check the node's load and the network, or raise the recipe's budget",
			n,
			len(s.Answers.Numbers),
		)
	case n == 0:
		l.resolve(s.key(r.Kind, ""))
	}
}

// checkSilence lets time pass at a station under a job order. It calls lotIsComplete once for a silence.
func (s *station) checkSilence(
	l *ledger,
	r Rule,
	o inspection.JobOrder,
	elapsed time.Duration,
	lotIsComplete func() (bool, error),
) error {
	key := s.key(r.Kind, "")
	if o.Count != s.Order { // a changeover gets the full time
		s.Order = o.Count
		s.Silent = 0
		s.Checked = false
	}
	switch {
	case o.Lot+o.WorkOrder+o.Product+o.Recipe == "":
		l.resolve(key)
	case s.Silent < r.For:
		s.Silent += elapsed
	case !s.Checked:
		complete, err := lotIsComplete()
		if err != nil {
			return err
		}
		if s.Checked = true; complete {
			l.resolve(key)
		} else {
			l.trigger(
				key,
				"no frame was recorded for %v, although the station has a job order: "+
					"check the camera and its trigger, or end the job",
				r.For,
			)
		}
	}
	return nil
}
