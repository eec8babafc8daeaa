package thresholds

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/inspection/truth"
)

// ratedFrame is a frame that counts in the escape rate. It is the first image of one view of a part. Views are the
// unit, because a spot check shows only one of them.
type ratedFrame struct {
	*stats.LineFrame
	scored *inspection.ScoredPart // the frame alone; nil unless it is defective
}

func (r *rescorer) rated(class string, frames []frame) (all []ratedFrame) {
	for i, f := range frames {
		if f.onLine == nil {
			continue
		}
		one := ratedFrame{LineFrame: f.onLine}
		if one.Truth == inspection.TruthDefective {
			one.scored = new(r.sample(class, trace.Run{}, one.Truth, frames[i:i+1]).ScoredPart)
		}
		all = append(all, one)
	}
	return all
}

// rateEscapes sets Escapes. The weights of the spot checks undo the model's selection of what operators saw.
func (o *Outcome) rateEscapes(frames []ratedFrame) {
	var line stats.LineSample
	for _, f := range frames {
		one := *f.LineFrame
		one.Missed = f.scored != nil && f.scored.Missed(o.Thresholds)
		line.Add(one, 1)
	}
	o.Escapes = line.Escapes()
}

// lineFrame returns what the line made of a result, which j has scored. part holds the frames of its part.
func lineFrame(r inspection.Result, j inspection.Judgement, part []inspection.Result) *stats.LineFrame {
	return &stats.LineFrame{
		Passed:    j.Verdict == inspection.Pass,
		SpotCheck: j.SpotCheck,
		Chance:    j.SpotCheckChance,
		Truth:     truth.Kind(r, part).Truth(),
	}
}
