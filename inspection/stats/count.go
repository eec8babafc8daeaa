package stats

import (
	"cmp"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/inspection/truth"
)

// Verdicts counts parts by their current verdict.
type Verdicts struct {
	Pass         int64 `json:"pass"`
	Review       int64 `json:"review"`
	Fail         int64 `json:"fail"`
	Undetermined int64 `json:"undetermined"`
}

// Total returns the number of parts, the undecided ones included.
func (v Verdicts) Total() int64 { return v.Pass + v.Review + v.Fail + v.Undetermined }

// Parts counts runs of parts. A run is counted once it is complete or has timed out. The same physical part is counted
// again at each station and for each retest.
type Parts struct {
	Verdicts
	FirstRuns int64 `json:"firstRuns"`
	// FirstPass counts the parts that passed their first run without an operator's help.
	FirstPass int64 `json:"firstPass"`
	// FirstGood counts the parts that passed their first run, including parts passed by an operator.
	FirstGood int64 `json:"firstGood"`
	// Escaped counts the parts that passed automatically but were then marked as bad by an operator.
	Escaped int64 `json:"escaped"`
	// Retested counts the parts that had a reported defect, but then passed a repeat run without being repaired.
	Retested int64 `json:"retested"`
	// FreedBad counts the parts that were stopped, then passed by an operator, and later marked as bad. None of them is
	// in Escaped.
	FreedBad int64 `json:"freedBad"`
}

// Lost returns the number of first runs that the first-pass yield lacks.
func (p Parts) Lost() int64 { return p.FirstRuns - p.FirstPass }

// Counters returns pointers to the fields, in the order of their database columns.
func (p *Parts) Counters() []*int64 {
	return []*int64{
		&p.Pass, &p.Review, &p.Fail, &p.Undetermined, &p.FirstRuns, &p.FirstPass, &p.FirstGood, &p.Escaped, &p.Retested,
		&p.FreedBad,
	}
}

// Overruled tells how dispositions changed a frame's verdict. It returns 1 for a change to PASS, -1 for a change away
// from PASS, and otherwise 0.
func Overruled(r *inspection.Result) int64 {
	unreviewed := inspection.Effective(r.Judgements, r.Announced, nil)
	return oneIf(r.Effective.Verdict == inspection.Pass) - oneIf(unreviewed.Verdict == inspection.Pass)
}

// CountPart returns what one run of a part adds to the counters. The argument `overruled` is the sum of [Overruled]
// over the part's frames.
func CountPart(run *trace.Run, overruled int64) Parts {
	if run.IsChallengePart || len(run.Views) == 0 || !run.Complete && !run.Closed {
		return Parts{}
	}
	// Ignore defects carried over from the part's other runs, because those defects were already counted.
	own := run.OwnVerdict()
	is := func(v inspection.Verdict) int64 { return oneIf(own == v) }
	first := oneIf(run.Ordinal == 1)
	modelPassed := oneIf(run.Complete && StoppedFrames(run, overruled) == 0)
	return Parts{
		Verdicts: Verdicts{
			is(inspection.Pass),
			is(inspection.Review),
			is(inspection.Fail),
			is(inspection.Undetermined),
		},
		FirstRuns: first,
		FirstPass: first * is(inspection.Pass) * modelPassed,
		FirstGood: first * is(inspection.Pass),
		Escaped:   is(inspection.Fail) * modelPassed,
		Retested:  oneIf(run.Retested()),
	}
}

// StoppedFrames counts the run's frames that would not be PASS if dispositions were ignored. The argument `overruled`
// is as in [CountPart].
func StoppedFrames(run *trace.Run, overruled int64) int64 {
	stopped := int64(run.Frames()) + overruled
	for _, v := range run.Views {
		stopped -= int64(v.Frames[inspection.Pass])
	}
	return stopped
}

// FreedFrames takes those frames of a part that have dispositions, and checks whether operators had passed all of them
// at the same time, although one of them fails now. If so, it returns how many of the frames would not have passed
// without an operator. Otherwise it returns 0.
//
// Withdrawn dispositions are ignored, so a slip that an operator has undone does not count.
func FreedFrames(reviewed []*inspection.Result) (stopped int64) {
	var times []time.Time
	fails := false
	active := make([][]inspection.Disposition, len(reviewed))
	for i, r := range reviewed {
		stopped += oneIf(inspection.Effective(r.Judgements, r.Announced, nil).Verdict != inspection.Pass)
		fails = fails || r.Effective.Verdict == inspection.Fail
		active[i] = inspection.ActiveDispositions(r.Dispositions)
		for _, d := range active[i] {
			if d.Kind == inspection.JudgedGood || d.Kind == inspection.FalseCall {
				times = append(times, d.At)
			}
		}
	}
	// Only the clock orders the dispositions of different frames. Those of one request have the same time, and are
	// applied together.
	allPassAt := func(at time.Time) bool {
		for i, r := range reviewed {
			ds := active[i]
			if later := slices.IndexFunc(
				ds,
				func(d inspection.Disposition) bool { return d.At.After(at) },
			); later >= 0 {
				ds = ds[:later]
			}
			if inspection.Effective(r.Judgements, r.Announced, ds).Verdict != inspection.Pass {
				return false
			}
		}
		return true
	}
	return stopped * oneIf(fails && slices.ContainsFunc(times, allPassAt))
}

// CountFreedBad returns what one run of a part adds to Parts.FreedBad. The argument `overruled` is as in [CountPart],
// and `freed` is the result of [FreedFrames]. The part never passed if a further frame has stopped it.
func CountFreedBad(run *trace.Run, overruled, freed int64) int64 {
	return CountPart(run, overruled).Fail * oneIf(run.Complete && freed > 0 && freed == StoppedFrames(run, overruled))
}

func oneIf(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// Outcome is the result of an operator's review of a defect. The order of the constants matters: if a defect was
// reported twice and has two outcomes, the greater one wins.
type Outcome uint8

// The outcomes.
const (
	Undecided Outcome = iota
	FalseCall
	Real
	Missed // Missed is a defect that an operator found but the model did not report.
)

// Outcomes counts defects by the result of their review. Each defect that Assay reported is counted in Undecided,
// FalseCalls or Real. Missed counts the defects that only an operator found.
type Outcomes struct {
	Undecided  int64 `json:"undecided"`
	FalseCalls int64 `json:"falseCalls"`
	Real       int64 `json:"real"`
	Missed     int64 `json:"missed"`
}

// Counters returns the fields, indexed by Outcome.
func (o *Outcomes) Counters() []*int64 {
	return []*int64{&o.Undecided, &o.FalseCalls, &o.Real, &o.Missed}
}

// Called returns the number of defects that Assay reported, including false calls.
func (o *Outcomes) Called() int64 { return o.Undecided + o.FalseCalls + o.Real }

// Defect is one defect in a frame, either reported by Assay or found by an operator.
type Defect struct {
	Class, Code string
	Box         inspection.Box // Box is the defect's position in the image, or zero if the position is unknown.
	Outcome     Outcome
	// Failed identifies the measured value that was outside its limits. For a missing edge it has the region and
	// the inspection.Defect.Fill, and for other kinds of defect it is zero.
	Failed inspection.Characteristic
}

// Defects returns the defects of a frame that count in the statistics: those that Assay reported, and those that only
// an operator found. Each is listed once, however often the frame was judged. If an operator corrected a defect's
// class, the corrected class is used. Dispositions made on many frames at once are ignored.
func Defects(r *inspection.Result) (all []Defect) {
	for _, d := range truth.Defects(r) {
		class, code := d.Named()
		var failed inspection.Characteristic
		if (d.Value != nil || d.Class == inspection.ClassEdgeNotFound) && class == d.Class {
			failed = inspection.Characteristic{Region: d.Region, Value: cmp.Or(d.ValueName(), string(d.Fill))}
		}
		switch {
		case d.Called:
			all = append(all, Defect{class, code, d.Box, outcomeOf[d.Decision], failed})
		case d.Decision == inspection.Escape, d.Decision == inspection.RealDefect:
			all = append(all, Defect{class, code, d.Box, Missed, failed})
		}
	}
	return all
}

var outcomeOf = map[inspection.DispositionKind]Outcome{inspection.RealDefect: Real, inspection.FalseCall: FalseCall}

// Grid is the size of the defect map, which divides an image into Grid x Grid cells.
const Grid = 16

// Cell returns the index of the grid cell that contains the defect's centre, as row*Grid + column. It returns false if
// the defect's box or the image size is unknown.
func (d Defect) Cell(im inspection.ImageInfo) (int, bool) {
	if d.Box == (inspection.Box{}) || im.Width <= 0 || im.Height <= 0 {
		return 0, false
	}
	index := func(lo, hi float64, size int) int {
		return int(min(max((lo+hi)/2/float64(size)*Grid, 0), Grid-1))
	}
	return index(d.Box.Y1, d.Box.Y2, im.Height)*Grid + index(d.Box.X1, d.Box.X2, im.Width), true
}
