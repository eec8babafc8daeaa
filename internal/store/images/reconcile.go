package images

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
)

// reconcileBatch is how many rows or files are checked at a time.
const reconcileBatch = 500

// reconcilePending cleans up image writes that a crash interrupted. It removes temporary files, and marks each pending
// image as kept if its file is intact, or otherwise as lost. No frames are recorded while it runs.
func (im *Store) reconcilePending(ctx context.Context) error {
	if err := im.root.RemoveAll(datadir.ImagesTempDir); err != nil {
		return fmt.Errorf("remove unfinished files: %w", err)
	}
	if err := im.root.Mkdir(datadir.ImagesTempDir, 0o750); err != nil {
		return fmt.Errorf("make folder for unfinished files: %w", err)
	}
	kept, lost := 0, 0
	for {
		rows, err := im.index.PendingFiles(ctx, reconcileBatch)
		if err != nil {
			return err
		}
		if len(rows) == 0 {
			break
		}
		changes := make([]StateChange, len(rows))
		for i, r := range rows {
			switch changes[i], err = im.verifyFile(r); {
			case err != nil:
				return fmt.Errorf("read image of result %s: %w", r.ID, err)
			case changes[i].To == inspection.ImageKept:
				kept++
			default:
				lost++
			}
		}
		if err := im.changeStates(ctx, changes); err != nil {
			return err
		}
	}
	if kept+lost > 0 {
		im.log.Info("pending images reconciled", "kept", kept, "lost", lost)
	}
	return nil
}

// verifyFile decides the state of an image whose write was interrupted. If the file is intact, it is synced and the
// image becomes ImageKept. If the file is missing or damaged, the image becomes ImageLost.
func (im *Store) verifyFile(r File) (StateChange, error) {
	change := StateChange{ID: r.ID, From: inspection.ImagePending, To: inspection.ImageLost}
	if file, err := im.root.Stat(r.Ref + compressedSuffix); err == nil {
		r.Ref += compressedSuffix
		change.Saved = r.Size - file.Size()
	}
	data, err := im.readFile(r.Ref, r.Size)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, errDamaged) {
		return change, nil
	}
	hashes := newChecksums()
	_, _ = hashes.Write(data) // never fails
	if err != nil || int64(len(data)) != r.Size || hashes.xxh128() != r.XXH128 && !IsReduced(r.Ref) {
		return change, err
	}
	f, err := im.root.Open(r.Ref)
	if err != nil {
		return change, err
	}
	change.To = inspection.ImageKept
	change.Ref = r.Ref
	change.SHA256 = hashes.sha256()
	return change, errors.Join(f.Sync(), f.Close(), im.makeDayDir(path.Dir(r.Ref)))
}

// CheckFiles compares the database with the image files on disk. It marks an image as lost if its file is missing or
// has the wrong size. It also removes unneeded files that are older than `started`. Checksums are not verified. The
// constructor runs CheckFiles once in the background.
func (im *Store) CheckFiles(ctx context.Context, started time.Time) {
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

func (im *Store) checkKept(ctx context.Context) (lost int, err error) {
	for rank := range numRanks {
		var n int64
		for {
			rows, err := im.index.KeptFiles(ctx, rank, n, reconcileBatch)
			if err != nil {
				return lost, err
			}
			if len(rows) == 0 {
				break
			}
			var changes []StateChange
			for _, r := range rows {
				if info, err := im.root.Lstat(r.Ref); err != nil && !errors.Is(err, fs.ErrNotExist) {
					return lost, err
				} else if err != nil || info.Size() != r.Size {
					changes = append(changes, StateChange{
						ID:   r.ID,
						From: inspection.ImageKept,
						To:   inspection.ImageLost,
					})
				}
			}
			if len(changes) > 0 {
				if err := im.changeStates(ctx, changes); err != nil {
					return lost, err
				}
				lost += len(changes)
			}
			n = rows[len(rows)-1].Number
		}
	}
	return lost, nil
}

// checkOrphans removes image files that the database no longer needs. It considers only files that are older than
// `started`.
func (im *Store) checkOrphans(ctx context.Context, started time.Time) (removed int, err error) {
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
			return nil // the file is gone, or was written by this process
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

func (im *Store) removeOrphans(ctx context.Context, names []string) (removed int, err error) {
	if len(names) == 0 {
		return 0, nil
	}
	ids := make([]inspection.ResultID, len(names))
	for i, name := range names {
		ids[i] = idOfFile(name)
	}
	wanted, err := im.filesToKeep(ctx, names, ids)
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

// filesToKeep reports, for each of the files, whether it is still needed. The argument ids contains each file's result
// id.
func (im *Store) filesToKeep(ctx context.Context, files []string, ids []inspection.ResultID) (map[string]bool, error) {
	rows, err := im.index.Files(ctx, ids)
	if err != nil {
		return nil, err
	}
	if im.owner.Shared {
		return im.sharedFilesToKeep(ctx, files, rows)
	}
	wanted := map[string]bool{}
	for _, r := range rows {
		wanted[r.Ref] = r.State == inspection.ImageKept.String() && r.Node != BucketNode ||
			r.State == inspection.ImagePending.String()
	}
	return wanted, nil
}

// sharedFilesToKeep returns the files that are still needed, given their rows in the shared database. It leaves out
// only images that were discarded or are stored elsewhere. A file without a row is kept, because the database may have
// been restored or may be the wrong one.
//
// As a side effect, it updates rows that refer to this node by a former name.
func (im *Store) sharedFilesToKeep(ctx context.Context, files []string, rows []File) (map[string]bool, error) {
	byID := map[inspection.ResultID]File{}
	for _, r := range rows {
		byID[r.ID] = r
	}
	wanted := map[string]bool{}
	unknown := 0
	var renamed []StateChange
	for _, file := range files {
		switch r := byID[idOfFile(file)]; r.State {
		case inspection.ImageEvicted.String():
		case inspection.ImagePending.String():
			wanted[file] = true
		case inspection.ImageKept.String():
			wanted[file] = r.Ref == file && slices.Contains(im.owner.Names, r.Node)
			if wanted[file] && r.Node != im.owner.Node {
				kept := inspection.ImageKept
				renamed = append(renamed, StateChange{
					ID:     r.ID,
					From:   kept,
					To:     kept,
					Ref:    r.Ref,
					XXH128: r.XXH128,
				})
			}
		default:
			wanted[file] = true
			unknown++
		}
	}
	if unknown > 0 {
		im.log.Warn("the shared database does not list some image files, so retention leaves them: check record.url, "+
			"or remove them by hand", "files", unknown, "from", files[0], "to", files[len(files)-1])
	}
	if len(renamed) == 0 {
		return wanted, nil
	}
	return wanted, im.changeStates(ctx, renamed)
}
