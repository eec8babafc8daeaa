package delivery

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	"github.com/assay-vision/assay/internal/report/partdetails"
)

// folderCheckInterval is the pause between checks of a folder, in units of Subscription.Pause.
const folderCheckInterval = 10

func openFiles(f destination.Files, node Node, st Store) receiver {
	path, _ := filepath.Abs(f.Folder) // This cannot fail, because the path has been validated.
	dir := newFolder(path)
	return receiver{
		Subscription: f.Subscription,
		kind:         "folder",
		address:      "file:" + path,
		sink:         &fileSink{Files: f, dir: dir, details: node.details(countingReads{st, &dir.writes})},
		obstacle: func(ctx context.Context) error {
			return dir.withWatchdog(ctx, func(context.Context) error { return nil })
		},
	}
}

// countingReads is a Store that reports each read as progress. Up to 64,000 frames may be read before anything is
// written to a file, and the watchdog would otherwise conclude that the destination folder has hung.
type countingReads struct {
	Store
	progress *atomic.Int64
}

func (c countingReads) GetAll(
	ctx context.Context,
	ids []inspection.ResultID,
) (map[inspection.ResultID]*inspection.Result, error) {
	c.progress.Add(1)
	return c.Store.GetAll(ctx, ids)
}

type fileSink struct {
	destination.Files
	dir     *folder
	details partdetails.Reader
}

// run checks the folder periodically, so that a wrong path is reported before the first file is due. It also removes
// old temporary files.
func (s *fileSink) run(ctx context.Context, report func(error)) {
	var swept time.Time
	for ; ctx.Err() == nil; syncutil.Sleep(ctx, folderCheckInterval*s.RetryPause()) {
		report(s.dir.withWatchdog(ctx, func(context.Context) error {
			if time.Since(swept) > staleAfter {
				s.dir.removeStaleTempFiles()
				swept = time.Now()
			}
			return nil
		}))
	}
}

// sendAlarm immediately writes one file for each alarm event. The files go into a sub-folder, because their columns
// differ from the part files.
func (s *fileSink) sendAlarm(ctx context.Context, a alarm.Alarm) error {
	return s.dir.withWatchdog(ctx, func(context.Context) error {
		if err := os.Mkdir(filepath.Join(s.dir.path, "alarms"), 0o777); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		return s.dir.write(func(w io.Writer) error { return writeAlarm(w, s.Format, a) },
			func(_ string, atLeast int) (int, error) { return atLeast, nil },
			filepath.Join("alarms", a.At().UTC().Format("20060102T150405.000Z-")+fileStem(a.ID)+"."+a.State()),
			s.Format)
	})
}
