package replay

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/tally"
	"github.com/assay-vision/assay/internal/store"
)

// writeReport computes a replay's report and marks the replay as done.
func (s *Service) writeReport(ctx context.Context, r Replay, detail string) (err error) {
	r.State = Done
	r.Detail = detail
	if r.Report, err = s.report(ctx, r); err != nil {
		return err
	}
	if err := s.deps.Store.EndReplay(ctx, r); err != nil {
		return err
	}
	s.deps.Log.Info("replay has ended", "replay", r.ID, "state", r.State, "images", r.Report.Images)
	return nil
}

func (s *Service) report(ctx context.Context, r Replay) (*Report, error) {
	setTruth, err := s.LaterTruth(ctx, r)
	if err != nil {
		return nil, err
	}
	var t reportBuilder
	for im, err := range s.Images(ctx, r.ID) {
		if err != nil {
			return nil, err
		}
		setTruth(&im)
		t.add(im)
	}
	if t.parts, err = s.deps.Store.PartImages(ctx, t.goodResults()); err != nil {
		return nil, err
	}
	return t.report(), nil
}

// reportBuilder sums up replayed images for a Report. It keeps per-image data only for images labelled good. The zero
// value is ready to use.
type reportBuilder struct {
	Report
	draftTimes, baselineTimes latencies

	good  []goodImage
	parts map[inspection.ResultID]store.PartImage // the part that each good image belongs to
}

func (t *reportBuilder) add(im ReplayImage) {
	t.Images++
	switch im.State {
	case ImageMissing:
		t.Missing++
		return
	case ImageUnjudged, ImageOpen:
		t.Unjudged++
		return
	case ImageChanged:
		t.Changed++
		if len(im.ClassChanges()) > 0 && !im.changesVerdict() {
			t.ChangedClassOnly++
		}
	case ImageSame:
	}
	if im.Lost() {
		t.Lost++
	}
	if im.Truth == inspection.TruthGood {
		t.good = append(t.good, newGoodImage(im))
	}
	if marked := im.Row(im.Draft).MarkedObjects; marked > 0 {
		t.ImagesWithBadObjects++
		t.BadObjects += marked
	}
	if im.Fitted && im.Truth != inspection.TruthUndecided {
		t.Fitted++
	}
	count(&t.All, im)
	if im.Learned {
		count(&t.Learned, im)
	} else {
		count(&t.Unseen, im)
	}
	if !im.Batched {
		t.draftTimes.add(im.Draft, im.Budget)
		t.baselineTimes.add(im.Baseline, im.Budget)
	}
}

func count(c *Comparison, im ReplayImage) {
	switch im.Truth {
	case inspection.TruthGood:
		c.Good++
	case inspection.TruthDefective, inspection.TruthOtherDefect:
		c.Defective++
	case inspection.TruthUndecided:
		c.Undecided++
	}
	score(&c.Draft, im, im.Draft)
	score(&c.Baseline, im, im.Baseline)
}

func score(s *Score, im ReplayImage, j *inspection.Judgement) {
	if j == nil {
		return
	}
	if j.Verdict == inspection.Pass {
		s.Passed++
	}
	counts := tally.Of(im.Row(j)) // countFalseCalls counts the good images, because it takes one for each part.
	s.Refused += counts.RefusedBad
	s.Missed += counts.Missed
	if im.isIndependentDefect() {
		s.Escapes.Of += counts.Bad
		s.Escapes.Count += counts.Missed
	}
}

// Row returns how the image counts with judgement j, which is its Draft or its Baseline. If j is nil, the row counts
// nowhere.
func (im ReplayImage) Row(j *inspection.Judgement) tally.Row {
	if j == nil {
		return tally.Row{}
	}
	return tally.OfJudgement(im.Truth, im.KnownDefect(), j)
}

// isIndependentDefect reports whether the image can count for an escape rate. A person must have chosen it, and neither
// a model nor the recipe's settings may have been fitted to it.
func (im ReplayImage) isIndependentDefect() bool { return im.Independent && !im.Learned && !im.Fitted }

func (t *reportBuilder) report() *Report {
	r := t.Report
	t.countFalseCalls(&r)
	for _, c := range []*Comparison{&r.Unseen, &r.Learned, &r.All} {
		for _, s := range []*Score{&c.Draft, &c.Baseline} {
			s.Escapes = stats.RateOf(s.Escapes.Count, s.Escapes.Of)
			s.FalseCalls = stats.RateOf(s.FalseCalls.Count, s.FalseCalls.Of)
		}
	}
	r.DraftLatency = t.draftTimes.summary()
	r.BaselineLatency = t.baselineTimes.summary()
	return &r
}

// binRatio is the ratio between the upper and lower bound of each bin in the latency histogram.
const binRatio = 1.02

// latencies is a histogram with logarithmic bins.
type latencies struct {
	Latency
	bins map[int]int // bin k counts durations up to binRatio^k ns
}

// workOf returns the processing time of a judgement, without the time spent in the queue. Replays run at low priority,
// so their queueing time says nothing about production.
func workOf(j *inspection.Judgement) time.Duration {
	return j.Timings.Decode + j.Timings.ComputeInput + j.Timings.ComputeInfer + j.Timings.ComputeOutput
}

// add records a judgement's processing time. It ignores judgements in which no model ran.
func (l *latencies) add(j *inspection.Judgement, budget time.Duration) {
	if j == nil || j.Timings.ComputeInfer == 0 {
		return
	}
	took := workOf(j)
	if l.bins == nil {
		l.bins = map[int]int{}
		l.Budget = budget
	}
	l.bins[int(math.Ceil(math.Log(float64(took))/math.Log(binRatio)))]++
	l.Images++
	l.Max = max(l.Max, took)
	l.Budget = min(l.Budget, budget)
	if took > budget {
		l.OverBudget++
	}
}

func (l *latencies) summary() Latency {
	s := l.Latency
	s.P50 = l.quantile(0.5)
	s.P99 = l.quantile(0.99)
	return s
}

// quantile returns the q-quantile, using the nearest-rank method.
func (l *latencies) quantile(q float64) time.Duration {
	left := int(math.Ceil(q * float64(l.Images)))
	for _, bin := range slices.Sorted(maps.Keys(l.bins)) {
		if left -= l.bins[bin]; left <= 0 {
			return min(time.Duration(math.Pow(binRatio, float64(bin))), l.Max)
		}
	}
	return 0
}
