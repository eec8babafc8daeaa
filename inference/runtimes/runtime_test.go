package runtimes

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/inspection"
)

func TestOneLibraryPerProcess(t *testing.T) {
	if testing.Short() {
		t.Skip("loads the real model")
	}
	first := newRuntime(t, Config{})
	second := newRuntime(t, Config{})
	if first.Version() != second.Version() || first.Version() == "" || first.Library() == "" {
		t.Errorf("got versions %q and %q from %q", first.Version(), second.Version(), first.Library())
	}
	_ = first.Close()
	// Closing the first runtime must not affect the second.
	sessiontest.Open(t, second, sessiontest.Shipped(t), backend.OpenOptions{})
	_, err := New(Config{Library: "/other/libonnxruntime.so"}, slog.New(slog.DiscardHandler))
	if !errors.Is(err, inspection.ErrUnavailable) || !strings.Contains(err.Error(), first.Library()) {
		t.Errorf("another library: got %v, want ErrUnavailable that names the loaded one", err)
	}
}

func newRuntime(t testing.TB, c Config) *Runtime {
	t.Helper()
	r, err := New(c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatalf("these tests need ONNX Runtime: %v", err)
	}
	return r
}
