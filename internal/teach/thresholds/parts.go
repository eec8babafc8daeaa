package thresholds

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/inspection/truth"
)

// partKey groups the runs of one physical part at a station. Parts without a serial of their own have the zero key, and
// their runs are not grouped.
type partKey struct{ line, station, serial string }

// scoredRun contains the scores from one run of a part. Its slices have one element per reported class.
type scoredRun struct {
	part    partKey
	samples []sample
	rated   [][]ratedFrame
}

func (r *rescorer) scoreRun(
	classes []string,
	current trace.Run,
	found inspection.Truth,
	frames []frame,
) (run scoredRun) {
	if current.Serial != "" && !current.Carrier {
		run.part = partKey{current.Line, current.Station, current.Serial}
	}
	for _, class := range classes {
		run.samples = append(run.samples, r.sample(class, current, found, frames))
		run.rated = append(run.rated, r.rated(class, frames))
	}
	return run
}

// oncePerPart collects the scores for one defect class, using only the first run of each part (ADR 0052). The runs must
// be sorted newest first. A later run with a confirmed defect is also added to samples, because a proposed threshold
// must account for every known defect.
func oncePerPart(runs []scoredRun, class int) (samples []sample, rated []ratedFrame) {
	first := map[partKey]int{}
	for i, run := range runs {
		first[run.part] = i
	}
	for i, run := range runs {
		isFirst := run.part == partKey{} || first[run.part] == i
		if isFirst {
			rated = append(rated, run.rated[class]...)
		}
		if isFirst || run.samples[class].Truth == inspection.TruthDefective {
			samples = append(samples, run.samples[class])
		}
	}
	return samples, rated
}

// isFirstOfView reports whether r is the first image that was taken from its view. The argument `run` contains all
// results from one run of the part.
func isFirstOfView(r *inspection.Result, run []inspection.Result) bool {
	return !slices.ContainsFunc(run, func(o inspection.Result) bool {
		order := cmp.Or(o.Received.Compare(r.Received), cmp.Compare(o.Number, r.Number))
		return o.Frame.View == r.Frame.View && order < 0
	})
}

// withoutRetaken returns the results of one run, without any image that failed the quality checks and was then retaken
// successfully.
func withoutRetaken(run []inspection.Result) []inspection.Result {
	return slices.DeleteFunc(slices.Clone(run), func(r inspection.Result) bool {
		refused := r.Primary().Source == inspection.SourceRule && truth.ScoredJudgementIndex(r) < 0
		return refused && slices.ContainsFunc(run, func(o inspection.Result) bool {
			return o.Frame.View == r.Frame.View && truth.ScoredJudgementIndex(o) >= 0
		})
	})
}
