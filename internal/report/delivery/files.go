package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/report/partdetails"
)

const (
	perLot  = "lot"
	perHour = "hour"
	// folderCheckInterval is the pause between checks of a folder, in units of Subscription.Pause.
	folderCheckInterval = 10
)

// Files is a folder that receives one file for each lot or hour, and further numbered ones for later changes.
type Files struct {
	Subscription
	Folder string // never created: it may be on a share that is not mounted
	Format string // "csv" or "ndjson"; empty means csv
	Per    string // "lot" or "hour"; empty means lot
	// Quiet is the time from a lot's last event, or from the end of an hour, until its file is written. 0 means 10
	// minutes for lots, and 1 minute for hours.
	Quiet time.Duration
}

func (f Files) open(node Node, st Store) (receiver, error) {
	f.Format = cmp.Or(f.Format, formatCSV)
	f.Per = cmp.Or(f.Per, perLot)
	if f.Per == perHour {
		f.Quiet = cmp.Or(f.Quiet, time.Minute)
	}
	f.Quiet = cmp.Or(f.Quiet, 10*time.Minute)
	path, err := filepath.Abs(f.Folder)
	switch {
	case f.Folder == "":
		err = errors.New("it has no folder: name one that exists")
	case f.Format != formatCSV && f.Format != formatNDJSON:
		err = fmt.Errorf("format %q is unknown: write csv or ndjson", f.Format)
	case f.Per != perLot && f.Per != perHour:
		err = fmt.Errorf("per %q is unknown: write lot or hour", f.Per)
	case f.Quiet < 0 || f.Quiet > maxBatchAge:
		err = fmt.Errorf("quiet is %v: choose a time up to %v", f.Quiet, maxBatchAge)
	}
	if err != nil {
		return receiver{}, fmt.Errorf("%w: folder %s: %w", inspection.ErrInvalid, f.Name, err)
	}
	dir := newFolder(path)
	return receiver{
		Subscription: f.Subscription,
		kind:         "folder",
		address:      "file:" + path,
		sink:         &fileSink{Files: f, dir: dir, details: node.details(countingReads{st, &dir.writes})},
		obstacle: func(ctx context.Context) error {
			return dir.withWatchdog(ctx, func(context.Context) error { return nil })
		},
	}, nil
}

// countingReads tells the folder's watchdog of each frame that is read. A page of parts can have 64,000 frames, and
// no row is written until all are read.
type countingReads struct {
	Store
	progress *atomic.Int64
}

func (c countingReads) Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error) {
	c.progress.Add(1)
	return c.Store.Get(ctx, id)
}

type fileSink struct {
	Files
	dir     *folder
	details partdetails.Reader
}

// run checks the folder, so that a wrong path is reported before the first lot ends.
func (s *fileSink) run(ctx context.Context, report func(error)) {
	var swept time.Time
	for ; ctx.Err() == nil; syncutil.Sleep(ctx, folderCheckInterval*s.retryPause()) {
		report(s.dir.withWatchdog(ctx, func(context.Context) error {
			if time.Since(swept) > staleAfter {
				s.dir.removeStaleTempFiles()
				swept = time.Now()
			}
			return nil
		}))
	}
}

// sendAlarm writes one file for each event, at once. They have a folder of their own, because their columns differ.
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
