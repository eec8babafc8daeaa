package images_test

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func record(t *testing.T, s *store.Store, entries ...inspection.Entry) {
	t.Helper()
	noError(t, s.Commit(t.Context(), entries))
}
