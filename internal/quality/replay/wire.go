package replay

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// toReplayFilter converts a protobuf filter to the query that selects a replay's frames. It returns nil if f is nil.
func toReplayFilter(f *assayv1.ReplayFilter) *inspection.Query {
	if f == nil {
		return nil
	}
	return &inspection.Query{
		Line:    inspection.CleanName(f.GetLine()),
		Station: inspection.CleanName(f.GetStation()),
		Lot:     inspection.CleanName(f.GetLot()),
		From:    proto.ToTime(f.GetFrom()),
		To:      proto.ToTime(f.GetTo()),
	}
}

// fromReplay converts a replay, including any report, to its protobuf message.
func fromReplay(r Replay) *assayv1.Replay {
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
		State:         proto.EnumByName[assayv1.ReplayState](r.State),
		Detail:        r.Detail,
		Listed:        r.Listed,
		Total:         proto.FromInt(r.Total),
		Done:          proto.FromInt(r.Done),
		Kept:          r.Kept,
		StartedAt:     proto.FromTime(r.Started),
		EndedAt:       proto.FromTime(r.Ended),
	}
	if r.Live() {
		m.Live = &assayv1.LiveReplay{Share: r.LiveShare, Length: proto.FromDuration(r.Filter.To.Sub(r.Filter.From))}
		m.Skipped = proto.FromInt(r.Skipped)
	}
	if q := r.Filter; q != nil {
		m.Filter = &assayv1.ReplayFilter{
			Line:    q.Line,
			Station: q.Station,
			Lot:     q.Lot,
			From:    proto.FromTime(q.From),
			To:      proto.FromTime(q.To),
		}
	}
	if p := r.Report; p != nil {
		m.Report = &assayv1.ReplayReport{
			Images:           proto.FromInt(p.Images),
			Missing:          proto.FromInt(p.Missing),
			Unjudged:         proto.FromInt(p.Unjudged),
			Changed:          proto.FromInt(p.Changed),
			ChangedClassOnly: proto.FromInt(p.ChangedClassOnly),
			Lost:             proto.FromInt(p.Lost),
			BadParts:         proto.FromInt(p.BadParts(p.All.Defective)),
			BadObjects:       proto.FromInt(p.BadObjects),
			FittedImages:     proto.FromInt(p.Fitted),
			Unseen:           fromReplayComparison(p.Unseen),
			Learned:          fromReplayComparison(p.Learned),
			All:              fromReplayComparison(p.All),
			DraftLatency:     fromReplayLatency(p.DraftLatency),
			BaselineLatency:  fromReplayLatency(p.BaselineLatency),
		}
	}
	return m
}

func fromReplaySide(s Side) *assayv1.ReplaySide {
	if s.Key() == "" {
		return nil
	}
	return &assayv1.ReplaySide{Recipe: proto.FromRecipeRef(s.Recipe), Model: proto.FromModelRef(s.Model)}
}

func fromReplayComparison(c Comparison) *assayv1.ReplayComparison {
	return &assayv1.ReplayComparison{
		Good:      proto.FromInt(c.Good),
		Defective: proto.FromInt(c.Defective),
		Undecided: proto.FromInt(c.Undecided),
		Draft:     fromReplayScore(c.Draft),
		Baseline:  fromReplayScore(c.Baseline),
	}
}

func fromReplayScore(s Score) *assayv1.ReplayScore {
	return &assayv1.ReplayScore{
		Escapes:    proto.FromRate(s.Escapes),
		FalseCalls: proto.FromRate(s.FalseCalls),
		Refused:    proto.FromInt(s.Refused),
		Passed:     proto.FromInt(s.Passed),
		Missed:     proto.FromInt(s.Missed),
	}
}

func fromReplayLatency(l Latency) *assayv1.ReplayLatency {
	return &assayv1.ReplayLatency{
		Images:     proto.FromInt(l.Images),
		P50:        proto.FromDuration(l.P50),
		P99:        proto.FromDuration(l.P99),
		Max:        proto.FromDuration(l.Max),
		Budget:     proto.FromDuration(l.Budget),
		OverBudget: proto.FromInt(l.OverBudget),
	}
}

// fromReplayImage converts a replay image to its protobuf message, leaving ImagePath empty.
func fromReplayImage(im ReplayImage) *assayv1.ReplayImage {
	m := &assayv1.ReplayImage{
		Name:     im.Name(),
		Result:   string(im.Result),
		Serial:   im.Serial,
		View:     im.View,
		Truth:    proto.EnumByName[assayv1.Truth](im.Truth),
		State:    proto.EnumByName[assayv1.ReplayImageState](im.State),
		Recorded: im.Recorded,
		Learned:  im.Learned,
		Lost:     im.Lost(),
		Problem:  im.Problem,
		Node:     im.Node,
	}
	for _, c := range im.ClassChanges() {
		m.ClassChanges = append(m.ClassChanges, &assayv1.ClassChange{
			Region: c.After.Region,
			Object: proto.FromInt(c.After.Object),
			Before: c.Before.Name,
			After:  c.After.Name,
			Box:    proto.FromBox(c.After.Box),
		})
	}
	if im.Draft != nil {
		m.Draft = proto.FromJudgement(*im.Draft)
	}
	if im.Baseline != nil {
		m.Baseline = proto.FromJudgement(*im.Baseline)
	}
	return m
}
