package ort

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inference/session"
	"github.com/assay-vision/assay/models"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func load(t testing.TB) Library {
	t.Helper()
	library, err := Load("")
	if err != nil {
		t.Fatalf("these tests need ONNX Runtime: %v", err)
	}
	return library
}

// graphOf reads one of a model's graphs.
func graphOf(t testing.TB, m *models.Model, variant string) *session.Graph {
	t.Helper()
	load(t)
	return must(session.ReadGraph(must(m.VariantGraph(variant)), m.Manifest, Describe))
}

// open opens a model's default graph on the CPU.
func open(t testing.TB, m *models.Model) backend.Session {
	t.Helper()
	return openGraph(t, processor, graphOf(t, m, models.DefaultVariant))
}

func openGraph(t testing.TB, target session.Target, g *session.Graph) backend.Session {
	t.Helper()
	s := must(session.Open(t.Context(), target, g, backend.OpenOptions{Device: provider.CPU}))
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
