package ort

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"math"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/fstest"
	"unsafe"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

func newRuntime(t testing.TB, c Config) *Runtime {
	t.Helper()
	r, err := New(c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatalf("these tests need ONNX Runtime: %v", err)
	}
	return r
}

func shipped(t testing.TB) *models.Model {
	t.Helper()
	repo, err := models.Open(models.Shipped())
	if err != nil {
		t.Fatal(err)
	}
	m, err := repo.Get("pcb-pair", "")
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// withManifest returns a copy of m after applying `change` to the copy's manifest.
func withManifest(m *models.Model, change func(*models.Manifest)) *models.Model {
	c := *m
	change(&c.Manifest)
	return &c
}

// withGraph returns a model that combines m's manifest with the given ONNX graph.
func withGraph(t testing.TB, m *models.Model, graph []byte) *models.Model {
	t.Helper()
	repo, err := models.Open(models.Root{
		Name: "test",
		FS: fstest.MapFS{
			"pcb-pair/1/model.onnx": {Data: graph},
			"pcb-pair/1/model.yaml": {Data: models.WithoutSections(m.Text(), "golden", "variants")},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	out, err := repo.Get("pcb-pair", "")
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func open(t testing.TB, r *Runtime, m *models.Model) *Session {
	t.Helper()
	s, err := r.Open(context.Background(), m, backend.OpenOptions{MaxLeases: 2})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s.(*Session)
}

func lease(t testing.TB, s backend.Session, size int) backend.Batch {
	t.Helper()
	b, err := s.Lease(size)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// fillSample fills one sample of the batch with pixels derived from number.
func fillSample(b backend.Batch, size, at int, number uint64) {
	slab := b.Inputs()[0]
	n := len(slab) / size
	values := unsafe.Slice((*float32)(unsafe.Pointer(&slab[at*n])), n/4)
	rng := rand.New(rand.NewPCG(number, 0))
	for i := range values {
		values[i] = float32(rng.IntN(2))
	}
}

// part returns the values in output o that belong to the sample with index `at`.
func part(o decode.Output, at int) []float32 {
	n := len(o.Data) / int(o.Shape[0])
	return o.Data[at*n : (at+1)*n]
}

func TestBatchPositionDoesNotChangeResult(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	s := open(t, newRuntime(t, Config{}), shipped(t))
	if got := s.BatchSizes(); len(got) != 4 || got[3] != 8 {
		t.Fatalf("got batch sizes %v, want [1 2 4 8]", got)
	}
	single := map[uint64][][]float32{}
	for number := range uint64(8) {
		b := lease(t, s, 1)
		fillSample(b, 1, 0, number)
		outs, err := b.Run()
		if err != nil {
			t.Fatal(err)
		}
		if len(outs) != 2 || outs[0].Name != "boxes" || outs[1].Name != "scores" {
			t.Fatalf("got outputs %v, want boxes and scores", outs)
		}
		for _, o := range outs {
			single[number] = append(single[number], append([]float32(nil), part(o, 0)...))
		}
		b.Release()
	}
	for _, size := range []int{2, 4, 8} {
		b := lease(t, s, size)
		for at := range size {
			fillSample(b, size, at, uint64(7-at))
		}
		outs, err := b.Run()
		if err != nil {
			t.Fatal(err)
		}
		for at := range size {
			for k, o := range outs {
				for i, v := range part(o, at) {
					if want := single[uint64(7-at)][k][i]; math.Abs(float64(v-want)) > 1e-3 {
						t.Fatalf("batch of %d, place %d, %s[%d]: got %v, alone it was %v", size, at, o.Name, i, v, want)
					}
				}
			}
		}
		b.Release()
	}
}

func TestCallersShareASession(t *testing.T) {
	if testing.Short() {
		t.Skip("loads the real model")
	}
	s := open(t, newRuntime(t, Config{}), shipped(t))
	b := lease(t, s, 1)
	fillSample(b, 1, 0, 1)
	outs, err := b.Run()
	if err != nil {
		t.Fatal(err)
	}
	want := append([]float32(nil), outs[1].Data...)
	b.Release()
	var wg sync.WaitGroup
	for caller := range 4 { // Use more callers than there are tensors in the pool.
		wg.Go(func() {
			for range 5 {
				b, err := s.Lease(1)
				if err != nil {
					t.Error(err)
					return
				}
				number := uint64(caller % 2)
				fillSample(b, 1, 0, number)
				outs, err := b.Run()
				if err != nil {
					t.Error(err)
				} else if same := floatsEqual(outs[1].Data, want); same != (number == 1) {
					t.Errorf("caller %d got another caller's answer", caller)
				}
				b.Release()
			}
		})
	}
	wg.Wait()
}

func floatsEqual(a, b []float32) bool {
	for i := range a {
		if math.Abs(float64(a[i]-b[i])) > 1e-5 {
			return false
		}
	}
	return len(a) == len(b)
}

func TestCloseWaitsForTheLastLease(t *testing.T) {
	if testing.Short() {
		t.Skip("loads the real model")
	}
	r := newRuntime(t, Config{})
	s, err := r.Open(context.Background(), shipped(t), backend.OpenOptions{MaxLeases: 1})
	if err != nil {
		t.Fatal(err)
	}
	b := lease(t, s, 1)
	second := lease(t, s, 2)
	if err := errors.Join(s.Close(), s.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Lease(1); !errors.Is(err, inspection.ErrClosed) {
		t.Errorf("lease after close: got %v, want ErrClosed", err)
	}
	second.Release()
	if _, err := b.Run(); err != nil {
		t.Errorf("a lease from before close cannot run any more: %v", err)
	}
	b.Release()
	if err := errors.Join(r.Close(), r.Close()); err != nil {
		t.Fatal(err)
	}
	_, err = r.Open(
		context.Background(),
		shipped(t),
		backend.OpenOptions{MaxLeases: 1},
	)
	if !errors.Is(err, inspection.ErrClosed) {
		t.Errorf("open after close: got %v, want ErrClosed", err)
	}
}

func TestLeaseOfAnUnknownSize(t *testing.T) {
	s := open(t, newRuntime(t, Config{}),
		withManifest(shipped(t), func(m *models.Manifest) { m.BatchSizes = []int{1} }))
	if _, err := s.Lease(3); !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("got %v, want ErrInvalid", err)
	}
}

func TestOpenRejectsInvalidModels(t *testing.T) {
	r := newRuntime(t, Config{})
	good := shipped(t)
	graph, err := good.Graph()
	if err != nil {
		t.Fatal(err)
	}
	for name, m := range map[string]*models.Model{
		"noise":        withGraph(t, good, []byte("this is not a graph at all")),
		"half a graph": withGraph(t, good, graph[:len(graph)/2]),
		"external data": withGraph(
			t, good,
			append(
				append([]byte(nil), graph...),
				field(modelGraphField,
					field(graphInitializerField, []byte{tensorDataLocationField << 3, dataLocationExternal}))...,
			),
		),
		// A graph exported with nms=True handles only one image at a time, which conflicts with the manifest's batch
		// sizes.
		"a loop over one image": withGraph(t, good, append(append([]byte(nil), graph...),
			field(modelMetadataPropsField, append(field(entryKeyField, []byte("args")), field(entryValueField, []byte("{'nms': True}"))...))...)),
		"another input": withManifest(good, func(m *models.Manifest) {
			m.Inputs = append([]models.Input(nil), m.Inputs...)
			m.Inputs[0].Width = 320
		}),
	} {
		s, err := r.Open(context.Background(), m, backend.OpenOptions{MaxLeases: 1})
		if !errors.Is(err, inspection.ErrInvalid) {
			t.Errorf("%s: got %v, %v; want ErrInvalid", name, s, err)
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := r.Open(ctx, good, backend.OpenOptions{MaxLeases: 1}); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: got %v, want context.Canceled", err)
	}
}

// field writes a length-delimited protobuf field.
func field(number uint64, body []byte) []byte {
	return append(binary.AppendUvarint(binary.AppendUvarint(nil, number<<3|2), uint64(len(body))), body...)
}
