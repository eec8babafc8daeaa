package teach_test

import (
	"bytes"
	"flag"
	"fmt"
	"image"
	"image/jpeg"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/image/draw"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

var sequenceSeed = flag.Uint64("sequence.seed", 1, "the seed of the random steps that an engineer takes")

// renderer returns the JPEG of a good or a bad part. Each number gives another image.
type renderer func(number int, bad bool) []byte

func renderCover(number int, bad bool) []byte {
	if bad {
		return must(parts.JPEG(number, parts.MissingPlate))
	}
	return must(parts.JPEG(number, parts.Good))
}

// renderTablet draws an oval tablet somewhere on a plain belt. A bad tablet has a dark stain.
func renderTablet(number int, bad bool) []byte {
	random := rand.New(rand.NewPCG(uint64(number), 0))
	centre := image.Pt(220+random.IntN(40), 220+random.IntN(40))
	im := image.NewGray(image.Rect(0, 0, parts.Side, parts.Side))
	for i := range im.Pix {
		p := image.Pt(i%parts.Side, i/parts.Side).Sub(centre)
		isStain := bad && p.In(image.Rect(-25, -15, 25, 15))
		im.Pix[i] = uint8(60 + random.IntN(12))
		if p.X*p.X+4*p.Y*p.Y < 120*120 && !isStain {
			im.Pix[i] += 130
		}
	}
	return encodeJPEG(im)
}

func encodeJPEG(im image.Image) []byte {
	var file bytes.Buffer
	check(jpeg.Encode(&file, im, &jpeg.Options{Quality: 92}))
	return file.Bytes()
}

// resampled scales a JPEG to the given side in px, and draws the result over the original within the given border.
func resampled(file []byte, side, border int) []byte {
	source := must(jpeg.Decode(bytes.NewReader(file)))
	between := image.NewRGBA(image.Rect(0, 0, side, side))
	draw.CatmullRom.Scale(between, between.Rect, source, source.Bounds(), draw.Src, nil)
	result := image.NewRGBA(source.Bounds())
	draw.Draw(result, result.Rect, source, image.Point{}, draw.Src)
	draw.CatmullRom.Scale(result, result.Rect.Inset(border), between, between.Rect, draw.Src, nil)
	return encodeJPEG(result)
}

func softer(file []byte) []byte { return resampled(file, 140, 0) }

// smaller shrinks the part by 8 %.
func smaller(file []byte) []byte { return resampled(file, 480, 19) }

// engineer works on the product "cover", and remembers what is needed to check the test results.
type engineer struct {
	line
	render renderer
	random *rand.Rand
	files  map[string][]byte // the images of the collection, by file name or serial
	draft  string
	// taughtAsBad has the labels that the images had when a model was taught, by the model's version.
	taughtAsBad map[string]map[string]bool
	// atStation caches a station's judgements, by the version of the product and the image's name.
	atStation map[[3]string]inspection.Judgement
	shots     int
}

// firstImages is the number of good images from which an engineer's product is first taught.
const firstImages = 6

func newEngineer(t *testing.T, render renderer, align string) *engineer {
	e := &engineer{
		line:        startLine(t),
		render:      render,
		random:      rand.New(rand.NewPCG(*sequenceSeed, uint64(len(align)))),
		files:       map[string][]byte{},
		taughtAsBad: map[string]map[string]bool{},
		atStation:   map[[3]string]inspection.Judgement{},
	}
	var files [][]byte
	for i := range firstImages {
		files = append(files, render(i, false))
		e.files[fmt.Sprint(i, ".jpg")] = files[i]
	}
	must(e.create(files, "size=128", "align="+align))
	return e
}

func oneOf[T any](e *engineer, choices ...T) T { return choices[e.random.IntN(len(choices))] }

// shoot sends an image from a new camera, so that a station does not take a repeated image for a frozen camera.
func (e *engineer) shoot(file []byte) (serial string, j inspection.Judgement) {
	e.shots++
	serial = fmt.Sprint("shot-", e.shots)
	return serial, e.sendFrom(serial, serial, file).Judgement
}

// upload adds files to the collection. The folder is "good" or "defect".
func (e *engineer) upload(use, folder string, files ...[]byte) {
	dir := e.t.TempDir()
	for _, file := range files {
		name := fmt.Sprintf("%s/%d.jpg", folder, len(e.files))
		e.files[name] = file
		testutil.WriteFile(e.t, filepath.Join(dir, name), file)
	}
	e.MustAssay("collection", "add", "cover", dir, "--use", use)
}

// collectFromLine has the line collect the images, and confirms them as good.
func (e *engineer) collectFromLine(files ...[]byte) {
	e.MustAssay("collection", "collect", "cover", "--next", fmt.Sprint(len(files)))
	for _, file := range files {
		serial, _ := e.shoot(file)
		e.files[serial] = file
	}
	testutil.WaitFor(e.t, "the images are collected", func() bool {
		summary, _ := e.images("")
		_, all := e.Get("/v1/collections/cover")
		return summary.GetToCollect() == 0 && !strings.Contains(all, "IMAGE_STATE_PENDING")
	})
	out := e.MustAssay("collection", "label", "cover", "--unlabelled", "--label", "good", "--use", "teaching")
	for _, notPassed := range regexp.MustCompile(`\(item (\w+)\)`).FindAllStringSubmatch(out, -1) {
		e.MustAssay("collection", "label", "cover", notPassed[1], "--label", "good", "--use", "teaching")
	}
}

// lot returns new images of three parts, which are all ordinary, all softer or all smaller.
func (e *engineer) lot(bad bool) (files [][]byte) {
	alter := oneOf(e, bytes.Clone, softer, softer, smaller)
	for i := range 3 {
		files = append(files, alter(e.render(len(e.files)+i, bad)))
	}
	return files
}

func (e *engineer) add() {
	folder := oneOf(e, "good", "defect")
	e.upload(oneOf(e, "teaching", "testing"), folder, e.lot(folder == "defect")...)
}

func (e *engineer) collect() { e.collectFromLine(e.lot(false)...) }

func isBad(im *assayv1.CollectionImage) bool {
	kind := im.GetItem().GetKind()
	return kind == assayv1.TestKind_TEST_KIND_DEFECT || kind == assayv1.TestKind_TEST_KIND_ESCAPE
}

func (e *engineer) relabel() {
	_, images := e.images("")
	im := images[oneOf(e, slices.Sorted(maps.Keys(images))...)]
	label := "bad"
	if isBad(im) {
		label = "good"
	}
	e.MustAssay("collection", "label", "cover", im.GetItem().GetId(), "--label", label, "--reason", "looked again")
}

func (e *engineer) drag() {
	reviewAt := 0.45 + 0.15*e.random.Float64()
	out := e.MustAssay("collection", "threshold", "cover", "--draft", e.draft, "--reason", "dragged", "--override",
		"--review-at", fmt.Sprint(reviewAt), "--reject-at", fmt.Sprint(oneOf(e, reviewAt, reviewAt+0.05, 2)))
	if e.draft != "" {
		e.draft = draftIn(out)
	}
}

// teachAgain returns what the command has printed.
func (e *engineer) teachAgain(flags ...string) string {
	out := e.MustAssay(append([]string{"teach", "--name", "cover", "--draft", e.draft}, flags...)...)
	e.draft = draftIn(out)
	summary, images := e.images(e.draft)
	labels := map[string]bool{}
	for name, im := range images {
		labels[name] = isBad(im)
	}
	e.taughtAsBad[summary.GetModel().GetVersion()] = labels
	return out
}

// release releases the draft, or else a newly taught model. It returns what the command has printed.
func (e *engineer) release() string {
	if e.draft == "" {
		e.teachAgain()
	}
	defer func() { e.draft = "" }()
	out, errs, status := e.Assay("recipes", "release", e.draft, "--reason", "better", "--override")
	if status == 0 {
		return out
	}
	// If an image was relabelled after the draft had learned it, the gate rightly demands a new model.
	testutil.WantText(e.t, errs, "labels were withdrawn or contradicted")
	e.teachAgain()
	return e.MustAssay("recipes", "release", e.draft, "--reason", "better", "--override")
}

func (e *engineer) rollBack() {
	var history assayv1.ListReleasesResponse
	e.MustCall("GET", "/v1/recipes/cover/releases", "", &history)
	if len(history.GetReleases()) == 1 {
		e.release()
		e.checkResults()
	}
	previous := fmt.Sprint(max(len(history.GetReleases())-1, 1))
	e.MustAssay("recipes", "restore", "cover", "--to", previous, "--reason", "back", "--override")
	e.draft = ""
}

// checkResults compares the test results of the active version with the verdicts of a station.
func (e *engineer) checkResults() {
	e.t.Helper()
	e.MustAssay("collection", "cover")
	summary, images := e.images("")
	if len(images) != len(e.files) {
		e.t.Fatalf("the test shows %d images, want %d", len(images), len(e.files))
	}
	for name, im := range images {
		key := [3]string{summary.GetRecipe().GetDigest(), summary.GetModel().GetDigest(), name}
		if _, known := e.atStation[key]; !known {
			_, e.atStation[key] = e.shoot(e.files[name])
		}
		j := e.atStation[key]
		isHeldOut := im.GetSource() == assayv1.ScoreSource_SCORE_SOURCE_HELD_OUT
		if isHeldOut && isBad(im) != e.taughtAsBad[summary.GetModel().GetVersion()][name] {
			e.t.Fatalf("%s has a held-out score, although it was taught with another label", name)
		}
		mayDiffer := isHeldOut && j.Source == inspection.SourceModel
		if !mayDiffer && im.GetVerdict() != assayv1.Verdict(j.Verdict) {
			e.t.Fatalf(
				"the test shows %s for %s, but a station gives %s: %s",
				im.GetVerdict(),
				name,
				j.Verdict,
				j.Detail,
			)
		}
	}
}

func TestResultsEqualAStationsVerdictsAfterRandomSteps(t *testing.T) {
	t.Parallel()
	for align, render := range map[string]renderer{"none": renderCover, "silhouette": renderTablet} {
		t.Run(align, func(t *testing.T) {
			t.Parallel()
			e := newEngineer(t, render, align)
			steps := map[string]func(){
				"add":         e.add,
				"collect":     e.collect,
				"label":       e.relabel,
				"drag":        e.drag,
				"teach again": func() { e.teachAgain() },
				"release":     func() { e.release() },
				"roll back":   e.rollBack,
			}
			// Each round takes every step once, so that a short sequence still has each step after each other step.
			for range 2 {
				names := slices.Sorted(maps.Keys(steps))
				for _, i := range e.random.Perm(len(names)) {
					t.Log(names[i])
					steps[names[i]]()
					e.checkResults()
				}
			}
		})
	}
}
