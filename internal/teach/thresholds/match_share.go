package thresholds

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/train"
)

// leastShare is the review share that stands for a threshold above all good scores. It is less than one in
// train.LineParts, so train.Threshold flags no part with it.
const leastShare = 0.001

// MatchedShare is the review share that corresponds to a threshold which an engineer has chosen.
type MatchedShare struct {
	Share float64 // from 0 to train.MaxReviewShare; 0 means that there is none
	Parts int     // the number of good parts on which Share was measured
	// Undecided is how many of the Parts were flagged on the line and count as good although nobody has decided them.
	Undecided int
	// FlagsNone is true if the threshold lies above all of the Parts. A share cannot say how far above.
	FlagsNone bool
}

// partCount counts a group of parts, and those among them that the chosen threshold flags.
type partCount struct{ parts, flagged float64 }

func (c *partCount) add(other partCount, weight float64) {
	c.parts += weight * other.parts
	c.flagged += weight * other.flagged
}

// MatchShare returns the share of good parts that a taught model flags after the change c (ADR 0094). The report must
// come from ScoresWith for the recipe r and the given parts of its collection. The result is zero if the report has no
// good part.
//
// The share is measured on the confirmed good parts. Operators confirm almost only flagged parts, so the line's passed
// parts count in the same proportion. For example, if operators have cleared 10 of 40 flagged parts, a quarter of the
// passed parts counts too. With fewer than train.MinLineParts confirmed parts, every undecided part counts as good.
//
// `unconfirmed` contains the results that were collected but have no label. They always count, because confirming in
// bulk takes only the parts that passed, and the share of those alone would be too low.
func MatchShare(
	r *inspection.Recipe,
	report ScoreReport,
	collection []Part,
	unconfirmed map[inspection.ResultID]bool,
	c Change,
) (matched MatchedShare) {
	byID := map[inspection.ResultID]Part{}
	for _, p := range collection {
		byID[inspection.ResultID(p.ID)] = p
	}
	tool, _ := r.SplitClassKey(c.Class)
	model := r.Tool(tool).Model
	scored, flagged := flaggedBy(model, r, report, c)
	var good, cleared, waiting, passed, collected, stoppedCollected partCount
	for _, p := range scored {
		one := onePart(flagged[p.ID])
		_, inCollection := report.Sources[p.ID]
		switch isGood := p.Truth == inspection.TruthGood; {
		case !isGood && p.Truth != inspection.TruthUndecided:
		case inCollection && byID[p.ID].Selected:
			// The report lacks the passed parts that were made with this false call, so it would overstate the share.
		case inCollection:
			// A file without a serial shows only one of the views in which a part can be flagged.
			one.parts = min(float64(len(byID[p.ID].Images))/float64(max(len(r.Views), 1)), 1)
			good.add(one, 1)
		case isGood && report.Stopped[p.ID]:
			cleared.add(one, 1)
		case isGood:
			good.add(one, 1)
		case unconfirmed[p.ID]:
			collected.add(one, 1)
			stoppedCollected.add(onePart(report.Stopped[p.ID]), 1)
		case report.Stopped[p.ID]:
			waiting.add(one, 1)
		default:
			passed.add(one, 1)
		}
	}
	ordinary := good
	if good.add(cleared, 1); good.parts < train.MinLineParts {
		good.add(waiting, 1)
		good.add(passed, 1)
		matched.Undecided = int(waiting.parts + stoppedCollected.flagged)
	} else if cleared.parts > 0 {
		good.add(passed, cleared.parts/(cleared.parts+waiting.parts))
	}
	good.add(collected, 1)
	// Passed parts that nobody has confirmed must not loosen a share that enough confirmed parts show by themselves.
	if ordinary.parts >= train.MinLineParts && ordinary.flagged/ordinary.parts > good.flagged/good.parts {
		good = ordinary
	}
	if good.parts == 0 {
		return matched
	}
	share := good.flagged / good.parts / fractionOfRuns(model, r)
	matched.Share = min(max(math.Ceil(share*1e4-1e-6)/1e4, leastShare), train.MaxReviewShare)
	matched.Parts = int(math.Round(good.parts))
	matched.FlagsNone = good.flagged == 0
	return matched
}

// flaggedBy returns the report's parts, and the IDs of those that any class of the model flags after the change c.
func flaggedBy(
	model inspection.ModelSelector,
	r *inspection.Recipe,
	report ScoreReport,
	c Change,
) (parts []inspection.ScoredPart, flagged map[inspection.ResultID]bool) {
	flagged = map[inspection.ResultID]bool{}
	for _, class := range report.Classes {
		at := class.Current.Thresholds
		if class.Class == c.Class {
			at = c.To
			parts = class.Parts
		}
		tool, _ := r.SplitClassKey(class.Class)
		for _, p := range class.Parts {
			p.Others = inspection.Pass
			flagged[p.ID] = flagged[p.ID] || r.Tool(tool).Model == model && p.Verdict(at) != inspection.Pass
		}
	}
	return parts, flagged
}

// fractionOfRuns returns the fraction of the recipe's review share that teaching gives to one model. For example, a
// model that inspects 2 of 8 regions gets a quarter.
func fractionOfRuns(model inspection.ModelSelector, r *inspection.Recipe) float64 {
	own := *r
	own.Regions = slices.DeleteFunc(slices.Clone(r.Regions), func(g inspection.Region) bool {
		return r.Tools[g.Tool].Model != model
	})
	return float64(train.RunsPerPart(&own)) / float64(train.RunsPerPart(r))
}

// onePart returns the count of a single part.
func onePart(isFlagged bool) partCount {
	if isFlagged {
		return partCount{parts: 1, flagged: 1}
	}
	return partCount{parts: 1}
}
