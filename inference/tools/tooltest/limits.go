package tooltest

import (
	"encoding/json"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection/autolimit"
)

// ProposeLimits takes a tool's limits from good frames as the editor's button does, and returns the tool's new YAML.
// The arguments outline and tool are YAML snippets, as in Frame.Judge. If the tool lacks the key "proposed", all of its
// settings count as proposed.
func ProposeLimits(t testing.TB, outline, tool string, good ...Frame) (string, autolimit.Proposal) {
	t.Helper()
	r, err := parse(good[0].Pixels.Size, outline, tool)
	if err != nil {
		t.Fatal(err)
	}
	var keys map[string]any
	if err := yaml.Unmarshal([]byte("{"+tool+"}"), &keys); err != nil {
		t.Fatal(err)
	}
	check := autolimit.Check{Name: "t", Checker: r.Tools["t"].Checker}
	check.Settings, _ = keys[r.Tools["t"].Kind].(map[string]any)
	if check.Proposed, _ = keys["proposed"].(map[string]any); check.Proposed == nil {
		check.Proposed = check.Settings
	}
	parts := make([]autolimit.Part, len(good))
	for i, f := range good {
		for k, result := range f.Judge(t, outline, tool).Regions {
			output, _ := check.Checker.Run(f.Crop(r.Regions[k])) // Judge has just run the tool without an error.
			readings := autolimit.ReadingsOf(check.Name, check.Checker, result.Values, output)
			parts[i].Readings = append(parts[i].Readings, readings...)
		}
	}
	proposal := autolimit.Propose([]autolimit.Check{check}, parts)
	proposal.Apply(check.Name, check.Settings)
	text, err := json.Marshal(keys)
	if err != nil {
		t.Fatal(err)
	}
	return string(text[1 : len(text)-1]), proposal
}
