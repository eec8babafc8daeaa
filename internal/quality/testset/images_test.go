package testset

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// neverWritten has only images that stay pending.
type neverWritten struct{}

func (neverWritten) Open(context.Context, inspection.ResultID) (io.ReadSeekCloser, inspection.ImageInfo, error) {
	return nil, inspection.ImageInfo{State: inspection.ImagePending, Size: 1}, inspection.ErrNotFound
}

func TestNonWaitingReaderReportsAPendingImageAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		_, err := NonWaitingReaderOf(neverWritten{})(t.Context(), "id")
		if waited := time.Since(began); !errors.Is(err, inspection.ErrNotReady) || waited > 0 {
			t.Errorf("got %v after %v, want ErrNotReady at once", err, waited)
		}
	})
}
