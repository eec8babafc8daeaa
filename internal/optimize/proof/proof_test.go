package proof

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	fixture "github.com/assay-vision/assay/internal/optimize/optimizetest"
	"github.com/assay-vision/assay/models"
)

var spots = inspection.ModelRef{Name: "spots", Version: "1"}

// withoutOpenVINO runs every variant in ONNX Runtime, which rounds an int8 graph in the same way, and bfloat16 not at all.
// Its clock lets each run of the float graph take 10 ms, and each run of a variant variantTime.
type withoutOpenVINO struct {
	backend.Runtime
	variantTime, runTime, now time.Duration
}

func (r *withoutOpenVINO) clock() time.Duration {
	r.now += r.runTime
	return r.now
}

func (r *withoutOpenVINO) Open(
	ctx context.Context,
	m *models.Model,
	o backend.OpenOptions,
) (backend.Session, error) {
	r.runTime = r.variantTime
	if o.Variant == models.DefaultVariant {
		r.runTime = 10 * time.Millisecond
	}
	plain := *m
	plain.Manifest.Variants = nil
	for _, v := range m.Manifest.Variants {
		plain.Manifest.Variants = append(plain.Manifest.Variants, models.Variant{Name: v.Name, File: v.File})
	}
	return r.Runtime.Open(ctx, &plain, o)
}

func revisionOf(t *testing.T, text string) inspection.ConfigRevision {
	t.Helper()
	r, err := recipe.Parse("recipe", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	return inspection.ConfigRevision{
		Kind:   inspection.RevisionRecipe,
		Name:   r.Name,
		Digest: r.Digest,
		Body:   []byte(text),
	}
}

// scene describes a task. A recipe is named after its threshold, as in "at-50" for 0.5.
type scene struct {
	step                float32
	thresholds          []int
	strong, faint, good int
	copies              int    // copies repeats the first bad image.
	owner               string // owner is the recipe whose collection has all images.
	manifest            string // manifest is added to the model's manifest.
	bfloat16            bool
	samePart            bool // samePart says that all faint images show one part.
	variantTime         time.Duration
	files               map[string][]byte // files replaces the model's files.
}

func (s scene) run(t *testing.T) (Report, map[string][]byte) {
	t.Helper()
	rt, err := runtimes.New(runtimes.Config{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Skip(err)
	}
	task := &Task{
		Model: spots,
		Files: map[string][]byte{},
		CPU:   inspection.Device{OpenVINO: true, BFloat16: s.bfloat16},
	}
	for name, data := range fixture.Model(t, s.step) {
		task.Files["spots/1/"+name] = data
	}
	for name, data := range s.files {
		task.Files["spots/1/"+name] = data
	}
	task.Files["spots/1/model.yaml"] = append(task.Files["spots/1/model.yaml"], s.manifest...)
	task.Files["spots/1/own.onnx"] = task.Files["spots/1/model.onnx"]
	for _, threshold := range s.thresholds {
		text := fmt.Sprintf("{name: at-%d, model: spots, budget: 1s, classes: {spot: {reject_at: 0.%[1]d}}}", threshold)
		task.Recipes = append(task.Recipes, Recipe{Revision: revisionOf(t, text), Versions: "1"})
	}
	files := map[string][]byte{}
	add := func(name string, count int, level uint8, number func(int) int) {
		for i := range count {
			key := fmt.Sprint(name, "-", i)
			files[key] = fixture.Image(t, level, number(i))
			im := Image{Key: key, Name: key, Bad: level != fixture.Clean, Recipe: s.owner}
			if s.samePart && level == fixture.Faint {
				im.Part = "S1"
			}
			task.Images = append(task.Images, im)
		}
	}
	each := func(i int) int { return i }
	add("faint", s.faint, fixture.Faint, each)
	add("strong", s.strong, fixture.Strong, each)
	add("copy", s.copies, fixture.Strong, func(int) int { return 0 })
	add("good", s.good, fixture.Clean, each)
	env := Env{OnProgress: func(int, int) {}, Images: func(_ context.Context, key string) (inspection.Image, error) {
		return inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, files[key])}, nil
	}}
	timed := &withoutOpenVINO{Runtime: rt, variantTime: cmp.Or(s.variantTime, 5*time.Millisecond)}
	b, err := newBench(task, env, timed)
	if err != nil {
		t.Fatal(err)
	}
	defer b.close()
	b.tap.clock = timed.clock
	report, version, err := b.optimize(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return report, version
}

func TestOnlyAProvenInt8GraphIsOffered(t *testing.T) {
	for name, c := range map[string]struct {
		scene
		want inspection.ProblemCode
		text string
	}{
		"a fine graph keeps a faint defect": {scene: scene{step: fixture.Fine, strong: 30, faint: 1, good: 30}},
		"a coarse graph loses it": {
			scene{step: fixture.Coarse, strong: 30, faint: 1, good: 30}, "OPTIMIZE_LOSES_DEFECTS", "faint-0",
		},
		"it is lost only under the second recipe": {
			scene{step: fixture.Coarse, thresholds: []int{30, 50}, strong: 30, faint: 1, good: 30},
			"OPTIMIZE_LOSES_DEFECTS", "at-50",
		},
		"that recipe has no images of its own": {
			scene{step: fixture.Coarse, thresholds: []int{30, 50}, owner: "at-30", strong: 30, faint: 1, good: 30},
			"OPTIMIZE_LOSES_DEFECTS", "at-50",
		},
		"the defect is within the band": {
			scene: scene{step: fixture.Coarse, thresholds: []int{46}, strong: 30, faint: 1, good: 30},
		},
		"another part has widened the band": {scene: scene{step: fixture.Coarse, strong: 30, faint: 2, good: 30}},
		"only the same part has widened it": {
			scene{step: fixture.Coarse, samePart: true, strong: 30, faint: 2, good: 30},
			"OPTIMIZE_LOSES_DEFECTS", "2 defects",
		},
		"the band reaches below the score floor": {
			scene{step: fixture.Coarse, thresholds: []int{15}, strong: 30, faint: 2, good: 30},
			"OPTIMIZE_BAND_TOO_WIDE", "faint-0",
		},
		"the second looks use up the gain": {
			scene{step: fixture.Coarse, strong: 30, faint: 10, good: 30, variantTime: 9900 * time.Microsecond},
			codeNotFaster, "second look at 1.",
		},
		"without second looks, a small gain is enough": {
			scene: scene{step: fixture.Fine, strong: 30, good: 30, variantTime: 9900 * time.Microsecond},
		},
		"only good parts are left to calibrate": {
			scene{step: fixture.Fine, strong: MinBad, good: 60}, "OPTIMIZE_CLASS_UNCALIBRATED", "spot",
		},
		"one bad part is left to calibrate": {scene: scene{step: fixture.Fine, strong: MinBad + 1, good: MinGood}},
	} {
		t.Run(name, func(t *testing.T) {
			if c.thresholds == nil {
				c.thresholds = []int{50}
			}
			report, version := c.run(t)
			got := report.Candidates[1].Dropped
			if got.Code != c.want || !strings.Contains(got.Text, c.text) {
				t.Errorf("int8 is dropped for %q (%s), want %q with %q", got.Code, got.Text, c.want, c.text)
			}
			if wrong := report.Candidates[1].WrongImages; (len(wrong) > 0) != (c.want == "OPTIMIZE_LOSES_DEFECTS") {
				t.Errorf("got the wrong images %q", wrong)
			}
			if (version != nil) != (c.want == "") {
				t.Errorf("the new version has %d files", len(version))
			}
			for _, r := range report.Recipes {
				if r.Bad < MinBad || r.Good < MinGood ||
					r.Bad+r.Good+report.CalibrationImages != c.strong+c.faint+c.good {
					t.Errorf("compared %+v beside %d calibration images", r, report.CalibrationImages)
				}
			}
		})
	}
}

func TestVariantStatesWhatWasComparedAndIsMadeOnlyOnce(t *testing.T) {
	s := scene{step: fixture.Coarse, thresholds: []int{30, 50}, strong: 30, faint: 10, good: 30}
	report, version := s.run(t)
	m, err := models.ParseManifest("new", version[models.ManifestFile])
	if err != nil {
		t.Fatal(err)
	}
	c := report.Candidates[1]
	look := m.Variants[0].SecondLook
	if c.LargestChange < 0.09 || look.Band < 1.5*c.LargestChange || look.Band > 1.5*c.LargestChange+0.001 {
		t.Errorf("got the band %v for a change of %v", look.Band, c.LargestChange)
	}
	// Only the 10 faint images are close calls, and they are a part of the 5 % of bad parts.
	if want := 0.05 * 10 / float64(c.BadParts); math.Abs(look.Share-want) > 0.001 {
		t.Errorf("got the share %v, want %v", look.Share, want)
	}
	if !slices.Equal(look.Classes, []string{"spot"}) || !slices.Equal(look.Thresholds, []float64{0.3, 0.5}) {
		t.Errorf("got %+v", look)
	}

	s.files = version
	if report, again := s.run(t); again != nil || len(report.Notes) != 1 ||
		report.Notes[0].Code != "OPTIMIZE_HAS_VARIANT" {
		t.Errorf("the second time: got %+v and %d files", report, len(again))
	}
	s.thresholds = []int{60}
	if report, again := s.run(t); again == nil {
		t.Errorf("with a threshold that was not compared: got %+v and no new version", report)
	}
}

func TestTheFewestImagesSufficeWithoutCalibration(t *testing.T) {
	s := scene{step: fixture.Fine, thresholds: []int{50}, strong: MinBad, good: MinGood, bfloat16: true}
	report, _ := s.run(t)
	if c := report.Candidates[0]; !c.Dropped.IsZero() || c.BadParts != MinBad || c.Variant.SecondLook.Band != 0.05 {
		t.Errorf("got %+v", c)
	}
}

func TestTooFewImagesProveNothing(t *testing.T) {
	for name, s := range map[string]scene{
		"good parts only":          {good: 60},
		"nine bad parts":           {strong: MinBad - 1, good: 60},
		"copies of a bad part":     {strong: MinBad - 1, copies: 20, good: 60},
		"bad parts that it misses": {strong: MinBad - 1, faint: 20, good: 60},
		"nineteen good parts":      {strong: 30, good: MinGood - 1},
	} {
		s.step = fixture.Fine
		s.thresholds = []int{60}
		s.bfloat16 = true
		if report, version := s.run(t); report.Refusal.Code != "OPTIMIZE_TOO_FEW_IMAGES" || version != nil {
			t.Errorf("%s: got %+v and %d files", name, report, len(version))
		}
	}
}

func TestNewVersionOnlyAddsVariantsWithTheirOwnGoldenSets(t *testing.T) {
	const own = "license: MIT # A comment stays.\nvariants:\n- name: own\n  file: own.onnx\n"
	s := scene{step: fixture.Fine, thresholds: []int{50}, strong: 20, good: 30, bfloat16: true, manifest: own}
	_, version := s.run(t)
	text := string(version[models.ManifestFile])
	m, err := models.ParseManifest("new", []byte(text))
	want := []string{"default", "own", BFloat16.Name, Int8.Name}
	if err != nil || !slices.Equal(m.VariantNames(), want) {
		t.Fatalf("got %v and the variants %q, want %q", err, m.VariantNames(), want)
	}
	if m.CanProveVariant("own") || len(m.Golden.Images) > 0 || !strings.Contains(text, "A comment stays") {
		t.Errorf("more than the variants has changed:\n%s", text)
	}
	for _, v := range m.Variants[1:] {
		if images := v.Golden.Images; !m.CanProveVariant(v.Name) || len(images[len(images)-1].Expect) > 0 {
			t.Errorf("the golden set of %s lacks a defect or a good part: %+v", v.Name, images)
		}
	}
	for _, name := range m.Files() {
		if len(version[name]) == 0 {
			t.Errorf("%s is missing", name)
		}
	}
}
