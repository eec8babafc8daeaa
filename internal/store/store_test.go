package store_test

import (
	"os"
	"testing"

	"go.uber.org/goleak"

	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func TestMain(m *testing.M) {
	if dir := os.Getenv(crashDirEnv); dir != "" {
		os.Exit(crashChild(dir))
	}
	goleak.VerifyTestMain(m)
}

func TestSuite(t *testing.T) {
	storetest.Run(t, func(t *testing.T) storetest.Store { return storetest.Open(t, t.TempDir()) })
}

func wantNumber(t *testing.T, s *store.Store, want int64, queries ...string) {
	t.Helper()
	for _, query := range queries {
		if got, err := s.NumberForTest(t.Context(), "SELECT "+query); err != nil || got != want {
			t.Errorf("%s: got %d, %v; want %d", query, got, err, want)
		}
	}
}
