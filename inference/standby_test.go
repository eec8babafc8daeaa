//go:build gocv_specific_modules

package inference

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// twoRuntimes is a goldenRuntime in which the variant bf16 is the fastest, then int8, and then the main graph.
type twoRuntimes struct {
	goldenRuntime
	refuses                   bool // OpenVINO opens no graph.
	openVINOFails, imageFails atomic.Bool
}

func (o *twoRuntimes) Open(ctx context.Context, m *models.Model, options backend.OpenOptions) (backend.Session, error) {
	inOpenVINO := options.Variant != models.DefaultVariant || options.Device == "openvino:CPU"
	if inOpenVINO && o.refuses {
		return nil, fmt.Errorf("%w: OpenVINO ignores antialias", inspection.ErrUnavailable)
	}
	s, err := o.goldenRuntime.Open(ctx, m, options)
	takes := map[string]time.Duration{"bf16": 5, "int8": 10, models.DefaultVariant: 30}[options.Variant]
	return &twoRuntimesSession{s, o, takes * time.Millisecond, inOpenVINO}, err
}

type twoRuntimesSession struct {
	backend.Session
	runtime    *twoRuntimes
	takes      time.Duration
	inOpenVINO bool
}

func (s *twoRuntimesSession) BatchSizes() []int { return []int{1} }

func (s *twoRuntimesSession) Lease(size int) (backend.Batch, error) {
	b, err := s.Session.Lease(size)
	return slowBatch{b, s}, err
}

type slowBatch struct {
	backend.Batch
	session *twoRuntimesSession
}

func (b slowBatch) Run() ([]decode.Output, error) {
	s := b.session
	if s.runtime.imageFails.Load() || s.inOpenVINO && s.runtime.openVINOFails.Load() {
		return nil, errors.New("out of memory")
	}
	time.Sleep(s.takes)
	return b.Batch.Run()
}

// optimisedModels is like goldenModels with two variants for OpenVINO.
func optimisedModels(t *testing.T) *models.Repository {
	t.Helper()
	plain, err := goldenModels(t).Get(goldenModel, "")
	mustSucceed(t, err)
	manifest := string(plain.Text()) + models.VariantsText([]models.Variant{
		{Name: "int8", File: "int8.onnx", Runtime: models.OpenVINO, Precision: models.PrecisionInt8},
		{Name: "bf16", File: models.GraphFile, Runtime: models.OpenVINO, Precision: models.PrecisionBFloat16},
	})
	repo, err := models.Open(models.Root{Name: "here", FS: fstest.MapFS{
		"spots/1/model.yaml":   {Data: []byte(manifest)},
		"spots/1/model.onnx":   {Data: []byte("g")},
		"spots/1/int8.onnx":    {Data: []byte("i")},
		"spots/1/golden/a.png": {Data: goldenPNG(t)},
		"spots/1/golden/b.png": {Data: goldenPNG(t)},
	}})
	mustSucceed(t, err)
	return repo
}

// withOptimisedModel starts an engine, and passes it to `use` with a function that judges a frame.
func withOptimisedModel(
	t *testing.T,
	o *twoRuntimes,
	repo *models.Repository,
	devices device.Selection,
	plans string,
	use func(e *Engine, judge func() (inspection.Judgement, error)),
) {
	t.Helper()
	o.ran = map[string]int{}
	config := Config{Threads: 1, Devices: devices, Planning: device.Planning{Budget: time.Minute, Dir: plans}}
	e, err := New(config, o, repo, "n", slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	mustSucceed(t, err)
	defer func() {
		mustSucceed(t, e.Close())
		if o.open != 0 || o.leased != 0 {
			t.Errorf("%d sessions are open, %d batches leased; want none", o.open, o.leased)
		}
	}()
	r := goldenRecipe()
	ref, err := e.Prepare(t.Context(), r)
	mustSucceed(t, err)
	use(e, func() (inspection.Judgement, error) {
		image := inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, goldenPNG(t))}
		return e.Inspect(t.Context(), inspection.Job{Recipe: r, Model: ref, Frame: inspection.Frame{Image: image}})
	})
}

func processor(openVINO, bfloat16 bool) device.Selection {
	return device.Selection{
		CPU: inspection.Device{ID: backend.CPU, Provider: backend.CPU, OpenVINO: openVINO, BFloat16: bfloat16},
	}
}

func wantVariant(t *testing.T, judge func() (inspection.Judgement, error), variant string) {
	t.Helper()
	if j, err := judge(); err != nil || j.Variant != variant || j.Device != backend.CPU || len(j.Defects) != 1 {
		t.Fatalf("got %+v, %v; want the defect from %s on the CPU", j, err, variant)
	}
}

// All starts share one cache of plans, as they do when OpenVINO is installed, and later removed.
func TestANodeRunsTheFastestVariantThatItCanRun(t *testing.T) {
	plans := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			devices device.Selection
			want    string
		}{
			{processor(false, false), models.DefaultVariant},
			{processor(true, false), "int8"},
			{processor(true, true), "bf16"},
			{processor(false, false), models.DefaultVariant},
		} {
			withOptimisedModel(t, &twoRuntimes{}, optimisedModels(t), c.devices, plans,
				func(e *Engine, judge func() (inspection.Judgement, error)) {
					wantVariant(t, judge, c.want)
					if s := e.Models()[0]; len(s.RejectedVariants)+len(s.Fallbacks) > 0 || len(e.Devices()) != 1 {
						t.Errorf("%s: got %+v on %+v, want no warning and one device", c.want, s, e.Devices())
					}
				})
		}
	})
}

func TestAGraphThatOpenVINORefusesIsReportedAndLeftOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		withOptimisedModel(t, &twoRuntimes{refuses: true}, optimisedModels(t), processor(true, false), "",
			func(e *Engine, judge func() (inspection.Judgement, error)) {
				wantVariant(t, judge, models.DefaultVariant)
				const want = "graph int8 is not used, because OpenVINO ignores antialias; default runs instead"
				if got := e.Models()[0].RejectedVariants; len(got) != 1 || !strings.HasPrefix(got[0], want) {
					t.Errorf("got %q, want %q", got, want)
				}
			})
	})
}

func TestONNXRuntimeTakesOverWhenOpenVINOFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &twoRuntimes{}
		withOptimisedModel(t, o, optimisedModels(t), processor(true, false), "",
			func(e *Engine, judge func() (inspection.Judgement, error)) {
				wantWarning := func(text string) {
					t.Helper()
					if got := strings.Join(
						e.Models()[0].Fallbacks,
						"",
					); !strings.Contains(got, text) ||
						text == "" && got != "" {
						t.Errorf("the status says %q, want %q", got, text)
					}
				}
				o.imageFails.Store(true)
				for range 2 * maxFailedRuns {
					if j, err := judge(); err == nil {
						t.Fatalf("got %+v from an image that fails in both runtimes", j)
					}
				}
				o.imageFails.Store(false)
				wantVariant(t, judge, "int8")
				wantWarning("")

				o.openVINOFails.Store(true)
				wantVariant(t, judge, models.DefaultVariant)
				wantWarning("failed in OpenVINO on 1 images")
				o.openVINOFails.Store(false)
				wantVariant(t, judge, "int8")

				o.openVINOFails.Store(true)
				for range maxFailedRuns {
					wantVariant(t, judge, models.DefaultVariant)
				}
				o.openVINOFails.Store(false)
				wantVariant(t, judge, models.DefaultVariant)
				wantWarning("keeps failing in OpenVINO, so ONNX Runtime runs default instead: out of memory")
			})
	})
}

func TestListingOpenVINOsCPUAddsNoDevice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		devices := processor(true, false)
		devices.List = []inspection.Device{{ID: "openvino:CPU", Provider: "openvino"}, devices.CPU}
		for refuses, want := range map[bool]string{false: "default@openvino", true: models.DefaultVariant} {
			withOptimisedModel(t, &twoRuntimes{refuses: refuses}, goldenModels(t), devices, "",
				func(e *Engine, judge func() (inspection.Judgement, error)) {
					wantVariant(t, judge, want)
					if got := e.Models()[0].Devices; len(e.Devices()) != 1 ||
						!slices.Equal(got, []string{backend.CPU}) {
						t.Errorf("the model runs on %q of %+v, want only the CPU", got, e.Devices())
					}
				})
		}
	})
}
