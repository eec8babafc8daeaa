package ort

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// steel returns the smallest bundled model, with these batch sizes.
func steel(t testing.TB, sizes ...int) *models.Model {
	t.Helper()
	repo, err := models.Open(models.Shipped())
	if err != nil {
		t.Fatal(err)
	}
	m, err := repo.Get("steel", "")
	if err != nil {
		t.Fatal(err)
	}
	return withManifest(m, func(m *models.Manifest) { m.BatchSizes = sizes })
}

// noiseScores runs a batch of noise, and returns the first sample's scores.
func noiseScores(s backend.Session, size int) ([]float32, error) {
	b, err := s.Lease(size)
	if err != nil {
		return nil, err
	}
	defer b.Release()
	b.(*tensors).fillNoise()
	outs, err := b.Run()
	if err != nil {
		return nil, err
	}
	return slices.Clone(part(outs[0], 0)), nil
}

// On CUDA, a Session opens a separate ONNX Runtime session for each batch size. The test enables that mode on the CPU,
// so it needs no GPU.
func TestCUDAHasANetworkForEachBatchSize(t *testing.T) {
	r := newRuntime(t, Config{})
	m := steel(t, 1, 3)
	shared := open(t, r, m)
	want, err := noiseScores(shared, 1)
	if err != nil || len(shared.networks) != 1 {
		t.Fatalf("the CPU has %d networks and fails with %v, want one", len(shared.networks), err)
	}
	cuda := r.target(unusableProvider(provider.CUDA, ""))
	cuda.device = r.lookUp(provider.CPU)
	s, err := r.open(t.Context(), m, cuda, backend.OpenOptions{Variant: models.DefaultVariant, MaxLeases: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if got := slices.Sorted(maps.Keys(s.networks)); !slices.Equal(got, []int{1, 3}) {
		t.Fatalf("got networks for %v, want [1 3] without the probe's 2", got)
	}
	for _, size := range []int{1, 3} {
		held := lease(t, s, size) // Take the pooled tensors, so that noiseScores has to allocate new ones.
		if held.(*tensors).network[0].session != s.networks[size][0].session {
			t.Errorf("a batch of %d runs on another size's network", size)
		}
		if got, err := noiseScores(s, size); err != nil || !floatsEqual(got, want) {
			t.Errorf("batch of %d: got %v, %v; want %v", size, got, err, want)
		}
		held.Release()
	}
}

// If the Warm callback gives up on a warm-up, Open must fail with that error instead of just disabling batching.
// Calling the abandoned `run` function afterwards must be a no-op, because its memory has been freed.
func TestOpenEndsWhenAWarmUpIsGivenUp(t *testing.T) {
	r := newRuntime(t, Config{})
	const runs = 4 // Open runs the model twice to test batching, and then once for each batch size to warm up.
	for givenUp := range runs {
		var late func() error
		n := 0
		warm := func(_ context.Context, _ int, run func() error) error {
			if n++; n <= givenUp {
				return run()
			}
			late = run
			return inspection.ErrDeviceLost
		}
		_, err := r.Open(t.Context(), steel(t, 1, 2), backend.OpenOptions{Warm: warm})
		if !errors.Is(err, inspection.ErrDeviceLost) || errors.Is(err, inspection.ErrInvalid) || n != givenUp+1 {
			t.Fatalf("run %d: got %v after %d runs, want ErrDeviceLost at once", givenUp, err, n)
		}
		if err := late(); !errors.Is(err, inspection.ErrClosed) {
			t.Errorf("run %d, started late: got %v, want ErrClosed", givenUp, err)
		}
	}
}

func TestHungWarmUpKeepsItsMemoryAndNetwork(t *testing.T) {
	s := open(t, newRuntime(t, Config{}), steel(t, 1))
	w, err := s.newWarmUpBatch(1)
	if err != nil {
		t.Fatal(err)
	}
	w.begin()
	w.close()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Run(); err != nil {
		t.Errorf("the run fails after Open has given up: %v", err)
	}
	w.end()
	if w.memory != nil || s.leased != 0 {
		t.Errorf("after the run, %d buffers and %d leases are left", len(w.memory), s.leased)
	}
}
