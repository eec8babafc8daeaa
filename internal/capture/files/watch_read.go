package files

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/maphash"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/formats"
)

// acquire tries to read an image file and match it to its CSV row. The result `taken` is false if no image was
// produced, for example because the file is incomplete, has changed or is gone. A later scan deals with such a file.
func (w *Watch) acquire(name string, now time.Time) (acq camera.Acquisition, taken bool, err error) {
	f := w.files[name]
	expired := now.Sub(f.since) >= w.cfg.GiveUp
	if f.awaitsRow && !expired && !w.table.mayHaveRow(name, f) {
		return camera.Acquisition{}, false, nil // The file still has no CSV row, so do not read it again.
	}
	f.awaitsRow = false
	data, readErr := w.read(name, f)
	goneOrChanged := errors.Is(readErr, fs.ErrNotExist) || errors.Is(readErr, errChanged)
	if goneOrChanged || readErr == nil && w.isDuplicate(name, f, data) {
		return camera.Acquisition{}, false, nil
	}
	row, rowErr := w.table.rowFor(name, f, data)
	acq = camera.Acquisition{Name: name, Frame: row.Frame}
	w.date(&acq.Frame, f)
	var serialErr error
	if !w.cfg.NoSerial && !w.table.serials {
		acq.Frame.Serial, serialErr = serialFromName(name)
	}
	if rowErr != nil {
		return acq, false, w.awaitRow(name, f, data, rowErr, expired)
	}
	row.warnOfDroppedField(func(message string) { w.log.Warn(message, "file", name) })
	image, err := w.decode(f, data, readErr, row, now)
	switch {
	case err != nil:
		if err = w.handleUnreadable(name, f, err, expired); err != nil {
			// The unreadable image is reported as lost under the serial in its CSV row, so the row must not be used
			// again. assign logs its own errors.
			_ = w.table.assign(name, f, data)
		}
		return acq, false, err
	case serialErr != nil:
		return acq, false, w.reject(name, f, serialErr)
	}
	if err := w.table.assign(name, f, data); err != nil {
		return acq, false, w.awaitRow(name, f, data, err, expired)
	}
	acq.Frame.Image = image
	acq.Token = w.markInFlight(name, f, data)
	return acq, true, nil
}

// date tells the node all that is known about when a file was written, whether or not the file can be read.
func (w *Watch) date(frame *inspection.Frame, f *watchedFile) {
	frame.Watched = true
	frame.Sample = w.cfg.Paced
	frame.Backdated = frame.CapturedAt.IsZero() && f.info.ModTime().Before(f.missingAt)
	frame.SeenArriving = f.since.Sub(f.missingAt) < inspection.MaxArrivalGap
	frame.CapturedAt = cmp.Or(frame.CapturedAt, f.info.ModTime())
	frame.DateConfirmed = !frame.Backdated && changedAt(f.info).Sub(frame.CapturedAt).Abs() <= inspection.FileDateTick
	frame.Age = time.Since(f.since)
}

// decode returns the image in data, or an error if it is invalid or incomplete. readErr is the error from reading the
// file.
func (w *Watch) decode(
	f *watchedFile,
	data []byte,
	readErr error,
	row FrameRow,
	now time.Time,
) (inspection.Image, error) {
	switch {
	case errors.Is(readErr, inspection.ErrImageTooLarge):
		return inspection.Image{}, &permanentError{readErr}
	case readErr != nil: // the writer may still have the file locked
		return inspection.Image{}, readErr
	}
	image, err := w.parseImage(data, row)
	// A file that ends in zeros may be preallocated and still being written, so wait a little longer. Wait even after
	// errPermanent, which the zeros may have caused. For example, zeros in a height map look like missing measurements.
	parsed := err == nil || errors.Is(err, errPermanent)
	if parsed && endsInZeros(data) && now.Sub(f.since) < w.cfg.GiveUp/10 {
		return inspection.Image{}, errTrailingZeros
	}
	if parsed && row.Err != nil {
		return inspection.Image{}, &permanentError{faultyRow(row.Err)}
	}
	return image, err
}

// awaitRow handles an image that has no usable CSV row. It leaves the image for the next scan, or moves it to failed/
// if the wait has expired.
func (w *Watch) awaitRow(name string, f *watchedFile, data []byte, why error, expired bool) error {
	if expired {
		return w.reject(name, f, why)
	}
	f.awaitsRow = len(data) > 0 && formats.Incomplete(data) == "" && !endsInZeros(data)
	return nil
}

// handleUnreadable handles a file that cannot be decoded. It leaves the file for the next scan if its writer may still
// finish, and otherwise moves it to failed/.
func (w *Watch) handleUnreadable(name string, f *watchedFile, err error, expired bool) error {
	switch {
	case errors.Is(err, errPermanent):
		return w.reject(name, f, err)
	case errors.Is(err, errTrailingZeros):
		if f.rewrites >= volatileScans && !f.warned {
			f.warned = true
			w.log.Warn(
				"an image that is rewritten between all scans is not judged: "+
					"it ends in zeros, so it may be incomplete; write it as PNG, or rename it into place",
				"file",
				name,
			)
		}
		return nil
	case !expired:
		// The writer may still finish. State fileUnfinished avoids rereading the file until it changes or times out. A
		// file that is still fileNew is being rewritten constantly, so that state would save nothing.
		if f.state != fileNew {
			f.state = fileUnfinished
		}
		return nil
	default:
		return w.reject(
			name,
			f,
			fmt.Errorf("%w; the file has not changed for %v: let the program that writes it finish, or write it again",
				err, w.cfg.GiveUp),
		)
	}
}

// markInFlight records that Next is about to return this file. It returns the token by which Settle will find the file
// again.
func (w *Watch) markInFlight(name string, f *watchedFile, data []byte) (mark uint64) {
	f.state = fileDone
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastToken++
	if f.rewrites >= volatileScans && !f.volatile {
		f.volatile = true
		w.log.Warn(
			"an image is rewritten between all scans: only the version that a scan finds is judged, "+
				"and the others are missed; give each image its own file name",
			"file",
			filepath.Join(w.cfg.Dir, name),
			"look_every",
			w.cfg.Poll,
		)
	}
	out := &inFlightFile{
		name:     name,
		info:     f.info,
		hash:     contentHash(data),
		volatile: f.volatile,
	}
	w.inFlight[w.lastToken] = out
	w.last[name] = out
	return w.lastToken
}

// isDuplicate reports whether data is identical to the last image that Next returned for this file name. If so, it
// marks f as done, so that the image is not sent twice.
func (w *Watch) isDuplicate(name string, f *watchedFile, data []byte) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	last := w.last[name]
	if last == nil || last.hash != contentHash(data) {
		return false
	}
	// Point `last` at the rewritten file, so that this file is moved to processed/ once a node has recorded the image.
	last.info = f.info
	f.state = fileDone
	return true
}

var hashSeed = maphash.MakeSeed()

func contentHash(data []byte) uint64 { return maphash.Bytes(hashSeed, data) }

// stableInterval is the delay between two reads of a file that is constantly rewritten. Both reads must return the same
// bytes, because a single read could see a mix of two images.
const stableInterval = 10 * time.Millisecond

// read returns a file's content, or errChanged if the file may still be being written. Normally the file must be
// unchanged since the last directory scan. A file that is overwritten constantly would never pass that test, so it only
// has to be the same in two consecutive reads.
func (w *Watch) read(name string, f *watchedFile) ([]byte, error) {
	path := filepath.Join(w.cfg.Dir, filepath.FromSlash(name))
	data, info, err := readImageFile(path, w.cfg.MaxBytes)
	if f.rewrites < volatileScans {
		if info != nil && !sameFile(f.info, info) {
			err = errChanged
			// The file's metadata differs from the directory listing. A real change resets the counter, so three
			// mismatches mean that the file system is inconsistent.
			if f.mismatches++; f.mismatches == 3 {
				w.log.Warn(
					"a file is not sent, because it differs from its listing at every read: watch a local folder",
					"file", path,
				)
			}
		}
		return data, err
	}
	if err != nil {
		return data, err
	}
	time.Sleep(stableInterval)
	again, after, err := readImageFile(path, w.cfg.MaxBytes)
	if err == nil && (!sameFile(info, after) || !bytes.Equal(data, again)) {
		err = errChanged
	}
	f.info = info
	return data, err
}

// errTrailingZeros means that a file ends in zeros, and so may have been preallocated but not yet fully written. It
// applies to image formats without an end marker.
var errTrailingZeros = errors.New("it ends in zeros")

func endsInZeros(data []byte) bool {
	if kind := formats.KindOf(data); kind == formats.JPEG || kind == formats.PNG {
		return false
	}
	const tail = 512
	return len(data) > tail && bytes.Count(data[len(data)-tail:], []byte{0}) == tail
}

// errPermanent marks an error that waiting does not fix.
var errPermanent = errors.New("final")

// parseImage converts a file's bytes to an image. Some errors may only mean that the file is still being written. All
// other errors match errPermanent.
func (w *Watch) parseImage(data []byte, row FrameRow) (inspection.Image, error) {
	if why := formats.Incomplete(data); why != "" {
		return inspection.Image{}, fmt.Errorf("%w: %s", inspection.ErrImage, why)
	}
	image, err := formats.Read(data,
		formats.Options{Levels: cmp.Or(row.Levels, w.cfg.Levels), MaxBytes: w.cfg.MaxBytes, Warn: w.warnLevels})
	if err != nil && !errors.Is(err, formats.ErrDamaged) && formats.KindOf(data) != formats.Unknown {
		err = &permanentError{err}
	}
	return image, err
}

type permanentError struct{ error }

func (f *permanentError) Is(target error) bool { return target == errPermanent }
func (f *permanentError) Unwrap() error        { return f.error }
