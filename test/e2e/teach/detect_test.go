package teach_test

import (
	"bytes"
	"fmt"
	"image"
	"image/jpeg"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// writeYOLO writes one image of discs for each scene. The function classOf returns the index of a disc's class in
// `classes`, or -1 if the disc gets no box.
func writeYOLO(t *testing.T, classes string, classOf func(disc) int, scenes ...[]disc) string {
	t.Helper()
	dir := t.TempDir()
	testutil.WriteFile(t, filepath.Join(dir, "classes.txt"), strings.ReplaceAll(classes, " ", "\n"))
	for seed, discs := range scenes {
		var rows string
		for _, d := range discs {
			if class := classOf(d); class >= 0 {
				rows += fmt.Sprintln(class, d.x/480, d.y/240, 72./480, 72./240)
			}
		}
		testutil.WriteFile(t, filepath.Join(dir, "images", fmt.Sprint(seed, ".jpg")), renderDiscs(seed, discs))
		testutil.WriteFile(t, filepath.Join(dir, "labels", fmt.Sprint(seed, ".txt")), rows)
	}
	return dir
}

// withHole returns threeDiscs, of which the middle one has a hole.
func withHole(seed int) []disc {
	discs := threeDiscs(seed)
	discs[1].holed = true
	return discs
}

// wantBlindImagesStopped checks that neither a black image nor noise passes.
func (l line) wantBlindImagesStopped() {
	random := rand.New(rand.NewPCG(1, 2))
	for name, levels := range map[string]int{"black": 1, "noise": 128} {
		im := image.NewGray(image.Rect(0, 0, 480, 240))
		for i := range im.Pix {
			im.Pix[i] = uint8(random.IntN(levels))
		}
		var file bytes.Buffer
		check(jpeg.Encode(&file, im, &jpeg.Options{Quality: 95}))
		if j := l.send(name, file.Bytes()).Judgement; j.Verdict == inspection.Pass {
			l.t.Errorf("%s passes: %+v", name, j)
		}
	}
}

func (l line) wantDiscs(seed int, discs []disc, want inspection.Verdict) inspection.Judgement {
	l.t.Helper()
	j := l.send(fmt.Sprint("discs-", seed), renderDiscs(seed, discs)).Judgement
	if j.Verdict != want {
		l.t.Errorf("%+v: got %v (%s), want %v", discs, j.Verdict, j.Detail, want)
	}
	return j
}

func TestTaughtCountFailsAPartTooFewAndTravels(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	classOf := func(d disc) int { return map[bool]int{false: 0, true: 1}[d.holed] }
	dir := writeYOLO(t, "disc ring", classOf, withHole(0), withHole(1), withHole(2)[:2], nil, withHole(4))
	out := l.MustAssay("teach", "--detect", "--name=cover", "--cycle-time=10m", "--release", dir)
	testutil.WantText(t, out, "are parts: 7 disc, 4 ring", "found 3 of 3 objects", "expects exactly 2 disc, 1 ring",
		"size of the objects is not checked")
	if s, _ := l.images(""); s.GetUnlabelled() != 5 || s.GetRelabelled() != 0 {
		t.Errorf("got %v, want five images that are neither good nor bad", s)
	}

	passed := l.wantDiscs(20, withHole(20), inspection.Pass)
	if got := fmt.Sprint(passed.Regions[0].Values); got != "[objects_disc 2 (2 to 2) objects_ring 1 (1 to 1)]" {
		t.Errorf("got the values %s", got)
	}
	l.wantDiscs(21, withHole(21)[:2], inspection.Fail)
	l.wantDiscs(22, threeDiscs(22), inspection.Fail)
	l.wantBlindImagesStopped()
	l.wantBlurNamed(withHole(30))

	// Without --detect, the same files would label every image bad.
	if _, errs, status := l.Assay(
		"teach",
		"--name=cover",
		dir,
	); status != 2 ||
		!strings.Contains(errs, "add --detect") {
		t.Errorf("got exit status %d and %q, want a refusal", status, errs)
	}

	file := filepath.Join(t.TempDir(), "cover.zip")
	l.MustAssay("products", "export", "cover", "--test-set", "--out", file)
	imported := l.MustAssay("products", "import", file, "--name", "copy", "--reason", "second line")
	l.MustAssay("recipes", "release", regexp.MustCompile(`draft (\w{12})`).FindStringSubmatch(imported)[1],
		"--reason", "second line")
	sets := assayv1.NewTestSetServiceClient(l.Conn())
	boxes := 0
	items := must(sets.GetTestSet(l.Context(), &assayv1.GetTestSetRequest{Name: "copy"})).GetItems()
	for _, it := range items {
		if boxes += len(it.GetPartLabels().GetBoxes()); it.GetPartLabels() == nil {
			t.Errorf("%s has lost its confirmation", it.GetFile())
		}
	}
	if len(items) != 5 || boxes != 11 {
		t.Fatalf("the copy has %d images with %d boxes, want 5 with 11", len(items), boxes)
	}

	// A label of good or bad leaves the boxes alone. Changed boxes ask for teaching again.
	for want, change := range []*assayv1.UpdateTestItemsRequest{{Truth: assayv1.Truth_TRUTH_DEFECTIVE}, {ClearPartLabels: true}} {
		change.Name = "cover"
		change.By = "eve"
		change.Items = []string{items[0].GetId()}
		must(sets.UpdateTestItems(l.Context(), change))
		if s, _ := l.images(""); int(s.GetRelabelled()) != want {
			t.Errorf("after %v: got %d relabelled images, want %d", change, s.GetRelabelled(), want)
		}
	}
}

func TestTaughtFinderHandsItsObjectsOn(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	dir := writeYOLO(t, "disc", func(disc) int { return 0 }, threeDiscs(0))
	good := t.TempDir()
	for seed := range 8 {
		testutil.WriteFile(t, filepath.Join(good, fmt.Sprint(seed, ".jpg")), renderDiscs(seed, threeDiscs(seed)))
	}
	out := l.MustAssay("teach", "--detect", "--finder", "--name=cover", "--cycle-time=10m", "--size=128", "--release",
		"--good", good, dir)
	testutil.WantText(t, out, "nothing is tested", "of 8 good images")
	testutil.WantText(t, l.MustAssay("recipes", "cover"), "margin_px: 18")
	l.wantForeignObjectStopped(3, threeDiscs(3))
	j := l.send("holed", renderDiscs(20, withHole(20))).Judgement
	objects := j.Regions[1].Objects
	if len(objects) != 3 || j.Verdict != inspection.Review {
		t.Fatalf("got %+v, want three objects, and one of them flagged", j)
	}
	for _, o := range objects {
		if o.Box.Overlap(withHole(20)[1].box()) > 0.5 && o.Verdict != inspection.Review {
			t.Errorf("got %+v, want the disc with the hole flagged", o)
		}
	}
	l.wantBlindImagesStopped()
	l.wantBlurNamed(threeDiscs(30))
}

func TestTaughtDefectsFailAPart(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	classOf := func(d disc) int { return map[bool]int{false: -1, true: 0}[d.holed] }
	dir := writeYOLO(
		t,
		"hole",
		classOf,
		withHole(0),
		withHole(1),
		withHole(2),
		threeDiscs(3),
		threeDiscs(4),
		withHole(5),
	)
	out := l.MustAssay("teach", "--detect", "--defects", "--name=cover", "--cycle-time=10m", "--release", dir)
	testutil.WantText(t, out, "with these boxes: 4 hole", "found 1 of 1 objects")
	l.wantDiscs(20, threeDiscs(20), inspection.Pass)
	if j := l.wantDiscs(21, withHole(21), inspection.Fail); len(j.Called()) != 1 || j.Called()[0].Class != "hole" {
		t.Errorf("got %+v, want one hole", j.Called())
	}
	l.wantBlindImagesStopped()
	l.wantBlurNamed(withHole(30))
}
