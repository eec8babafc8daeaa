package delivery

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
)

func FuzzNames(f *testing.F) {
	for _, name := range []string{"LOT-7", "..", `a/b\c:*?`, "nul", "COM1", "-rf", "_", "%5F", "$SYS", "+#", "{line}", "批次 1", strings.Repeat("批", 85)} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		if name == "" || inspection.ValidName("", name) != nil {
			return
		}
		stem := fileStem(name)
		back, _ := url.PathUnescape(stem)
		if len(stem) > maxStem || !utf8.ValidString(stem) || strings.ContainsAny(stem, `./\:*?"<>| @`) ||
			windowsDevice.MatchString(stem) || back != name && !strings.Contains(stem, "~") ||
			stem == fileStem(name+"x") {
			t.Errorf("lot %q has the file name %q", name, stem)
		}
		level := destination.StationFields("", name).Expand("{station}", topicReserved)
		if back, _ = url.PathUnescape(level); back != name || strings.ContainsAny(level, "/+#$") || level == "_" {
			t.Errorf("station %q has the topic level %q", name, level)
		}
		if cell := escapeFormula(name); strings.TrimPrefix(cell, "'") != name || strings.ContainsAny(cell[:1], "=+-@") {
			t.Errorf("%q has the cell %q", name, cell)
		}
	})
}

func TestShareThatWasNeverMountedIsRefused(t *testing.T) {
	dir, _ := filepath.EvalSymlinks(t.TempDir())
	f := newFolder(dir)
	f.fstab = filepath.Join(dir, "fstab")
	for line, refused := range map[string]bool{"//mes/aoi %s/ cifs": true, "#//mes/aoi %s cifs": false, "//mes/aoi %s2 cifs": false} {
		os.WriteFile(f.fstab, fmt.Appendf(nil, line, dir), 0o600)
		if err := f.check(); (err != nil) != refused {
			t.Errorf("%s: got %v", line, err)
		}
	}
}

func TestHungFolderIsReportedAndAccessedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t.TempDir())
		release := make(chan struct{})
		defer close(release)
		var entered atomic.Int32
		for range 2 {
			err := f.withWatchdog(t.Context(), func(context.Context) error {
				entered.Add(1)
				<-release
				return nil
			})
			if !errors.Is(err, errFolderHung) || entered.Load() != 1 {
				t.Errorf("got %v after %d calls", err, entered.Load())
			}
		}
	})
}

func TestBatchIsDueWhenIdleOrOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := (&fileSink{Files: destination.Files{Per: destination.PerLot, Quiet: 2 * time.Hour}}).newFeed(&consumer{}).(*batchFeed)
		start := time.Now()
		for hour := range 12 {
			f.add(trace.Run{Lot: "L", Event: uint64(hour + 1)})
			if got, want := f.open["L"].due.Sub(start), time.Duration(min(hour+2, 12))*time.Hour; got != want {
				t.Errorf("hour %d: due after %v, want %v", hour, got, want)
			}
			time.Sleep(time.Hour)
		}
	})
}
