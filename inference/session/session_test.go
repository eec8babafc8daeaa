package session_test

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
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inference/session"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

func newRuntime(t testing.TB) *runtimes.Runtime {
	t.Helper()
	r, err := runtimes.New(runtimes.Config{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatalf("these tests need ONNX Runtime: %v", err)
	}
	return r
}

func open(t testing.TB, r backend.Runtime, m *models.Model) *session.Session {
	t.Helper()
	return sessiontest.Open(t, r, m, backend.OpenOptions{MaxLeases: 2}).(*session.Session)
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

func TestBatchPositionDoesNotChangeResult(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	s := open(t, newRuntime(t), sessiontest.Shipped(t))
	if got := s.BatchSizes(); len(got) != 4 || got[3] != 8 {
		t.Fatalf("got batch sizes %v, want [1 2 4 8]", got)
	}
	single := map[uint64][][]float32{}
	for number := range uint64(8) {
		b := sessiontest.Lease(t, s, 1)
		fillSample(b, 1, 0, number)
		outs, err := b.Run()
		if err != nil {
			t.Fatal(err)
		}
		if len(outs) != 2 || outs[0].Name != "boxes" || outs[1].Name != "scores" {
			t.Fatalf("got outputs %v, want boxes and scores", outs)
		}
		for _, o := range outs {
			single[number] = append(single[number], append([]float32(nil), sessiontest.Part(o, 0)...))
		}
		b.Release()
	}
	for _, size := range []int{2, 4, 8} {
		b := sessiontest.Lease(t, s, size)
		for at := range size {
			fillSample(b, size, at, uint64(7-at))
		}
		outs, err := b.Run()
		if err != nil {
			t.Fatal(err)
		}
		for at := range size {
			for k, o := range outs {
				for i, v := range sessiontest.Part(o, at) {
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
	s := open(t, newRuntime(t), sessiontest.Shipped(t))
	b := sessiontest.Lease(t, s, 1)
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
				} else if same := sessiontest.FloatsEqual(outs[1].Data, want); same != (number == 1) {
					t.Errorf("caller %d got another caller's answer", caller)
				}
				b.Release()
			}
		})
	}
	wg.Wait()
}

func TestCloseWaitsForTheLastLease(t *testing.T) {
	if testing.Short() {
		t.Skip("loads the real model")
	}
	r := newRuntime(t)
	s, err := r.Open(context.Background(), sessiontest.Shipped(t), backend.OpenOptions{MaxLeases: 1})
	if err != nil {
		t.Fatal(err)
	}
	b := sessiontest.Lease(t, s, 1)
	second := sessiontest.Lease(t, s, 2)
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
		sessiontest.Shipped(t),
		backend.OpenOptions{MaxLeases: 1},
	)
	if !errors.Is(err, inspection.ErrClosed) {
		t.Errorf("open after close: got %v, want ErrClosed", err)
	}
}

func TestLeaseOfAnUnknownSize(t *testing.T) {
	s := open(t, newRuntime(t),
		sessiontest.WithManifest(sessiontest.Shipped(t), func(m *models.Manifest) { m.BatchSizes = []int{1} }))
	if _, err := s.Lease(3); !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("got %v, want ErrInvalid", err)
	}
}

func TestOpenRejectsInvalidModels(t *testing.T) {
	r := newRuntime(t)
	good := sessiontest.Shipped(t)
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
		"another input": sessiontest.WithManifest(good, func(m *models.Manifest) {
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
