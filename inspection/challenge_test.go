package inspection_test

import (
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

func TestGraceAddsUpUntilAGoodChallenge(t *testing.T) {
	challenge := &inspection.Challenge{
		AfterChangeover: true,
		Grace:           15 * time.Minute,
		StopOverdue:     true,
		Parts:           []inspection.ChallengePart{{Serial: "NG", Bad: true}},
	}
	rule := &trace.ChallengeRule{Recipe: &inspection.Recipe{Challenge: challenge}}
	minute := func(n time.Duration) inspection.Instant { return inspection.Instant(1).Add(n * time.Minute) }
	s := trace.ChallengeState{Recipe: "a"}
	product := func(at, left time.Duration) {
		t.Helper()
		s.NotePart(rule, minute(at))
		if got := s.Status(rule, minute(at)); got.GraceLeft != left*time.Minute || got.Stopped != (left == 0) {
			t.Fatalf("minute %d: got %+v, want %d minutes left", at, got, left)
		}
	}
	product(0, 15)
	s.NoteChangeover(inspection.JobOrder{Recipe: "b"}, minute(6))
	// A part from minute 5 arrives late, after the switch to recipe b in minute 6. Recipe a's grace period is paused by
	// that switch, and the late part must not set it running again.
	product(5, 10)
	s.NoteChangeover(inspection.JobOrder{Recipe: "a"}, minute(90))
	product(100, 9)
	s.NoteChangeover(inspection.JobOrder{Recipe: "a", Lot: "2"}, minute(101))
	s.FollowRule(nil, minute(106))
	s.FollowRule(rule, minute(190))
	product(200, 3)
	product(203, 0)

	order := trace.RunOrder{Latest: minute(204), Sources: []trace.RunSource{{Earliest: minute(204)}}}
	order.Start = minute(204)
	s.NoteRight(rule, &trace.Run{Serial: "NG", Order: order}, minute(204))
	s.NoteChangeover(inspection.JobOrder{Recipe: "a", Lot: "3"}, minute(205))
	product(206, 15)
}

func TestWhatACodeFaultProvesOfAChallengePart(t *testing.T) {
	type reading = inspection.CodeReading
	whole := []inspection.Point{{}, {X: 99}, {X: 99, Y: 99}, {Y: 99}}
	r := &inspection.Recipe{
		Regions: []inspection.Region{{Name: "mark", Tool: "code"}, {Name: "whole", Polygon: whole}},
		Challenge: &inspection.Challenge{Parts: []inspection.ChallengePart{
			{Serial: "OK"},
			{Serial: "NG", Bad: true},
			{Serial: "NG-mark", Bad: true, Region: "mark"},
			{Serial: "NG-whole", Bad: true, Region: "whole"},
		}},
	}
	worn := reading{Fault: inspection.ClassCodeUnread}
	oldLot := reading{Fault: inspection.ClassCodeMismatch, Lot: "L1"}
	otherPart := reading{Fault: inspection.ClassCodeMismatch, Serial: "SN", Lot: "L1"}
	for _, c := range []struct {
		serial  string
		code    reading
		scratch bool
		want    inspection.ChallengeEventKind
	}{
		{"NG", worn, false, inspection.ChallengeWrong},
		{"NG", worn, true, inspection.ChallengeRight},
		{"NG", otherPart, true, inspection.ChallengeUnproven},
		{"NG-whole", worn, false, inspection.ChallengeWrong},
		{"NG-mark", worn, false, inspection.ChallengeRight},
		{"NG-mark", otherPart, false, inspection.ChallengeRight},
		{"NG-mark", oldLot, false, inspection.ChallengeWrong},
		{"OK", worn, false, inspection.ChallengeWrong},
		{"OK", otherPart, false, inspection.ChallengeWrong},
		{"OK", oldLot, false, inspection.ChallengeRight},
		{"OK", oldLot, true, inspection.ChallengeWrong},
	} {
		c.code.Region = "mark"
		box := inspection.Box{X2: 9, Y2: 9}
		j := inspection.Judgement{
			Kind:    inspection.JudgementPrimary,
			Source:  inspection.SourceModel,
			Verdict: inspection.Fail,
			Codes:   []reading{c.code},
			Defects: []inspection.Defect{
				{Class: c.code.Fault, Tool: "code", Region: "mark", Box: box, Called: true},
				{Class: "scratch", Box: box, Called: c.scratch},
			},
		}
		run := &trace.Run{Serial: c.serial, Complete: true}
		run.Order.AddSource(trace.RunSource{Earliest: 1})
		got, why := judgeChallengePart(r, run, j)
		if got != c.want {
			t.Errorf("%+v: got %s: %s", c, got, why)
		}
	}
}

func TestToolWithoutAModelHidesNoBlindModel(t *testing.T) {
	for _, c := range []struct {
		model, region string
		want          inspection.ChallengeEventKind
	}{
		{"surface", "", inspection.ChallengeWrong},
		{"surface", "label", inspection.ChallengeRight},
		{"", "", inspection.ChallengeRight},
	} {
		r := &inspection.Recipe{
			Regions: []inspection.Region{{Name: "label", Tool: "lit"}},
			Challenge: &inspection.Challenge{
				Parts: []inspection.ChallengePart{{Serial: "NG", Bad: true, Region: c.region}},
			},
		}
		j := inspection.Judgement{
			Source:  inspection.SourceModel,
			Verdict: inspection.Fail,
			Model:   inspection.ModelRef{Name: c.model},
			Regions: []inspection.RegionResult{{Name: "label", Tool: "lit"}},
			Defects: []inspection.Defect{{Class: "below_limit", Tool: "lit", Region: "label", Called: true}},
		}
		run := &trace.Run{Serial: "NG", Complete: true}
		run.Order.AddSource(trace.RunSource{Earliest: 1})
		if got, why := judgeChallengePart(r, run, j); got != c.want {
			t.Errorf("%+v: got %s: %s", c, got, why)
		}
	}
}

func judgeChallengePart(
	r *inspection.Recipe,
	run *trace.Run,
	j inspection.Judgement,
) (inspection.ChallengeEventKind, string) {
	rule := trace.ChallengeRule{Recipe: r}
	return rule.JudgeRun(r, run, []inspection.Result{{Judgements: []inspection.Judgement{j}}})
}
