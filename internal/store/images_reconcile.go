package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/datadir"
)

// reconcileBatch is how many rows or files are checked at a time.
const reconcileBatch = 500

// reconcilePending is crash recovery. It removes temporary files, and marks each pending image as kept if its file is
// intact and as lost otherwise. No frames are recorded while it runs.
func (im *Images) reconcilePending(ctx context.Context) error {
	if err := im.root.RemoveAll(datadir.ImagesTempDir); err != nil {
		return fmt.Errorf("remove unfinished files: %w", err)
	}
	if err := im.root.Mkdir(datadir.ImagesTempDir, 0o750); err != nil {
		return fmt.Errorf("make folder for unfinished files: %w", err)
	}
	kept, lost := 0, 0
	for {
		rows, err := im.store.readImages(
			ctx,
			fmt.Sprintf("image_state = 'pending' ORDER BY n LIMIT %d", reconcileBatch),
		)
		if err != nil {
			return err
		}
		if len(rows) == 0 {
			break
		}
		marks := make([]mark, len(rows))
		for i, r := range rows {
			marks[i] = mark{
				id:   r.id,
				from: inspection.ImagePending,
				to:   inspection.ImageLost,
			}
			switch sha256, err := im.verifyFile(r); {
			case err != nil:
				return fmt.Errorf("read image of result %s: %w", r.id, err)
			case sha256 != "":
				marks[i].to = inspection.ImageKept
				marks[i].ref = r.ref
				marks[i].sha256 = sha256
				kept++
			default:
				lost++
			}
		}
		if err := im.mark(ctx, marks); err != nil {
			return err
		}
	}
	if kept+lost > 0 {
		im.log.Info("pending images reconciled", "kept", kept, "lost", lost)
	}
	return nil
}

// verifyFile checks and syncs an image's file and returns its SHA-256. It returns "" if the file is missing or has
// other content.
func (im *Images) verifyFile(r imageRow) (string, error) {
	f, err := im.root.Open(r.ref)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }()
	sums := newChecksums()
	n, err := io.Copy(sums, f)
	if err != nil || n != r.size || sums.xxh128() != r.xxh128 {
		return "", err
	}
	if err := f.Sync(); err != nil {
		return "", err
	}
	return sums.sha256(), im.makeDayDir(path.Dir(r.ref))
}

// checkFiles compares rows and files once after the start, in the background. A kept image without a file of the right
// size is marked lost, and orphan files are removed. It does not verify checksums.
func (im *Images) checkFiles(ctx context.Context, started time.Time) {
	lost, err := im.checkKept(ctx)
	removed := 0
	if err == nil {
		removed, err = im.checkOrphans(ctx, started)
	}
	switch {
	case ctx.Err() != nil || errors.Is(err, inspection.ErrClosed):
	case err != nil:
		im.log.Error("image files were not all checked", "error", err)
	case lost+removed > 0:
		im.log.Warn("image files checked", "kept_without_file", lost, "files_without_row", removed)
	}
	im.m.lostAtCheck.Add(float64(lost))
}

func (im *Images) checkKept(ctx context.Context) (lost int, err error) {
	for rank := range rankReviewed + 1 {
		var n int64
		for {
			rows, err := im.store.readImages(
				ctx,
				"image_state = 'kept' AND "+evictionRank+" = ?1 AND n > ?2 ORDER BY n LIMIT ?3",
				rank,
				n,
				reconcileBatch,
			)
			if err != nil {
				return lost, err
			}
			if len(rows) == 0 {
				break
			}
			var marks []mark
			for _, r := range rows {
				if info, err := im.root.Lstat(r.ref); err != nil && !errors.Is(err, fs.ErrNotExist) {
					return lost, err
				} else if err != nil || info.Size() != r.size {
					marks = append(marks, mark{
						id:   r.id,
						from: inspection.ImageKept,
						to:   inspection.ImageLost,
					})
				}
			}
			if len(marks) > 0 {
				if err := im.mark(ctx, marks); err != nil {
					return lost, err
				}
				lost += len(marks)
			}
			n = rows[len(rows)-1].n
		}
	}
	return lost, nil
}

// checkOrphans removes files older than this start whose row is neither kept nor pending.
func (im *Images) checkOrphans(ctx context.Context, started time.Time) (removed int, err error) {
	var batch []string
	flush := func() error {
		n, err := im.removeOrphans(ctx, batch)
		removed = removed + n
		batch = batch[:0]
		return err
	}
	err = fs.WalkDir(im.root.FS(), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case ctx.Err() != nil:
			return ctx.Err()
		case d.IsDir() && name == datadir.ImagesTempDir:
			return fs.SkipDir
		case d.IsDir():
			return nil
		}
		if info, err := d.Info(); err != nil || !info.ModTime().Before(started) {
			return nil // gone, or of this run
		}
		if batch = append(batch, name); len(batch) == reconcileBatch {
			return flush()
		}
		return nil
	})
	if err != nil {
		return removed, err
	}
	return removed, flush()
}

func idOfFile(name string) inspection.ResultID {
	id, _, _ := strings.Cut(path.Base(name), ".")
	return inspection.ResultID(id)
}

func (im *Images) removeOrphans(ctx context.Context, names []string) (removed int, err error) {
	if len(names) == 0 {
		return 0, nil
	}
	ids := make([]inspection.ResultID, len(names))
	for i, name := range names {
		ids[i] = idOfFile(name)
	}
	list, err := json.Marshal(ids)
	if err != nil {
		return 0, err
	}
	wanted, err := im.wantedFiles(ctx, names, string(list))
	if err != nil {
		return 0, err
	}
	for _, name := range names {
		if wanted[name] {
			continue
		}
		if err := im.root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return removed, err
		}
		removed++
	}
	return removed, nil
}
