package proto

import (
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// ToReplayFilter returns the query that selects a replay's frames, or nil for nil.
func ToReplayFilter(f *assayv1.ReplayFilter) *inspection.Query {
	if f == nil {
		return nil
	}
	return &inspection.Query{
		Line:    f.GetLine(),
		Station: f.GetStation(),
		Lot:     f.GetLot(),
		From:    ToTime(f.GetFrom()),
		To:      ToTime(f.GetTo()),
	}
}

// FromReplay returns the wire's replay, with its report if it has one.
func FromReplay(r inspection.Replay) *assayv1.Replay {
	m := &assayv1.Replay{
		Id:            r.ID,
		DraftId:       r.DraftID,
		Draft:         fromReplaySide(r.Draft),
		Baseline:      fromReplaySide(r.Baseline),
		Purpose:       string(r.Purpose),
		By:            r.By,
		Source:        r.Source(),
		TestSet:       r.TestSet,
		TestSetDigest: r.SetDigest,
		State:         enumByName[assayv1.ReplayState](r.State),
		Detail:        r.Detail,
		Listed:        r.Listed,
		Total:         fromInt(r.Total),
		Done:          fromInt(r.Done),
		Kept:          r.Kept,
		StartedAt:     FromTime(r.Started),
		EndedAt:       FromTime(r.Ended),
	}
	if r.Live() {
		m.Live = &assayv1.LiveReplay{Share: r.LiveShare, Length: FromDuration(r.Filter.To.Sub(r.Filter.From))}
		m.Skipped = fromInt(r.Skipped)
	}
	if q := r.Filter; q != nil {
		m.Filter = &assayv1.ReplayFilter{
			Line:    q.Line,
			Station: q.Station,
			Lot:     q.Lot,
			From:    FromTime(q.From),
			To:      FromTime(q.To),
		}
	}
	if p := r.Report; p != nil {
		m.Report = &assayv1.ReplayReport{
			Images:          fromInt(p.Images),
			Missing:         fromInt(p.Missing),
			Unjudged:        fromInt(p.Unjudged),
			Changed:         fromInt(p.Changed),
			Lost:            fromInt(p.Lost),
			Unseen:          fromReplayComparison(p.Unseen),
			Learned:         fromReplayComparison(p.Learned),
			All:             fromReplayComparison(p.All),
			DraftLatency:    fromReplayLatency(p.DraftLatency),
			BaselineLatency: fromReplayLatency(p.BaselineLatency),
		}
	}
	return m
}

func fromReplaySide(s inspection.ReplaySide) *assayv1.ReplaySide {
	if s.Key() == "" {
		return nil
	}
	return &assayv1.ReplaySide{Recipe: FromRecipeRef(s.Recipe), Model: FromModelRef(s.Model)}
}

func fromReplayComparison(c inspection.ReplayComparison) *assayv1.ReplayComparison {
	return &assayv1.ReplayComparison{
		Good:      fromInt(c.Good),
		Defective: fromInt(c.Defective),
		Undecided: fromInt(c.Undecided),
		Draft:     fromReplayScore(c.Draft),
		Baseline:  fromReplayScore(c.Baseline),
	}
}

func fromReplayScore(s inspection.ReplayScore) *assayv1.ReplayScore {
	return &assayv1.ReplayScore{
		Escapes:    fromRate(s.Escapes),
		FalseCalls: fromRate(s.FalseCalls),
		Refused:    fromInt(s.Refused),
		Passed:     fromInt(s.Passed),
	}
}

func fromReplayLatency(l inspection.ReplayLatency) *assayv1.ReplayLatency {
	return &assayv1.ReplayLatency{
		Images:     fromInt(l.Images),
		P50:        FromDuration(l.P50),
		P99:        FromDuration(l.P99),
		Max:        FromDuration(l.Max),
		Budget:     FromDuration(l.Budget),
		OverBudget: fromInt(l.OverBudget),
	}
}

// FromReplayImage returns the wire's image of a replay, without its path.
func FromReplayImage(im inspection.ReplayImage) *assayv1.ReplayImage {
	m := &assayv1.ReplayImage{
		Name:     im.Name(),
		Result:   string(im.Result),
		Serial:   im.Serial,
		View:     im.View,
		Truth:    enumByName[assayv1.Truth](im.Truth),
		State:    enumByName[assayv1.ReplayImageState](im.State),
		Recorded: im.Recorded,
		Learned:  im.Learned,
		Lost:     im.Lost(),
		Problem:  im.Problem,
		Node:     im.Node,
	}
	if im.Draft != nil {
		m.Draft = FromJudgement(*im.Draft)
	}
	if im.Baseline != nil {
		m.Baseline = FromJudgement(*im.Baseline)
	}
	return m
}

// ParseReplayImageState reads a name such as "changed" or "REPLAY_IMAGE_STATE_CHANGED". An unknown one gives
// UNSPECIFIED.
func ParseReplayImageState(name string) assayv1.ReplayImageState {
	if number, ok := assayv1.ReplayImageState_value[name]; ok {
		return assayv1.ReplayImageState(number)
	}
	return enumByName[assayv1.ReplayImageState](name)
}
