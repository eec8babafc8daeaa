package main

import (
	"fmt"
	"image"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach"
)

// noisyCopies writes n noisy images of one synthetic part to a new folder, and returns its path. Every second image is
// shifted by a pixel. Each image is made by repeating the top `rows` pixel rows of the scene, so with rows <= 40 it
// shows only the empty conveyor belt.
func noisyCopies(t *testing.T, n int, d parts.Defect, rows int) string {
	t.Helper()
	cover, err := parts.Draw(50, d)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	noise := rand.New(rand.NewPCG(1, 2))
	for i := range n {
		noisy := image.NewNRGBA(cover.Rect)
		for k := range noisy.Pix {
			if noisy.Pix[k] = cover.Pix[(k+i%2*4)%(rows*cover.Stride)]; k%4 < 3 {
				noisy.Pix[k] += uint8(noise.IntN(7))
			}
		}
		if err := writePNG(filepath.Join(dir, fmt.Sprintf("copy-%d.png", i)), noisy); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func teachIn(t *testing.T, home string, args ...string) string {
	t.Helper()
	out, err := runCommand(t,
		append([]string{"teach", "--name", "cover", "--models", home, "--recipes", home}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestTeachExcludesClustersOfOutliers(t *testing.T) {
	if testing.Short() {
		t.Skip("teaches models")
	}
	home := t.TempDir()
	empty := noisyCopies(t, 3, parts.Good, 40)
	out := teachIn(t, home, "--size=256", covers(t, 0, 10), empty, noisyCopies(t, 2, parts.MissingBolt, parts.Side))
	_, named, _ := strings.Cut(out, "were left out:")
	named, _, _ = strings.Cut(named, "If the parts are good")
	if strings.Count(named, "copy-") != 5 || !strings.Contains(out, "with 10 good images") ||
		strings.Contains(out, "will PASS") || strings.Contains(out, "same part") {
		t.Errorf("teach says %q, want the 5 copies left out and called, and 10 different parts learned", out)
	}
}

func TestTeachWarnsAboutNearDuplicates(t *testing.T) {
	if testing.Short() {
		t.Skip("teaches models")
	}
	out := teachIn(t, t.TempDir(), "--size=256", noisyCopies(t, 6, parts.Good, parts.Side))
	if !strings.Contains(out, "the same part again and again (6 of 6)") {
		t.Errorf("teach says %q, want a warning", out)
	}
}

func TestTeachWarnsWhenAnOutlierWouldStillPass(t *testing.T) {
	var out strings.Builder
	warnAboutTrainingSet(&out,
		&teach.Model{Images: []teach.ScoredImage{{Excluded: true, Score: 0.48}, {Excluded: true, Score: 0.9}, {}}})
	if !strings.Contains(out.String(), "1 of the images that were left out score below 0.5") {
		t.Errorf("got %q, want a warning", out.String())
	}
}

func TestTeachRemembersToIgnoreColour(t *testing.T) {
	if testing.Short() {
		t.Skip("teaches models")
	}
	home := t.TempDir()
	images := covers(t, 0, 3)
	for i, flag := range []string{"--ignore-colour", "--views=1", "--ignore-colour=false"} {
		out := teachIn(t, home, "--size=128", "--align=none", flag, images)
		if strings.Contains(out, "ignores colour") != (i < 2) {
			t.Errorf("with %s, teach says %q", flag, out)
		}
	}
}
