package runtimes

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/cpu"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/hardware"
	"github.com/assay-vision/assay/inference/openvino"
	"github.com/assay-vision/assay/inference/ort/cudalibs"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inference/session"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil/testenv"
	"github.com/assay-vision/assay/models"
)

// inOpenVINO returns m with a variant "ov", which runs the file in OpenVINO.
func inOpenVINO(m *models.Model, file string, precision models.Precision) *models.Model {
	return sessiontest.WithManifest(m, func(m *models.Manifest) {
		v := models.Variant{Name: "ov", File: file, Runtime: models.OpenVINO, Precision: precision}
		m.Variants = append(slices.Clone(m.Variants), v)
	})
}

// Each worker's batch has its own image, so an answer that is read from another request's memory would be noticed.
func TestOpenVINOGivesEachWorkerARequestAndTheAnswersOfONNXRuntime(t *testing.T) {
	testenv.Need(t, testenv.LacksOpenVINO())
	r := newRuntime(t, Config{OpenVINO: testenv.OpenVINO()})
	m := inOpenVINO(sessiontest.Steel(t, 1, 2), models.GraphFile, "")
	reference := sessiontest.Open(t, r, m, backend.OpenOptions{})
	s := sessiontest.Open(t, r, m, backend.OpenOptions{Variant: "ov", MaxLeases: 2, IntraOpThreads: 2})
	if s.Device() != provider.CPU || !slices.Equal(s.BatchSizes(), []int{1}) || len(s.Fallbacks()) > 0 {
		t.Errorf(
			"got %s, batches of %v and %q; want the CPU and single images",
			s.Device(),
			s.BatchSizes(),
			s.Fallbacks(),
		)
	}
	graph, _ := m.Graph()
	if got := s.(*session.Session).Memory().Own; got < 3*int64(len(graph)) {
		t.Errorf("got %d bytes, want the weights of two requests and of the parallel one", got)
	}
	var workers sync.WaitGroup
	for worker := range uint64(3) {
		workers.Go(func() {
			answer := func(b backend.Batch, run func() ([]decode.Output, error)) []float32 {
				for i := range b.Inputs()[0] {
					b.Inputs()[0][i] = byte(uint64(i) * (3 + 14*worker) % 61)
				}
				outs, err := run()
				if err != nil {
					t.Error(err)
					return nil
				}
				return outs[0].Data
			}
			exact, b := sessiontest.Lease(t, reference, 1), sessiontest.Lease(t, s, 1).(backend.ParallelBatch)
			defer exact.Release()
			defer b.Release()
			want := answer(exact, exact.Run)
			for _, run := range []func() ([]decode.Output, error){b.Run, b.RunParallel, b.Run} {
				if got := answer(b, run); !(sessiontest.LargestDifference(got, want) < 1e-4) {
					t.Errorf("worker %d: got %v, want %v", worker, got, want)
				}
			}
		})
	}
	workers.Wait()
}

func TestOpenVINOComputesInBFloat16OnlyWhereTheProcessorHasIt(t *testing.T) {
	testenv.Need(t, testenv.LacksOpenVINO())
	r := newRuntime(t, Config{OpenVINO: testenv.OpenVINO()})
	m := inOpenVINO(sessiontest.Steel(t, 1), models.GraphFile, models.PrecisionBFloat16)
	if !r.CPU().OpenVINO {
		t.Fatalf("the CPU is %+v, want OpenVINO", r.CPU())
	}
	if !r.CPU().BFloat16 {
		_, err := r.Open(t.Context(), m, backend.OpenOptions{Variant: "ov"})
		if !errors.Is(err, inspection.ErrUnavailable) || !mentions(err, "needs a processor with bfloat16") {
			t.Errorf("got %v, want ErrUnavailable with the reason", err)
		}
		return
	}
	want, _ := sessiontest.NoiseScores(sessiontest.Open(t, r, m, backend.OpenOptions{}), 1)
	got, err := sessiontest.NoiseScores(sessiontest.Open(t, r, m, backend.OpenOptions{Variant: "ov"}), 1)
	if err != nil || slices.Equal(got, want) || !(sessiontest.LargestDifference(got, want) < 0.1) {
		t.Errorf("got %v, %v; want %v with rounding errors", got, err, want)
	}
}

func TestOpenVINORefusesEightBitWeightsWithoutVNNI(t *testing.T) {
	testenv.Need(t, testenv.LacksOpenVINO())
	r := newRuntime(t, Config{OpenVINO: testenv.OpenVINO()})
	m := inOpenVINO(sessiontest.EightBits(t, "eight-bits"), models.GraphFile, models.PrecisionInt8)
	s, err := r.Open(t.Context(), m, backend.OpenOptions{Variant: "ov"})
	if err == nil {
		defer s.Close()
	}
	saturates := runtime.GOARCH == "amd64" && !cpu.X86.HasAVX512VNNI && !cpu.X86.HasAVXVNNI
	if refused := err != nil && mentions(err, "saturate"); refused != saturates {
		t.Errorf("got %v on a processor that saturates: %v", err, saturates)
	}
	sevenBits := inOpenVINO(sessiontest.Steel(t, 1), "model.int8.onnx", models.PrecisionInt8)
	sessiontest.Open(t, r, sevenBits, backend.OpenOptions{Variant: "ov"})
}

// OpenVINO's GPUs take the same path as this stand-in, which is OpenVINO's CPU under the ID of a GPU.
func TestOpenVINOCompilesEachBatchSizeForAnAccelerator(t *testing.T) {
	testenv.Need(t, testenv.LacksOpenVINO())
	r := newRuntime(t, Config{OpenVINO: testenv.OpenVINO()})
	m := sessiontest.Steel(t, 1, 3)
	want, _ := sessiontest.NoiseScores(sessiontest.Open(t, r, m, backend.OpenOptions{}), 1)
	card := hardware.Device{
		Device:   inspection.Device{ID: "openvino:GPU", Provider: provider.OpenVINO},
		Selector: openvino.CPU,
	}
	s, err := r.open(t.Context(), m, card, backend.OpenOptions{Variant: models.DefaultVariant, MaxLeases: 3})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if got, err := sessiontest.NoiseScores(s, 3); err != nil || !(sessiontest.LargestDifference(got, want) < 1e-4) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func TestAVariantForOpenVINOSaysHowToInstallIt(t *testing.T) {
	r := newRuntime(t, Config{})
	r.openVINO = func() (*openvino.Core, error) { return nil, cudalibs.ErrNotInstalled }
	_, err := r.Open(
		t.Context(),
		inOpenVINO(sessiontest.Steel(t, 1), models.GraphFile, ""),
		backend.OpenOptions{Variant: "ov"},
	)
	if !errors.Is(err, inspection.ErrUnavailable) || !mentions(err, "assayd runtime install openvino") {
		t.Errorf("got %v, want ErrUnavailable with the command", err)
	}
	if got := describe(r.Select([]string{provider.CPU})); got != "cpu" || r.CPU().OpenVINO {
		t.Errorf("got %s, want only a CPU without OpenVINO", got)
	}
}

func TestAnOpenVINOThatDoesNotLoadIsReported(t *testing.T) {
	r := newRuntime(t, Config{OpenVINO: filepath.Join(t.TempDir(), "libopenvino_c.so")})
	got := describe(r.Select([]string{provider.CPU}))
	if !strings.HasPrefix(got, "cpu, openvino=OpenVINO does not load: ") || r.CPU().OpenVINO {
		t.Errorf("got %s, want the CPU and the reason", got)
	}
}

func TestTestsUseThePinnedOpenVINO(t *testing.T) {
	script, err := os.ReadFile(filepath.Join(testenv.Root(), "scripts", "openvino.sh"))
	if err != nil {
		t.Fatal(err)
	}
	for _, architecture := range []string{"amd64", "arm64"} {
		if release, _ := cudalibs.PinnedOpenVINO(
			architecture,
		); !strings.Contains(
			string(script),
			release.Wheels[0].SHA256,
		) {
			t.Errorf("scripts/openvino.sh fetches another wheel for %s", architecture)
		}
	}
}

// The graphs have rows that vary from run to run, outputs of other types than float32, and constant inputs.
func TestOpenVINORunsOddExportsLikeONNXRuntime(t *testing.T) {
	testenv.Need(t, testenv.LacksOpenVINO())
	r := newRuntime(t, Config{OpenVINO: testenv.OpenVINO()})
	const detections = "output: {decoder: detections, tensors: {scores: scores, boxes: boxes, labels: labels"
	for name, m := range map[string]*models.Model{
		"found": sessiontest.Export(t, "found", "image", 4, 4, sessiontest.FoundOutput, "batch_sizes: [1, 2]"),
		"types": sessiontest.Export(t, "types", "x", 2, 2, detections+", count: count}}"),
		"sizes": sessiontest.Export(t, "sizes", "images", 2, 2, detections+"}, box_unit: pixel}", "constants: [{name: more, "+
			"type: float32, values: [0.25]}, {name: orig_target_sizes, type: int64, values: [640, 480]}]"),
	} {
		m = inOpenVINO(m, models.GraphFile, "")
		exact := sessiontest.Lease(t, sessiontest.Open(t, r, m, backend.OpenOptions{}), 1)
		b := sessiontest.Lease(t, sessiontest.Open(t, r, m, backend.OpenOptions{Variant: "ov"}), 1)
		for _, dark := range []int{1, 0, 3, 2} {
			pixels := slices.Repeat([]float32{1}, len(b.Inputs()[0])/4)
			copy(pixels, slices.Repeat([]float32{0.25}, dark))
			want := sessiontest.Run(t, exact, pixels)
			for i, got := range sessiontest.Run(t, b, pixels) {
				if !slices.Equal(got.Shape, want[i].Shape) || got.Name != want[i].Name ||
					got.DynamicRows != want[i].DynamicRows || !(sessiontest.LargestDifference(got.Data, want[i].Data) < 1e-3) {
					t.Errorf("%s with %d dark pixels: got %+v, want %+v", name, dark, got, want[i])
				}
			}
		}
		exact.Release()
		b.Release()
	}
}
