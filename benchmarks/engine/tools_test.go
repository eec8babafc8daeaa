//go:build gocv_specific_modules

package engine

import (
	"fmt"
	"image"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/synthetic/assembly"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
)

// fiveMegapixels is the scale factor that makes the synthetic test image 2237 x 2237 pixels.
const fiveMegapixels = 2.33

// twelveRegions returns a recipe that runs the given model on twelve regions of the synthetic test part. The part has
// six suitable regions (its screws, seal and face), so each is used twice.
func twelveRegions(b *testing.B, model string) *inspection.Recipe {
	b.Helper()
	text := "name: pump\nbudget: 1s\nreference: {folder: t, align: rigid}\n" +
		"tools: {all: {model: " + model + ", classes: {'*': {reject_at: 0.5}}}}\nregions:\n"
	for i, g := range slices.Repeat(assembly.Regions()[:6], 2) {
		s := fiveMegapixels
		text += fmt.Sprintf("  - {name: r%d, tool: all, box: [%g, %g, %g, %g]}\n",
			i, s*g.Box.X1, s*g.Box.Y1, s*g.Box.X2, s*g.Box.Y2)
	}
	upright := assembly.Template()
	upright.Scale = fiveMegapixels
	im, err := upright.Draw()
	must(b, err)
	template := inspection.Template{Key: "top", Format: inspection.FormatPNG, Data: encodePNG(b, im)}
	r, err := recipe.Parse("", []byte(text), []inspection.Template{template})
	must(b, err)
	return r
}

// bareSteps returns a function that decodes the frame and locates the part in it, without using the engine. The
// function serves as a baseline for timing.
func bareSteps(b *testing.B, r *inspection.Recipe, frame inspection.Image) func() {
	b.Helper()
	w, err := imaging.NewWorker(imaging.Limits{})
	must(b, err)
	b.Cleanup(w.Close)
	pixels := imaging.NewImage()
	b.Cleanup(pixels.Close)
	locator, err := locate.New(w, r.Reference, "top")
	must(b, err)
	return func() {
		must(b, w.Decode(frame, imaging.Gray, pixels))
		_, err := locator.Locate(pixels)
		must(b, err)
	}
}

// bareNetworks returns a baseline for timing the engine: one function for each variant of model m. Each function runs
// the variant directly on the runtime, n times, with a batch size of 1.
func bareNetworks(b *testing.B, rt backend.Runtime, m *models.Model, n int) (runs []func()) {
	b.Helper()
	for _, variant := range m.Manifest.VariantNames() {
		s, err := rt.Open(b.Context(), m, backend.OpenOptions{Variant: variant, MaxLeases: 1})
		must(b, err)
		batch, err := s.Lease(1)
		must(b, err)
		b.Cleanup(func() {
			batch.Release()
			must(b, s.Close())
		})
		runs = append(runs, func() {
			for range n {
				_, err := batch.Run()
				must(b, err)
			}
		})
	}
	return runs
}

// medianCPUTimes returns the median CPU time of each step. The steps are interleaved, so that other load on the machine
// affects them equally.
func medianCPUTimes(b *testing.B, steps []func()) (medians []time.Duration) {
	const rounds = 21
	times := make([][]time.Duration, len(steps))
	for range rounds {
		for i, step := range steps {
			before := processCPUTime(b)
			step()
			times[i] = append(times[i], processCPUTime(b)-before)
		}
	}
	for _, all := range times {
		slices.Sort(all)
		medians = append(medians, all[rounds/2])
	}
	return medians
}

// teachFromCrops trains a model on the recipe's regions, cropped from one frame. It returns a repository that contains
// the model.
func teachFromCrops(b *testing.B, r *inspection.Recipe, frame inspection.Image) *models.Repository {
	b.Helper()
	var areas []image.Rectangle
	for _, g := range r.Regions {
		areas = append(areas, g.Rect())
	}
	cutter, err := locate.NewCutter(r.Reference)
	must(b, err)
	defer cutter.Close()
	crops, _, err := cutter.Crops(frame, "top", areas...)
	must(b, err)
	good := func(yield func(train.GoodImage, error) bool) {
		for i, crop := range crops {
			if !yield(train.GoodImage{Name: r.Regions[i].Name, Image: crop}, nil) {
				return
			}
		}
	}
	m, err := train.Train(b.Context(), train.Config{}, train.Request{Good: good}, slog.New(slog.DiscardHandler))
	must(b, err)
	dir := b.TempDir()
	must(b, train.WriteFiles(filepath.Join(dir, r.Models()[0].Name, "1"), m.Files()))
	repo, err := models.Open(models.Dir(dir))
	must(b, err)
	return repo
}

func drawFrame(b *testing.B, number uint64) inspection.Image {
	b.Helper()
	part := assembly.New(number, assembly.Good)
	part.Scale = fiveMegapixels
	encoded, err := part.JPEG()
	must(b, err)
	return inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, encoded)}
}

// The engine must add little overhead when it inspects twelve regions of a 5-megapixel frame. The baseline is the
// unavoidable work: decoding the image, locating the part and running the model.
func BenchmarkTwelveRegions(b *testing.B) {
	const maxRatio = 1.3
	rt, shipped := newRuntime(b)
	frame := drawFrame(b, 1)
	b.Run("taught", func(b *testing.B) {
		r := twelveRegions(b, "taught")
		if ratio := costOverBareSteps(b, rt, teachFromCrops(b, r, drawFrame(b, 2)), r, frame); ratio > maxRatio {
			b.Errorf("the engine takes %.2f times the bare steps, want %g at most", ratio, maxRatio)
		}
	})
	// For the model "steel", report the ratio without enforcing maxRatio. This model is so fast that rotating the crops
	// dominates the time. See benchmarks/tools.md.
	b.Run("steel", func(b *testing.B) {
		costOverBareSteps(b, rt, shipped, twelveRegions(b, "steel"), frame)
	})
}

// costOverBareSteps measures the engine's overhead. It reports and returns the engine's CPU time per frame, divided by
// that of the essential steps alone: decoding, locating the part and running the model.
func costOverBareSteps(
	b *testing.B,
	rt backend.Runtime,
	repo *models.Repository,
	r *inspection.Recipe,
	frame inspection.Image,
) (ratio float64) {
	config := inference.Config{Threads: 1, Planning: device.Planning{Budget: 2 * time.Second}}
	e, err := inference.New(config, rt, repo, "node-a", slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	must(b, err)
	b.Cleanup(func() { must(b, e.Close()) })
	ref, err := e.Prepare(b.Context(), r)
	must(b, err)
	m, err := repo.Get(ref.Name, ref.Version)
	must(b, err)

	job := inspection.Job{Frame: inspection.Frame{View: "top", Image: frame}, Recipe: r, Model: ref}
	inspect := func() {
		j, err := e.Inspect(b.Context(), job)
		must(b, err)
		if j.Source != inspection.SourceModel || len(j.Regions) != 12 {
			b.Fatalf("got %d regions by %v (%s), want 12 by the model", len(j.Regions), j.Source, j.Detail)
		}
	}
	steps := append([]func(){inspect, bareSteps(b, r, frame)}, bareNetworks(b, rt, m, 12)...)
	var times []time.Duration
	for b.Loop() {
		times = medianCPUTimes(b, steps)
	}
	networks := slices.Min(times[2:])
	ratio = float64(times[0]) / float64(times[1]+networks)
	b.ReportMetric(times[0].Seconds()*1e3, "engine-cpu-ms")
	b.ReportMetric(times[1].Seconds()*1e3, "decode+locate-cpu-ms")
	b.ReportMetric(networks.Seconds()*1e3, "networks-cpu-ms")
	b.ReportMetric(ratio, "ratio")
	return ratio
}
