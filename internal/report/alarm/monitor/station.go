package monitor

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/report/alarm"
)

// A camera is assumed to have been removed or renamed if it stays silent while the station's other cameras send
// maxMissedFrames frames.
const maxMissedFrames = 1000

// station is the recent history of one station. It is saved in the database with the evaluator's state.
type station struct {
	Line string `json:"Line"`
	Name string `json:"Name"`

	SeenParts recentSet `json:"SeenParts,omitzero"`
	Parts     []part    `json:"Parts,omitempty"` // the most recent parts, oldest first
	// Repeated lists the positions at which recurring defects have triggered an alarm.
	Repeated []defectLocation `json:"Repeated,omitempty"`

	Answers recentSet `json:"Answers,omitzero"`
	// Late is the subset of Answers (the recent result numbers) whose verdict came too late.
	Late []int64 `json:"Late,omitempty"`

	// Losses contains the last runs for each of the lossKinds that is enabled.
	Losses map[alarm.Kind]runWindow `json:"Losses,omitempty"`

	// Trends tracks the drift of each measured value. The key is RECIPE/CAMERA/VIEW/REGION/NAME.
	Trends map[string]*trend `json:"Trends,omitempty"`

	Cameras map[string]*camera `json:"Cameras"`
	// Gone is the highest result number of any camera that has been removed from Cameras. Only a newer result can add a
	// camera, so that old results do not bring a removed camera back.
	Gone int64 `json:"Gone"`
	// LastCall is the number of the last result that came in a unary call. Such results are not tracked in Cameras.
	LastCall int64 `json:"LastCall,omitempty"`

	// Order is the sequence number (JobOrder.Count) of the station's job order. A new order resets Silent.
	Order int `json:"Order"`
	// Silent is the time since the station's last frame. Counting stops at the alarm's limit.
	Silent time.Duration `json:"Silent"`
	// Checked is true once the monitor has dealt with the station's current silence, by raising an alarm or by finding
	// that the production lot is complete.
	Checked bool `json:"Checked"`
}

type camera struct {
	Number int64  `json:"Number"` // the number of the camera's last result
	Image  string `json:"Image"`  // the XXH128 hash of the last image
	// Repeats counts consecutive repeated images, and Fresh counts consecutive new images. One of the two is always 0.
	Repeats int `json:"Repeats"`
	Fresh   int `json:"Fresh"`
	// Missed counts the frames from the station's other cameras since this camera's last frame.
	Missed int `json:"Missed"`
}

// recentSet is a bounded FIFO set of result numbers. The monitor reads a result again whenever the result changes, and
// uses this set to avoid counting it twice.
type recentSet struct {
	Numbers []int64 `json:"Numbers"`
	Floor   int64   `json:"Floor"` // the highest evicted number
}

// add inserts n and reports whether n is new. It evicts the oldest numbers so that at most `size` remain.
func (r *recentSet) add(n int64, size int) bool {
	if n <= r.Floor || slices.Contains(r.Numbers, n) {
		return false
	}
	for r.Numbers = append(r.Numbers, n); len(r.Numbers) > size; r.Numbers = r.Numbers[1:] {
		r.Floor = max(r.Floor, r.Numbers[0])
	}
	return true
}

func (s *station) key(kind alarm.Kind, subject string) alarm.Key {
	return alarm.Key{
		Kind:    kind,
		Line:    s.Line,
		Station: s.Name,
		Subject: subject,
	}
}

func (s *station) observeResult(tr *tracker, r inspection.Result) {
	arrived := r.Image.Size > 0
	late := wasLate(r)
	if rule, ok := tr.rules.Find(s.key(alarm.LateAnswers, "")); ok && (arrived || late) {
		s.checkLate(tr, rule, r.Number, late)
	}
	if !arrived || s.hasSeen(r) {
		return
	}
	// A unary call must not hide that the station's streaming cameras are silent.
	if !r.Frame.Key.IsCall() || len(s.Cameras) == 0 {
		s.Silent = 0
		s.Checked = false
		tr.resolve(s.key(alarm.NoFrames, ""))
	}
	if rule, ok := tr.rules.Find(s.key(alarm.ValueDrift, "")); !ok {
		s.Trends = nil
	} else if !r.IsChallengePart {
		s.checkDrift(tr, rule, r)
	}
	// An image in a unary call may come from any file, so it neither raises nor clears an alarm about a camera.
	if r.Frame.Key.IsCall() {
		s.LastCall = r.Number
		return
	}
	name := r.Frame.Key.Camera
	c := s.track(r)
	if rule, ok := tr.rules.Find(s.key(alarm.FrozenCamera, "")); ok {
		if c.Repeats >= rule.Count {
			tr.trigger(
				s.key(rule.Kind, name),
				"camera %s has repeated its image %d times: restart the camera or its driver, "+
					"and inspect those parts again",
				name,
				c.Repeats,
			)
		}
		tr.resolveIf(s.key(rule.Kind, ""), func(name string) bool {
			return s.Cameras[name] == nil || s.Cameras[name].Fresh >= rule.Count
		})
	}
}

// hasSeen reports whether the station has already counted r's frame. The monitor reads a result again after each
// change.
func (s *station) hasSeen(r inspection.Result) bool {
	if r.Frame.Key.IsCall() {
		return r.Number <= s.LastCall
	}
	c := s.Cameras[r.Frame.Key.Camera]
	return r.Number <= s.Gone || c != nil && r.Number <= c.Number
}

// track updates a camera's state with a new frame, and returns that state. It also forgets cameras that have long been
// silent.
func (s *station) track(r inspection.Result) *camera {
	c := s.Cameras[r.Frame.Key.Camera]
	if c == nil {
		c = &camera{}
		s.Cameras[r.Frame.Key.Camera] = c
	}
	// Count repeated images, which suggest a frozen camera. An image is a repeat if its file has the same hash as the
	// previous one. If the recipe enables the pixel check, Facts.Repeated also catches files with the same pixels but
	// different headers.
	if facts := r.Primary().Facts; r.Image.XXH128 == c.Image || facts != nil && facts.Repeated {
		c.Repeats++
		c.Fresh = 0
	} else {
		c.Repeats = 0
		c.Fresh++
	}
	c.Number = r.Number
	c.Image = r.Image.XXH128
	c.Missed = -1
	for name, other := range s.Cameras {
		if other.Missed++; other.Missed >= maxMissedFrames {
			delete(s.Cameras, name)
			s.Gone = max(s.Gone, other.Number)
		}
	}
	return c
}

// wasLate reports whether a frame's verdict missed its deadline, so that the production line got the fallback verdict.
// The timeout may have occurred at the node or at the camera.
func wasLate(r inspection.Result) bool {
	outOfTime := []inspection.Reason{
		inspection.ReasonDeadline,
		inspection.ReasonOverloaded,
		inspection.ReasonNotRecorded,
		inspection.ReasonModelNotReady,
	}
	return slices.ContainsFunc(r.Judgements, func(j inspection.Judgement) bool {
		return j.Kind == inspection.JudgementPrimary && slices.Contains(outOfTime, j.Reason)
	}) || slices.ContainsFunc(r.Announced, func(a inspection.Announcement) bool {
		return slices.Contains(outOfTime, a.Reason)
	})
}

func (s *station) checkLate(tr *tracker, r alarm.Rule, number int64, late bool) {
	s.Answers.add(number, r.Of)
	// A result that first looked on time can come back as late, because the camera may report a timeout afterwards.
	if late && !slices.Contains(s.Late, number) {
		s.Late = append(s.Late, number)
	}
	s.Late = slices.DeleteFunc(s.Late, func(n int64) bool {
		return !slices.Contains(s.Answers.Numbers, n)
	})
	switch n := len(s.Late); {
	case n >= r.Count:
		tr.trigger(
			s.key(r.Kind, ""),
			"%d of the last %d frames were not inspected in time, so their parts did not pass: "+
				"check the node's load and the network, or raise the recipe's budget",
			n,
			len(s.Answers.Numbers),
		)
	case n == 0:
		tr.resolve(s.key(r.Kind, ""))
	}
}

// checkSilence raises an alarm if a station has an unfinished job order but has sent no frame for r.For. It calls
// lotIsComplete, once per silence, to find out whether the order is finished.
func (s *station) checkSilence(
	tr *tracker,
	r alarm.Rule,
	o inspection.JobOrder,
	elapsed time.Duration,
	lotIsComplete func() (bool, error),
) error {
	key := s.key(r.Kind, "")
	if o.Count != s.Order { // restart the timer for a new job order
		s.Order = o.Count
		s.Silent = 0
		s.Checked = false
	}
	switch {
	case o.Lot+o.WorkOrder+o.Product+o.Recipe == "":
		tr.resolve(key)
	case s.Silent < r.For:
		s.Silent += elapsed
	case !s.Checked:
		complete, err := lotIsComplete()
		if err != nil {
			return err
		}
		s.Checked = true
		if complete {
			tr.resolve(key)
		} else {
			tr.trigger(
				key,
				"no frame was recorded for %v, although the station has a job order: "+
					"check the camera and its trigger, or end the job",
				r.For,
			)
		}
	}
	return nil
}
