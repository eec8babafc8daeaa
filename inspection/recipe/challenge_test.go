package recipe_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func parseChallenge(keys string) (*inspection.Recipe, error) {
	return recipe.Parse("r.yaml", []byte(`name: r
model: m
budget: 1s
classes: {"*": {review_at: 0.3, reject_at: 0.6}}
image: {size: [640, 480]}
regions: [{name: screw-2, kind: include, box: [0, 0, 9, 9]}]
challenge: {`+keys+"}\n"), nil)
}

func TestChallenge(t *testing.T) {
	r, err := parseChallenge("every: 8h, after: [changeover, release], " +
		"parts: {MASTER-OK: {verdict: PASS}, MASTER-NG: {verdict: FAIL, region: screw-2}}")
	if err != nil {
		t.Fatal(err)
	}
	want := &inspection.Challenge{
		Every:           8 * time.Hour,
		AfterChangeover: true,
		AfterRelease:    true,
		Grace:           recipe.DefaultGrace,
		Parts: []inspection.ChallengePart{
			{Serial: "MASTER-OK"},
			{Serial: "MASTER-NG", Bad: true, Region: "screw-2"},
		},
	}
	if diff := cmp.Diff(want, r.Challenge); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestChallengeErrors(t *testing.T) {
	const bad = "parts: {A: {verdict: FAIL}}"
	for keys, want := range map[string]string{
		bad:                                      "challenge.every: it is missing",
		"every: 8h":                              "challenge.parts: it is missing",
		"after: [shift], " + bad:                 `challenge.after[0]: "shift" is not allowed`,
		"every: 8h, overdue: halt, " + bad:       `challenge.overdue: "halt" is not allowed`,
		"every: 8h, parts: {A: {verdict: PASS}}": "no challenge part is bad",
		"every: 8h, parts: {A: {verdict: REVIEW}}":                "write FAIL",
		"every: 8h, parts: {A: {verdict: FAIL, region: screw-3}}": `"screw-3" is not a region`,
		"every: 8h, parts: {A: {verdict: PASS, region: screw-2}}": "must pass in every region",
		`every: 8h, parts: {" A": {verdict: FAIL}}`:               "is not a valid serial",
		"every: 8h, parts: {NG: {verdict: FAIL}}":                 "a code that they cannot read",
	} {
		if _, err := parseChallenge(keys); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}
