package main

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/assembly"
)

func TestAssemblyDemoAcceptsOnlyAFailureInTheRightPlace(t *testing.T) {
	p := assembly.New(1, assembly.MissingSeal)
	around := func(x, y float64) inspection.Box {
		at := p.ToImage(inspection.Point{X: x, Y: y})
		return inspection.Box{X1: at.X - 5, Y1: at.Y - 5, X2: at.X + 5, Y2: at.Y + 5}
	}
	seal := around(358, 438)
	for _, c := range []struct {
		name, region, serial string
		box                  inspection.Box
		verdict              inspection.Verdict
		failures             int
	}{
		{"right", "seal", p.Code, seal, inspection.Fail, 0},
		{"only for review", "seal", p.Code, seal, inspection.Review, 1},
		{"another region", "face", p.Code, seal, inspection.Fail, 1},
		{"box elsewhere", "seal", p.Code, around(588, 414), inspection.Fail, 1},
		{"no serial", "seal", "", seal, inspection.Fail, 1},
	} {
		score := housingScore{rows: map[assembly.Fault]*housingRow{}}
		score.add(p, inspection.Judgement{
			Source:  inspection.SourceModel,
			Verdict: c.verdict,
			Facts:   &inspection.ImageFacts{Pose: &inspection.Pose{}},
			Defects: []inspection.Defect{{Called: true, Verdict: c.verdict, Region: c.region, Box: c.box}},
		}, c.serial)
		if len(score.failures) != c.failures {
			t.Errorf("%s: got %q, want %d failures", c.name, score.failures, c.failures)
		}
	}
}
