package tooltest

import (
	"encoding/json"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

type assistingChecker interface {
	inspection.Checker
	inspection.Assistant
}

func (f Frame) assistant(t testing.TB, outline, tool string) (assistingChecker, *inspection.SavedCrop) {
	t.Helper()
	r, err := parse(f.Pixels.Size, outline, tool)
	if err != nil {
		t.Fatal(err)
	}
	checker, ok := r.Tools["t"].Checker.(assistingChecker)
	if !ok {
		t.Fatalf("%s is no inspection.Assistant", tool)
	}
	return checker, f.Crop(r.Regions[0])
}

// Sketch runs a tool on the frame, and returns the overlays that the tool draws, grouped by role. The arguments outline
// and tool are YAML snippets, as in Judge.
func (f Frame) Sketch(t testing.TB, outline, tool string) map[inspection.MarkRole][]inspection.Mark {
	t.Helper()
	checker, crop := f.assistant(t, outline, tool)
	output, err := checker.Run(crop)
	if err != nil {
		t.Fatal(err)
	}
	marks := map[inspection.MarkRole][]inspection.Mark{}
	for _, m := range checker.Sketch(crop, output) {
		marks[m.Role] = append(marks[m.Role], m)
	}
	return marks
}

// Propose asks a tool to suggest settings for the frame, and returns the tool's YAML with those settings applied. The
// arguments outline and tool are YAML snippets, as in Judge.
func (f Frame) Propose(t testing.TB, outline, tool string) (string, error) {
	t.Helper()
	checker, crop := f.assistant(t, outline, tool)
	proposal, err := checker.Propose(
		t.Context(),
		inspection.GoodPart{SavedCrop: crop, PxPerMM: f.PxPerMM, Time: f.Time, Interview: f.Interview},
	)
	if err != nil {
		return "", err
	}
	var kinds map[string]map[string]any
	if err := yaml.Unmarshal([]byte(tool), &kinds); err != nil {
		t.Fatal(err)
	}
	for _, settings := range kinds {
		patch(settings, proposal)
	}
	text, err := json.Marshal(kinds)
	if err != nil {
		t.Fatal(err)
	}
	return string(text[1 : len(text)-1]), nil
}

func patch(settings map[string]any, with inspection.Proposal) {
	for key, value := range with {
		switch value := value.(type) {
		case nil:
			delete(settings, key)
		case inspection.Proposal:
			inner, exists := settings[key].(map[string]any)
			if !exists {
				inner = map[string]any{}
				settings[key] = inner
			}
			patch(inner, value)
		default:
			settings[key] = value
		}
	}
}
