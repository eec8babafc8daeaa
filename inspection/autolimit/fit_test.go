package autolimit_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/autolimit"
	"github.com/assay-vision/assay/inspection/recipe"
)

// probe is a tool that measures one of an image's three pixels, and finds nothing if that pixel is black. It offers the
// pixels 0 and 1 as candidates.
type probe struct {
	pixel    int
	min, max *float64
}

type probeKeys struct {
	Pixel int     `yaml:"pixel"`
	Min   float64 `yaml:"min"`
	Max   float64 `yaml:"max"`
}

func init() {
	recipe.RegisterTool(recipe.ToolKind{
		Name: "probe",
		Keys: struct {
			Probe probeKeys `yaml:"probe"`
		}{},
		Parse: func(tool recipe.Settings) inspection.Tool {
			s := tool.Mapping("probe", probeKeys{})
			p := probe{pixel: int(s.Number("pixel", 0, 2))}
			p.min, p.max = s.Limits(0, 255)
			return inspection.Tool{Checker: p}
		},
	})
}

func (probe) Load(inspection.NetworkRuntime) error { return nil }

func (probe) NumberNames() []string { return []string{"level"} }

func (p probe) Run(crop inspection.Crop) (any, error) {
	frame, _ := crop.Frame()
	return float64(frame.Bytes[p.pixel]), nil
}

func (p probe) Judge(o inspection.Observation) inspection.ToolResult {
	level, _ := o.Output.(float64)
	if level == 0 {
		return inspection.ToolResult{Defects: []inspection.RegionDefect{{Class: inspection.ClassEdgeNotFound}}}
	}
	return inspection.ToolResult{Values: []inspection.Value{{Name: "level", Number: &level, Min: p.min, Max: p.max}}}
}

func (probe) AdjustableLimits() []autolimit.Limit {
	return []autolimit.Limit{{Readings: []string{"level"}, Min: "min", Max: "max", Margin: 2}}
}

func (probe) Candidates(context.Context, autolimit.Examples) []inspection.Proposal {
	return []inspection.Proposal{{"pixel": 0}, {"pixel": 1}}
}

func frames(n int, pixels ...byte) []tooltest.Frame {
	p := inspection.Pixels{Size: inspection.Size{Width: 3, Height: 1}, Channels: 1, Bytes: pixels}
	return slices.Repeat([]tooltest.Frame{{Pixels: p}}, n)
}

func TestFitKeepsThePresentSettingsUnlessTheImagesShowBetterOnes(t *testing.T) {
	// The first check measures pixel 0, and the other check always measures pixel 2.
	const text = `{name: p, budget: 1s, image: {size: [3, 1]},
		regions: [{name: a, tool: a, box: [0, 0, 3, 1]}, {name: b, tool: b, box: [0, 0, 3, 1]}],
		tools: {a: {probe: {pixel: 0, min: 99, max: 101}, proposed: {%s}},
			b: {probe: {pixel: 2, min: 99, max: 101}, proposed: {min: 99, max: 101}}}}`
	const marked = "pixel: 0, min: 99, max: 101"
	tenWith := func(n int, pixels ...byte) []tooltest.Frame {
		return slices.Concat(frames(10-n, 100, 50, 100), frames(n, pixels...))
	}
	good := frames(10, 100, 50, 100)
	onlyCandidateSees := frames(1, 100, 90, 100)
	bothSee := func(n int, others ...byte) []tooltest.Frame {
		return append(frames(n, 200, 90, 100), frames(1, others...)...)
	}
	for name, c := range map[string]struct {
		proposed  string
		good, bad []tooltest.Frame
		changes   bool
	}{
		"fewer bad images pass":         {marked, good, onlyCandidateSees, true},
		"the check stops more of them":  {marked, good, frames(1, 100, 90, 200), true},
		"it stops 3 instead of 2":       {marked, good, bothSee(2, 100, 90, 200), true},
		"4 instead of 3 is too slight":  {marked, good, bothSee(3, 100, 90, 200), false},
		"unless the fourth would pass":  {marked, good, bothSee(3, 100, 90, 100), true},
		"or a false call ends":          {marked, tenWith(1, 0, 50, 100), bothSee(3, 100, 90, 200), true},
		"escapes come first":            {marked, good, append(frames(1, 200, 50, 100), frames(2, 100, 90, 200)...), false},
		"the other check gets limits":   {marked, tenWith(5, 100, 50, 104), frames(1, 100, 90, 103), true},
		"it gives up a fault":           {marked, good, append(frames(1, 200, 50, 100), frames(3, 100, 90, 100)...), false},
		"that fault is a missing edge":  {marked, good, append(frames(1, 0, 50, 100), frames(3, 100, 90, 100)...), false},
		"another check stops it too":    {marked, good, append(frames(1, 200, 50, 200), frames(3, 100, 90, 100)...), true},
		"the present is often blind":    {marked, tenWith(2, 0, 50, 100), append(frames(1, 200, 50, 100), frames(3, 100, 90, 100)...), true},
		"a tie":                         {marked, good, frames(1, 200, 90, 100), false},
		"only steadier on good images":  {marked, tenWith(5, 104, 50, 100), nil, false},
		"a person chose the setting":    {"min: 99, max: 101", good, onlyCandidateSees, false},
		"a person changed the setting":  {"pixel: 2, min: 99, max: 101", good, onlyCandidateSees, false},
		"it fails typed limits":         {"pixel: 0", good, onlyCandidateSees, false},
		"it misses a good image":        {marked, tenWith(1, 100, 0, 100), onlyCandidateSees, false},
		"it misses only an outlier":     {marked, tenWith(1, 100, 0, 200), onlyCandidateSees, true},
		"it finds a wrong label":        {marked, tenWith(1, 100, 90, 100), onlyCandidateSees, true},
		"it jumps in three good images": {marked, tenWith(3, 100, 90, 100), onlyCandidateSees, false},
		"a false call gains no escape":  {marked, tenWith(1, 100, 90, 100), frames(1, 100, 90, 200), false},
		"one good image may be wrong":   {marked, tenWith(1, 0, 50, 100), nil, false},
		"bad images back the candidate": {marked, tenWith(1, 0, 50, 100), frames(1, 200, 90, 100), true},
		"the present finds nothing":     {marked, tenWith(7, 0, 50, 100), nil, true},
		"but the candidate is blind":    {marked, tenWith(2, 0, 50, 100), frames(3, 0, 50, 100), false},
		"four good images are too few":  {marked, good[:4], onlyCandidateSees, false},
	} {
		_, choices := tooltest.FitRecipe(t, fmt.Sprintf(text, c.proposed), c.good, c.bad)
		if c.changes != (len(choices) > 0) || c.changes && fmt.Sprint(choices[0].Patch) != "map[pixel:1]" {
			t.Errorf("%s: got %+v, want a change: %t", name, choices, c.changes)
		}
	}
}
