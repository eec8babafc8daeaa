package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/taught/taughttest"
)

func TestTeachGrades(t *testing.T) {
	if testing.Short() {
		t.Skip("teaches models")
	}
	home := t.TempDir()
	modelsDir := t.TempDir()
	coco := filepath.Join(noisyCopies(t, 1, parts.MissingPlate, parts.Side), "defects.json")
	err := errors.Join(
		os.WriteFile(filepath.Join(modelsDir, teach.BackboneFile), taughttest.Backbone(t), 0o600),
		os.WriteFile(
			coco,
			[]byte(`{"images": [{"id": 1, "file_name": "copy-0.png"}], "categories": [{"id": 1, "name": "x"}],
			"annotations": [{"id": 1, "image_id": 1, "category_id": 1, "bbox": [100, 100, 90, 90]}]}`),
			0o600,
		),
	)
	if err != nil {
		t.Fatal(err)
	}
	step := func(version, want string, args ...string) string {
		t.Helper()
		out := teachIn(t, home, args...)
		manifest, _ := os.ReadFile(filepath.Join(home, "cover", version, "model.yaml"))
		if !strings.Contains(string(manifest), want) {
			t.Errorf("version %s does not say %q:\n%s", version, want, manifest)
		}
		return out
	}
	out := step("1", `3 good images"`, "--grade", "fine", "--size", "128", covers(t, 0, 3))
	if !strings.Contains(out, teach.FineHint) {
		t.Errorf("without the backbone, teach says %q", out)
	}
	for _, flag := range []string{"--defects=" + coco, "--grade=finest"} {
		_, err := runCommand(t, "teach", "--name", "cover", "--models", home, flag, home)
		if name, _, _ := strings.Cut(flag, "="); !errors.Is(err, usage.Err) || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v, want a usage error", flag, err)
		}
	}
	step("2", "3 good images and 1 with defects, grade fine",
		"--grade=fine", "--size=128", "--set", "models.dir="+modelsDir, "--defects", coco, covers(t, 0, 3))
}

func TestTeachNamesKnownDefectsThatPass(t *testing.T) {
	var out strings.Builder
	teachFlags{}.warnAboutMissedDefects(
		&out,
		&teach.Model{Defects: []teach.LearnedDefect{{Name: "faint", Score: 0.49}, {Name: "deep", Score: 0.5}}},
	)
	if !strings.Contains(out.String(), "faint") || strings.Contains(out.String(), "deep") {
		t.Errorf("got %q, want only the faint defect", out.String())
	}
}
