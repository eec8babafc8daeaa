package teach_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/assembly"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// housingRecipe inspects the screws and serial code of a synthetic housing. Its regions come from assembly.Regions, at
// half scale. Both thresholds are lenient, because the model is trained on very few parts.
const housingRecipe = `name: cover
reference: {folder: templates, align: rigid, mask: [{box: [80, 130, 400, 350]}]}
regions:
  - {name: screw, tool: screws, box: [86, 136, 126, 176], repeat: {columns: 2, pitch_px: [268, 0]}}
  - {name: mark, tool: serial, box: [264, 271, 334, 341]}
tools:
  screws: {model: cover, classes: {seated: {expect: 1, present_at: 0.05}, "*": {review_at: 0.6}}}
  serial: {code: {format: datamatrix, pattern: "PC[0-9]+"}, sets: serial}
budget: 2s
fallback: REVIEW
keep: {pass: all}
`

func halfSize(p assembly.Part) []byte {
	p.Scale = 0.5
	p.Screw = 1
	return must(p.JPEG())
}

func TestToolIsTaughtFromItsCropsAndLearnsFromDecisionsOnThem(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(name string, data []byte) { testutil.WriteFile(t, filepath.Join(dir, name), data) }
	write("recipes/cover.yaml", []byte(housingRecipe))
	write("recipes/templates/housing.jpg", halfSize(assembly.Template()))
	for i := range uint64(6) {
		write(fmt.Sprintf("parts/good/%d.jpg", i), halfSize(assembly.New(i, assembly.Good)))
	}
	write("parts/good/belt.jpg", halfSize(assembly.New(6, assembly.Absent)))
	missing := assembly.New(7, assembly.MissingScrew)
	missing.Scale = 0.5
	missing.Screw = 1
	write("parts/missing/"+missing.Code+".jpg", halfSize(missing))
	write("parts/missing/annotations.json", assembly.Annotations([]assembly.Part{missing}))
	l := startLine(t)
	testutil.WantText(t, l.Teach("--recipe", filepath.Join(dir, "recipes/cover.yaml"), filepath.Join(dir, "parts")),
		"belt.jpg", "the part was not located", "flagged 0 of 6 good parts", "missed 0 of 1 bad parts")
	l.WaitReady()
	decide := func(number uint64, fault assembly.Fault, d *assayv1.NewDisposition) inspection.Judgement {
		answer := l.send("", halfSize(assembly.New(number, fault)))
		d.Id = "first"
		l.dispose(string(answer.ID), d)
		return answer.Judgement
	}
	for i := range uint64(2) {
		decide(10+i, assembly.Good, &assayv1.NewDisposition{Kind: assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_GOOD})
	}
	j := decide(20, assembly.MissingScrew,
		&assayv1.NewDisposition{Kind: assayv1.DispositionKind_DISPOSITION_KIND_REAL, DefectId: 1})
	if d := j.Defects[0]; j.Verdict != inspection.Fail || d.Count == nil || d.Region != "screw-r1c2" {
		t.Errorf("a missing screw: got %s with %+v, want FAIL for a wrong count in screw-r1c2", j.Verdict, d)
	}
	// Mark two parts as bad for reasons unrelated to screws. Their screws must not be learned as defective.
	decide(21, assembly.Scratch, &assayv1.NewDisposition{Kind: assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_BAD})
	decide(22, assembly.WrongCode,
		&assayv1.NewDisposition{Kind: assayv1.DispositionKind_DISPOSITION_KIND_REAL, DefectId: 1})

	r := l.learn()
	if good, bad := l.decidedCrops(r); good != 4 || bad != 1 {
		t.Errorf("got %d and %d, want the four screws of the good parts, and the one that is missing", good, bad)
	}
	if c := r.GetComparison(); c.GetCandidate().GetFalseCalls() > 1 || c.GetCandidate().GetMissed() > 0 ||
		len(c.GetLost()) > 0 {
		t.Errorf("got %v, want a candidate that passes good crops, and finds the known defects", c)
	}
}
