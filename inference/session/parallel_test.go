package session_test

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

func TestParallelRunMatchesSingleThread(t *testing.T) {
	if testing.Short() {
		t.Skip("loads the real model")
	}
	s, err := newRuntime(
		t,
	).Open(context.Background(), sessiontest.Shipped(t), backend.OpenOptions{MaxLeases: 1, IntraOpThreads: 2})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	for _, size := range []int{1, 2} {
		b, ok := sessiontest.Lease(t, s, size).(backend.ParallelBatch)
		if !ok {
			t.Fatal("a session that was opened with IntraOpThreads leases no ParallelBatch")
		}
		for at := range size {
			fillSample(b, size, at, uint64(at))
		}
		outs, err := b.Run()
		if err != nil {
			t.Fatal(err)
		}
		var narrow [][]float32
		for i, o := range outs {
			narrow = append(narrow, append([]float32(nil), o.Data...))
			clear(outs[i].Data) // Clear the output, to reveal any value that the parallel run does not write.
		}
		if outs, err = b.RunParallel(); err != nil {
			t.Fatal(err)
		}
		for i, o := range outs {
			if !sessiontest.FloatsEqual(o.Data, narrow[i]) {
				t.Errorf("batch of %d: output %s differs between one thread and two", size, o.Name)
			}
		}
		b.Release()
	}
}

func TestNoParallelBatchWithoutIntraOpThreads(t *testing.T) {
	if testing.Short() {
		t.Skip("loads the real model")
	}
	b := sessiontest.Lease(t, open(t, newRuntime(t), sessiontest.Shipped(t)), 1)
	defer b.Release()
	if _, ok := b.(backend.ParallelBatch); ok {
		t.Error("got a ParallelBatch from a session that has no second network")
	}
}

func TestWarmUpsAreScheduled(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	var turns []int
	o := backend.OpenOptions{
		MaxLeases:      1,
		IntraOpThreads: 2,
		Warm: func(_ context.Context, threads int, run func() error) error {
			turns = append(turns, threads)
			return run()
		},
	}
	s, err := newRuntime(t).Open(context.Background(), sessiontest.Shipped(t), o)
	if err != nil {
		t.Fatal(err)
	}
	_ = s.Close()
	if want := []int{1, 1, 1, 2, 1, 1, 1}; !reflect.DeepEqual(turns, want) {
		t.Errorf(
			"warmed up with threads %v, want %v: a batch of 2, its image alone, each size by one, the smallest by all",
			turns, want,
		)
	}
	full := errors.New("no turn")
	o.Warm = func(context.Context, int, func() error) error { return full }
	if _, err := newRuntime(t).Open(context.Background(), sessiontest.Shipped(t), o); !errors.Is(err, full) {
		t.Errorf("got %v, want what Warm said", err)
	}
}

func TestOpenVariant(t *testing.T) {
	if testing.Short() {
		t.Skip("loads the real model")
	}
	good := sessiontest.Shipped(t)
	graph, err := good.Graph()
	if err != nil {
		t.Fatal(err)
	}
	text := models.WithoutSections(good.Text(), "golden", "variants")
	repo, err := models.Open(models.Root{
		Name: "test",
		FS: fstest.MapFS{
			"pair/1/model.onnx": {Data: graph},
			"pair/1/again.onnx": {Data: graph},
			"pair/1/noise.onnx": {Data: []byte("noise")},
			"pair/1/model.yaml": {
				Data: append(text,
					"\nvariants: [{name: again, file: again.onnx}, {name: noise, file: noise.onnx}]\n"...),
			},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	m, err := repo.Get("pair", "")
	if err != nil {
		t.Fatal(err)
	}
	r := newRuntime(t)
	s, err := r.Open(context.Background(), m, backend.OpenOptions{Variant: "again"})
	if err != nil {
		t.Fatal(err)
	}
	_ = s.Close()
	for _, variant := range []string{"noise", "int8"} {
		_, err := r.Open(context.Background(), m, backend.OpenOptions{Variant: variant})
		if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), "graph "+variant) {
			t.Errorf("variant %s: got %v, want ErrInvalid that names the graph", variant, err)
		}
	}
}
