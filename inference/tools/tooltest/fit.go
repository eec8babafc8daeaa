package tooltest

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/autolimit"
	"github.com/assay-vision/assay/inspection/recipe"
)

// Fit does all that the editor's button does: the labelled frames choose a tool's settings, and the good frames then
// give its limits. It returns the tool's new YAML. The arguments outline and tool are as in ProposeLimits.
func Fit(t testing.TB, outline, tool string, good, bad []Frame) string {
	t.Helper()
	size := good[0].Pixels.Size
	fitted, _ := FitRecipe(t, fmt.Sprintf(recipeText, size.Width, size.Height, outline, tool), good, bad)
	var keys struct{ Tools map[string]json.RawMessage }
	if err := json.Unmarshal([]byte(fitted), &keys); err != nil {
		t.Fatal(err)
	}
	text := string(keys.Tools["t"])
	return text[1 : len(text)-1]
}

// FitRecipe is like Fit for the text of a whole recipe. It also returns which settings the frames have chosen. It
// consents to each move to another edge, except for the tools in keepEdges.
func FitRecipe(t testing.TB, text string, good, bad []Frame, keepEdges ...string) (string, []autolimit.Choice) {
	t.Helper()
	r, checks := parseChecks(t, text)
	for i, c := range checks {
		checks[i].KeepsEdges = slices.Contains(keepEdges, c.Name)
	}
	var images []autolimit.Image
	for i, f := range slices.Concat(good, bad) {
		im, _ := f.Inspect(t, r)
		im.Bad = i >= len(good)
		images = append(images, im)
	}
	choices, _, err := autolimit.Fit(t.Context(), r, checks, images)
	if err != nil {
		t.Fatal(err)
	}
	for _, choice := range choices {
		choice.Apply(&checks[slices.IndexFunc(checks, func(c autolimit.Check) bool { return c.Name == choice.Tool })])
	}
	text = withSettings(t, text, r, checks)
	for range 2 { // The first limits may let a tool measure more of the good frames.
		r, checks = parseChecks(t, text)
		parts := make([]autolimit.Part, len(good))
		for i, f := range good {
			im, _ := f.Inspect(t, r)
			for k, g := range im.Results {
				readings := autolimit.ReadingsOf(g.Tool, r.Tools[g.Tool].Checker, g.Values, im.Regions[k].Output)
				parts[i].Readings = append(parts[i].Readings, readings...)
			}
		}
		proposal := autolimit.Propose(checks, parts)
		for _, c := range checks {
			proposal.Apply(c.Name, c.Settings)
			proposal.Apply(c.Name, c.Proposed)
		}
		text = withSettings(t, text, r, checks)
		if !slices.ContainsFunc(
			parts,
			func(p autolimit.Part) bool { return len(p.Readings) != len(parts[0].Readings) },
		) {
			break
		}
	}
	return text, choices
}

// Inspect runs all tools of a recipe on the frame. The tools must read the frame with Crop.Frame, or the frame must be
// grey, because converting a colour frame for Crop.Grey would take longer than most tools.
func (f Frame) Inspect(t testing.TB, r *inspection.Recipe) (autolimit.Image, inspection.Ruling) {
	t.Helper()
	facts := &inspection.ImageFacts{Width: f.Pixels.Width, Height: f.Pixels.Height, Mean: 100, Contrast: 100}
	im := autolimit.Image{Facts: facts}
	o := inspection.Observation{Completed: true, Facts: facts, Regions: map[string]inspection.Observation{}}
	for _, g := range r.ToolRegions("") {
		crop := &inspection.SavedCrop{Of: g, Pixels: f.Pixels, Pose: f.Pose}
		if f.Pixels.Channels == 1 {
			crop = f.Crop(g)
		}
		output, err := r.Tools[g.Tool].Checker.Run(crop)
		if err != nil {
			t.Fatal(err)
		}
		im.Regions = append(im.Regions, inspection.TriedRegion{Crop: crop, Output: output})
		o.Regions[g.Name] = inspection.Observation{Completed: true, Output: output}
	}
	ruling := r.Judge(o)
	im.Results = ruling.Regions
	return im, ruling
}

// parseChecks parses a recipe. If a tool lacks the key "proposed", all of its settings count as proposed.
func parseChecks(t testing.TB, text string) (*inspection.Recipe, []autolimit.Check) {
	t.Helper()
	r, err := recipe.Parse("part.yaml", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	checks, err := autolimit.ChecksOf(r, []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range checks {
		if c.Proposed == nil {
			checks[i].Proposed = c.Settings
		}
	}
	return r, checks
}

// withSettings returns a recipe's text as JSON, with the settings of the checks.
func withSettings(t testing.TB, text string, r *inspection.Recipe, checks []autolimit.Check) string {
	t.Helper()
	var keys map[string]any
	if err := yaml.Unmarshal([]byte(text), &keys); err != nil {
		t.Fatal(err)
	}
	tools, _ := keys["tools"].(map[string]any)
	for _, c := range checks {
		tool, _ := tools[c.Name].(map[string]any)
		tool[r.Tools[c.Name].Kind] = c.Settings
		if tool["proposed"] != nil {
			tool["proposed"] = c.Proposed
		}
	}
	edited, err := json.Marshal(keys)
	if err != nil {
		t.Fatal(err)
	}
	return string(edited)
}
