package thresholds

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/inspection/truth"
)

// ratedFrame is an image that is used to estimate how often defects are missed. The estimate counts images, not parts,
// because operators spot-check single images. Only the first image of each part and view is used.
type ratedFrame struct {
	*stats.LineFrame
	// scored contains this frame's scores, without those of the part's other frames. It is set only for a defective
	// frame.
	scored *inspection.ScoredPart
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

// rateEscapes sets o.Escapes, the estimated rate of missed defects. Operators review only a sample of the frames that
// passed, so each sampled frame is weighted to stand for the unreviewed ones too.
func (o *Outcome) rateEscapes(frames []ratedFrame) {
	var line stats.LineSample
	for _, f := range frames {
		one := *f.LineFrame
		one.Missed = f.scored != nil && f.scored.Missed(o.Thresholds)
		line.Add(one, 1)
	}
	o.Escapes = line.Escapes()
}

// lineFrame converts result r to a data point for estimating the rate of missed defects. It takes the model's judgement
// j of that result, and all results for the same physical part.
func lineFrame(r inspection.Result, j inspection.Judgement, part []inspection.Result) *stats.LineFrame {
	return &stats.LineFrame{
		Passed:    j.Verdict == inspection.Pass,
		SpotCheck: j.SpotCheck,
		Chance:    j.SpotCheckChance,
		Ejected:   j.EjectOnly,
		Truth:     truth.Kind(r, part).Truth(),
	}
}
