//go:build gocv_specific_modules

package inference_test

import (
	"context"
	"fmt"
	"image"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zeebo/xxh3"
	"golang.org/x/sync/errgroup"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// cachingRuntime speeds up tests by caching the neural network's output for each exact input. Preprocessing and
// postprocessing still run for every frame. Setting bypass makes the real network run even for a cached input.
type cachingRuntime struct {
	backend.Runtime
	bypass  atomic.Bool
	outputs sync.Map // outputs maps the hash of an input to its []decode.Output.
}

func (r *cachingRuntime) Open(
	ctx context.Context,
	m *models.Model,
	o backend.OpenOptions,
) (backend.Session, error) {
	single := *m
	single.Manifest.BatchSizes = []int{1}
	s, err := r.Runtime.Open(ctx, &single, o)
	return cachingSession{s, r}, err
}

type cachingSession struct {
	backend.Session
	cache *cachingRuntime
}

func (s cachingSession) Lease(size int) (backend.Batch, error) {
	b, err := s.Session.Lease(size)
	return cachingBatch{b, s.cache}, err
}

type cachingBatch struct {
	backend.Batch
	cache *cachingRuntime
}

func (b cachingBatch) Run() ([]decode.Output, error) {
	key := xxh3.Hash128(b.Inputs()[0])
	if known, ok := b.cache.outputs.Load(key); ok && !b.cache.bypass.Load() {
		return known.([]decode.Output), nil
	}
	outputs, err := b.Batch.Run()
	outputs = slices.Clone(outputs)
	for i := range outputs {
		outputs[i].Data = slices.Clone(outputs[i].Data)
	}
	b.cache.outputs.Store(key, outputs)
	return outputs, err
}

// pads draws a fixed pattern of solder pads, moved by shift. All pads lie near the border, which alignment fades with a
// window function. The pattern thus exposes a bug that applies the window more than once.
func pads(width, height int, shift image.Point) *image.Gray {
	im := image.NewGray(image.Rect(0, 0, width, height))
	for i := range im.Pix {
		im.Pix[i] = 255
	}
	rng := rand.New(rand.NewPCG(1, 1))
	for range 40 {
		at := image.Pt(rng.IntN(width), rng.IntN(height))
		if at.In(im.Rect.Inset(height / 4)) {
			continue
		}
		pad := image.Rect(-5, -5, 5, 5).Add(at).Add(shift).Intersect(im.Rect)
		for y := pad.Min.Y; y < pad.Max.Y; y++ {
			clear(im.Pix[im.PixOffset(pad.Min.X, y):im.PixOffset(pad.Max.X, y)])
		}
	}
	return im
}

// optionJobs returns a job for each path through the engine: plain, aligned, and aligned with tiles. The aligned jobs
// also enable every measuring and filtering option. The sizes are chosen so that OpenCV's DFT needs no padding.
func optionJobs(t *testing.T, e *inference.Engine, model string) map[string]inspection.Job {
	jobs := map[string]inspection.Job{}
	for name, width := range map[string]int{"whole": 200, "aligned": 256, "tiled": 320} {
		r := openRecipe(model, 0.05)
		r.Digest += name
		reference := asPNG(t, pads(width, 256, image.Point{}))
		r.Reference.Templates = map[string]inspection.Template{
			"top": {Key: "top", Format: inspection.FormatPNG, Data: reference},
		}
		if name != "whole" {
			low, high := 1.0, 254.0
			r.Reference.Align = inspection.AlignTranslation
			r.Reference.MaxShiftPx = 40
			r.Reference.UnseenMarginPx = new(40.0)
			r.Image = inspection.ImageLimits{MinMean: &low, MaxMean: &high, MinContrast: &low, MinSharpness: &low}
			r.Image.RefuseRepeated = true
			r.PxPerMM = map[string]float64{"*": 48}
			r.Regions = []inspection.Region{{Exclude: true, Polygon: []inspection.Point{{}, {X: 99}, {Y: 99}}}}
			r.MinIgnoredScore = 0.5
		}
		if name == "tiled" {
			r.Tiling = inspection.Tiling{Width: 256, Height: 256, Overlap: 32}
		}
		jobs[name] = prepareRecipe(t, e, r)(jobOf(1, asJPEG(t, pads(width, 256, image.Pt(20, 12)))))
	}
	return jobs
}

// answerOf inspects a job, and clears the timestamp and durations in the judgement so that judgements can be compared.
func answerOf(e *inference.Engine, job inspection.Job) (inspection.Judgement, error) {
	j, err := e.Inspect(context.Background(), job)
	j.Timings = inspection.Timings{}
	j.At = time.Time{}
	return j, err
}

// The same frame must always get exactly the same judgement. Different kinds of job run concurrently on two workers, so
// that the workers' scratch images are constantly reused at different sizes.
func TestRepeatedFramesGetIdenticalJudgements(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	const frames, senders = 500, 2
	repo := shippedModels(t)
	for _, model := range repo.Names() {
		t.Run(model, func(t *testing.T) {
			rt := &cachingRuntime{Runtime: newORT(t)}
			e := newEngine(t, rt, repo)
			var checks []func() error
			for option, job := range optionJobs(t, e, model) {
				first, err := answerOf(e, job)
				if err != nil || first.Facts.Aligned != (option != "whole") {
					t.Fatalf("%s: the first frame has %+v, %v", option, first.Facts, err)
				}
				checks = append(checks, func() error {
					got, err := answerOf(e, job)
					if err == nil && !reflect.DeepEqual(got, first) {
						err = fmt.Errorf("%s: got %s %+v %+v, at first %s %+v %+v",
							option, got.Verdict, got.Facts, got.Defects, first.Verdict, first.Facts, first.Defects)
					}
					return err
				})
			}
			send := func(count int) {
				var all errgroup.Group
				for _, check := range slices.Repeat(checks, senders) {
					all.Go(func() (err error) {
						for i := 0; i < count/senders && err == nil; i++ {
							err = check()
						}
						return err
					})
				}
				if err := all.Wait(); err != nil {
					t.Fatal(err)
				}
			}
			send(frames - senders)
			rt.bypass.Store(true)
			send(senders)
		})
	}
}

func TestUncertainClassificationIsReviewed(t *testing.T) {
	e := newEngine(t, &cachingRuntime{Runtime: newORT(t)}, shippedModels(t))
	for _, tiling := range []inspection.Tiling{{}, {Width: 256, Height: 256, Overlap: 32}} {
		r := openRecipe("steel", 0.05)
		r.Digest += fmt.Sprint(tiling)
		r.Tiling = tiling
		r.Image.Size = map[string]inspection.Size{"*": {}}
		r.MinIgnoredScore = 1
		r.Classes = map[string]inspection.ClassRule{"*": {ReviewAt: 1, RejectAt: 1}, "slag inclusion": {Ignore: true}}
		j, err := answerOf(e, prepareRecipe(t, e, r)(jobOf(1, asJPEG(t, pads(320, 256, image.Point{})))))
		if err != nil || j.Verdict != inspection.Review {
			t.Fatalf("tiling %v: got %s (%s), %v; want REVIEW", tiling, j.Verdict, j.Detail, err)
		}
		if !slices.ContainsFunc(j.Called(), func(d inspection.Defect) bool { return d.Box.X2 == 320 }) {
			t.Errorf("tiling %v: got %+v, want a call that reaches the frame's right edge", tiling, j.Called())
		}
	}
}
