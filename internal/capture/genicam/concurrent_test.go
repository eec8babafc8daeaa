package genicam

import (
	"sync"
	"testing"

	"github.com/assay-vision/assay/internal/capture/genicam/gvtest"
)

func TestCamerasOfAStationOpenTogether(t *testing.T) {
	var work sync.WaitGroup
	for range 4 {
		cam := gvtest.Start(t, gvtest.Config{})
		work.Go(func() {
			for range 3 {
				src, err := Open(Config{Device: cam.Address(), Chunks: true}, nil)
				if err != nil {
					t.Error(err)
					return
				}
				src.Close()
			}
		})
	}
	work.Wait()
}
