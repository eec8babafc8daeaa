package thresholds

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/inspection/truth"
)

// partKey names a physical part at a station. It is zero without a serial or on a carrier, where each run is a part.
type partKey struct{ line, station, serial string }

// scoredRun is what one run adds to the report. Its slices have one element for each reported class.
type scoredRun struct {
	part    partKey
	samples []sample
	rated   [][]ratedFrame
}

func (r *rescorer) scoreRun(classes []string, p trace.Run, found inspection.Truth, frames []frame) (run scoredRun) {
	if p.Serial != "" && !p.Carrier {
		run.part = partKey{p.Line, p.Station, p.Serial}
	}
	for _, class := range classes {
		run.samples = append(run.samples, r.sample(class, p, found, frames))
		run.rated = append(run.rated, r.rated(class, frames))
	}
	return run
}

// oncePerPart returns the samples and the rated frames of one class, from each part's first run (ADR 0118). runs has
// the newest first. A retest with a confirmed defect keeps its sample, because no proposal may overlook that defect.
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

// isFirstOfView reports whether no other frame of r's run has shown the same view earlier.
func isFirstOfView(r *inspection.Result, run []inspection.Result) bool {
	return !slices.ContainsFunc(run, func(o inspection.Result) bool {
		order := cmp.Or(o.Received.Compare(r.Received), cmp.Compare(o.Number, r.Number))
		return o.Frame.View == r.Frame.View && order < 0
	})
}

// withoutRetaken drops the images of a run that the recipe refused, if the run has a scored image of the same view.
func withoutRetaken(run []inspection.Result) []inspection.Result {
	return slices.DeleteFunc(slices.Clone(run), func(r inspection.Result) bool {
		refused := r.Primary().Source == inspection.SourceRule && truth.ScoredJudgementIndex(r) < 0
		return refused && slices.ContainsFunc(run, func(o inspection.Result) bool {
			return o.Frame.View == r.Frame.View && truth.ScoredJudgementIndex(o) >= 0
		})
	})
}
