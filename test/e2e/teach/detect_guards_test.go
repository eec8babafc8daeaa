package teach_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
)

// wantForeignObjectStopped checks that a chip beside good discs sends the image to review.
func (l line) wantForeignObjectStopped(seed int, good []disc) {
	l.t.Helper()
	chip := disc{x: 40, y: 200, extra: -27}
	j := l.wantDiscs(seed, append(good, chip), inspection.Review)
	if called := j.Called(); len(called) != 1 || called[0].Class != inspection.ClassUnknownObject ||
		!inspection.BoxArea(called[0].Box).Contains(inspection.Point{X: chip.x, Y: chip.y}) {
		l.t.Errorf("got %+v, want only the chip", called)
	}
}

// writeCOCO writes one image of discs for each scene, and returns the file of their boxes.
func writeCOCO(t *testing.T, firstSeed int, scenes ...[]disc) string {
	t.Helper()
	type object = map[string]any
	dir := t.TempDir()
	var images, boxes []object
	for i, discs := range scenes {
		name := fmt.Sprint(i, ".jpg")
		testutil.WriteFile(t, filepath.Join(dir, name), renderDiscs(firstSeed+i, discs))
		images = append(images, object{"id": i + 1, "file_name": name, "width": 480, "height": 240})
		for _, d := range discs {
			b := d.box()
			boxes = append(
				boxes,
				object{
					"id":          len(boxes) + 1,
					"image_id":    i + 1,
					"category_id": 1,
					"bbox":        []float64{b.X1, b.Y1, b.W(), b.H()},
				},
			)
		}
	}
	file := filepath.Join(dir, "annotations.json")
	coco := object{"images": images, "annotations": boxes, "categories": []object{{"id": 1, "name": "disc"}}}
	testutil.WriteFile(t, file, must(json.Marshal(coco)))
	return file
}

func TestTaughtCountDoubtsWhatItDoesNotKnow(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	dir := filepath.Dir(writeCOCO(t, 0, threeDiscs(0), threeDiscs(1)[:2], threeDiscs(2), threeDiscs(3)[:2]))
	out := l.MustAssay("teach", "--detect", "--name=cover", "--cycle-time=10m", "--release", dir)
	testutil.WantText(t, out, "fits 2 of the 4 images", "offers a wider rule: 2 to 3 disc")

	// Which of two equally common counts is expected depends on the order in which the images were stored.
	var verdicts []inspection.Verdict
	for n := range 3 {
		verdicts = append(
			verdicts,
			l.send(fmt.Sprint("n-", n), renderDiscs(20+n, threeDiscs(20)[:n+1])).Judgement.Verdict,
		)
	}
	usual := slices.Index(verdicts, inspection.Pass) + 1
	if usual < 2 || verdicts[0] == inspection.Review || !slices.Contains(verdicts, inspection.Review) {
		t.Fatalf("got %v for one to three discs, want one count to pass, and only the offered one in review", verdicts)
	}
	l.wantForeignObjectStopped(30, threeDiscs(30)[:usual])
	large := threeDiscs(30)[:usual]
	large[1].extra = 20
	if j := l.send("large", renderDiscs(31, large)).Judgement; j.Verdict == inspection.Pass {
		t.Errorf("a larger disc passes: %+v", j)
	}

	out = l.MustAssay("eval", "--recipe=cover", writeCOCO(t, 40, threeDiscs(40), threeDiscs(41)[:2]))
	testutil.WantText(t, out, "present_at", "Of 2 images, 2 have as many boxes as labels in each class")
}

func TestOneFolderTeachesAFinderAndItsClassifier(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	classOf := func(d disc) int { return map[bool]int{false: 0, true: 1}[d.holed] }
	var scenes [][]disc
	for seed := range 6 {
		scenes = append(scenes, withHole(seed))
	}
	out := l.MustAssay(
		"teach",
		"--detect",
		"--classes",
		"--pass=disc",
		"--name=cover",
		"--cycle-time=10m",
		"--size=128",
		"--release",
		writeYOLO(t, "disc ring", classOf, scenes...),
	)
	testutil.WantText(t, out, "are parts: 12 disc, 6 ring")
	l.wantDiscs(20, threeDiscs(20), inspection.Pass)
	values := l.wantDiscs(21, withHole(21), inspection.Fail).Regions[1].Values
	testutil.WantText(t, fmt.Sprint(values), "objects_disc 2", "objects_ring 1")
	l.wantForeignObjectStopped(22, threeDiscs(22))
}
