package files

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
)

func TestAPacedWatchOffersOneImageAtATime(t *testing.T) {
	dir := writeFiles(t, map[string][]byte{"a.jpg": testJPEG(t, 1), "b.jpg": testJPEG(t, 2)})
	synctest.Test(t, func(t *testing.T) {
		w, err := NewWatch(WatchConfig{Dir: dir, Paced: true}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		offered := make(chan camera.Acquisition, 2)
		go func() {
			for acq, err := w.Next(t.Context()); err == nil; acq, err = w.Next(t.Context()) {
				offered <- acq
			}
		}()
		first := <-offered
		time.Sleep(time.Minute)
		if fault := w.LiveStats().Fault(); len(offered) > 0 || !strings.Contains(fault, "waited for 1m0s") {
			t.Fatalf("got %d more images and the fault %q, want none and the backlog's age", len(offered), fault)
		}
		if err := w.Settle(first, true); err != nil {
			t.Fatal(err)
		}
		second := <-offered
		synctest.Wait()
		if fault := w.LiveStats().Fault(); fault != "" || second.Frame.Age < time.Minute {
			t.Errorf("got the fault %q and the age %v, want none and the true age", fault, second.Frame.Age)
		}
	})
}
