package testset

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

const (
	pendingImageTimeout = 10 * time.Second // how long to wait for an image that is still being written
	pollInterval        = 100 * time.Millisecond
	retryAfter          = time.Minute // the delay before a failed background copy is retried
	// keepUntilAdded is how long a newly stored image is kept while no test item refers to it yet.
	keepUntilAdded = time.Hour
)

// Images opens a result's image, whichever node stores the image.
type Images interface {
	Open(ctx context.Context, id inspection.ResultID) (io.ReadSeekCloser, inspection.ImageInfo, error)
}

// ReadImage returns a result's image, waiting for it if it is still being written. It returns ErrNotFound if the image
// is permanently gone, and ErrNotReady if it exists but cannot be read now.
func ReadImage(ctx context.Context, images Images, id inspection.ResultID) (inspection.Image, error) {
	for start := time.Now(); ; {
		im, state, err := readOnce(ctx, images, id)
		if state != inspection.ImagePending || time.Since(start) > pendingImageTimeout {
			return im, err
		}
		if !syncutil.Sleep(ctx, pollInterval) {
			return im, ctx.Err()
		}
	}
}

// ReaderOf returns a function that calls ReadImage on the given images. It is for packages that must not import
// testset.
func ReaderOf(images Images) func(context.Context, inspection.ResultID) (inspection.Image, error) {
	return func(ctx context.Context, id inspection.ResultID) (inspection.Image, error) {
		return ReadImage(ctx, images, id)
	}
}

// NonWaitingReaderOf is like ReaderOf, but its function returns ErrNotReady at once for an image that is still being
// written. It is for callers that have retries of their own, such as a replay, where the waits of all attempts and
// images would add up to minutes.
func NonWaitingReaderOf(images Images) func(context.Context, inspection.ResultID) (inspection.Image, error) {
	return func(ctx context.Context, id inspection.ResultID) (inspection.Image, error) {
		im, _, err := readOnce(ctx, images, id)
		return im, err
	}
}

// readOnce is like ReadImage, but does not wait for an image that is still being written. For such an image it returns
// the state ImagePending.
func readOnce(
	ctx context.Context,
	images Images,
	id inspection.ResultID,
) (inspection.Image, inspection.ImageState, error) {
	content, info, err := images.Open(ctx, id)
	switch {
	case err == nil:
		data, err := io.ReadAll(content)
		return ImageOf(info, data), inspection.ImageKept, errors.Join(err, content.Close())
	case !errors.Is(err, inspection.ErrNotFound):
		return inspection.Image{}, inspection.ImageKept, err
	case info.State == inspection.ImagePending && info.Size > 0:
		err = fmt.Errorf("%w: the image of result %s is not stored yet: try again", inspection.ErrNotReady, id)
		return inspection.Image{}, inspection.ImagePending, err
	case info.State == inspection.ImageKept && info.Node != "": // the image's node is not in this cluster
		err = fmt.Errorf("%w: the image of result %s is on node %s", inspection.ErrNotReady, id, info.Node)
		return inspection.Image{}, inspection.ImageKept, err
	}
	return inspection.Image{}, inspection.ImageLost, err
}

// ImageOf builds an image from its metadata and its bytes.
func ImageOf(info inspection.ImageInfo, data []byte) inspection.Image {
	im := inspection.Image{Format: info.Format, Data: inspection.NewBuffer(nil, data)}
	if im.Format == inspection.FormatRaw {
		im.PixelFormat = info.PixelFormat
		im.Width = info.Width
		im.Height = info.Height
		im.Stride = info.Stride
	}
	return im
}

// Image reads an image from the test image store, which all nodes share. info comes from a TestItem or from
// KeepForGood. It returns ErrNotFound if there is no such image.
func (s *Service) Image(ctx context.Context, info inspection.ImageInfo) (inspection.Image, error) {
	data, err := s.store.TestImage(ctx, info.SHA256)
	if err != nil {
		return inspection.Image{}, err
	}
	return ImageOf(info, data), nil
}

// CheckRoom returns scratch.ErrNoRoom unless images of size bytes in total can be stored.
func (s *Service) CheckRoom(size int64) error { return s.store.CheckRoom(size) }

// KeepForGood stores an image permanently, so that any node can read it with Image. It is not added to a test set.
func (s *Service) KeepForGood(ctx context.Context, im inspection.Image) (inspection.ImageInfo, error) {
	return s.put(ctx, im, math.MaxInt64)
}

// putItemImage stores the image of a new item. It notes the checksum that the image would have as a frame, by which
// PartKeys recognises the image when it comes again from the line.
func (s *Service) putItemImage(ctx context.Context, im inspection.Image) (inspection.ImageInfo, error) {
	info, err := s.put(ctx, im, keepUntilAdded)
	info.XXH128 = fmt.Sprintf("%x", xxh3.Hash128(im.Data.Bytes()).Bytes())
	return info, err
}

func (s *Service) put(ctx context.Context, im inspection.Image, keep time.Duration) (inspection.ImageInfo, error) {
	digest, err := s.store.PutTestImage(ctx, im.Data.Bytes(), keep)
	info := im.Info()
	info.SHA256 = digest
	info.State = inspection.ImageKept
	return info, err
}

// keepImages periodically copies new test items' images into the database, and deletes copies that are no longer
// needed, until ctx ends.
func (s *Service) keepImages(ctx context.Context, log *slog.Logger) {
	var work sync.WaitGroup
	defer work.Wait()
	work.Go(func() { s.collectFrames(ctx, log) })
	work.Go(func() {
		syncutil.Repeat(ctx, 5*time.Second, log, "images cannot be copied into test sets", s.CopyImages)
	})
	const unswept = "images that no test set needs stay in the database"
	syncutil.Repeat(ctx, 10*time.Minute, log, unswept, s.store.SweepTestImages)
}

// CopyImages copies the images of pending test items into the test image store. An image that cannot be read now is
// retried after a minute.
func (s *Service) CopyImages(ctx context.Context) error {
	return s.copyImages(ctx, retryAfter, func(inspection.ResultID) bool { return true })
}

// CopyImagesOf is like CopyImages, but copies only the given results and ignores the retry delay.
func (s *Service) CopyImagesOf(ctx context.Context, ids []inspection.ResultID) error {
	return s.copyImages(ctx, 0, func(id inspection.ResultID) bool { return slices.Contains(ids, id) })
}

func (s *Service) copyImages(ctx context.Context, retry time.Duration, wanted func(inspection.ResultID) bool) error {
	ids, err := s.store.UncopiedTestImages(ctx, retry)
	if err != nil {
		return err
	}
	// Share one timeout among all images that are still being written.
	patience, cancel := context.WithTimeout(ctx, pendingImageTimeout)
	defer cancel()
	for _, id := range ids {
		if !wanted(id) {
			continue
		}
		im, state, err := readOnce(ctx, s.images, id)
		for state == inspection.ImagePending && syncutil.Sleep(patience, pollInterval) {
			im, state, err = readOnce(ctx, s.images, id)
		}
		if err := s.recordCopy(ctx, id, im, err); err != nil {
			return err
		}
	}
	return nil
}

// recordCopy saves a copy of im, the image of result id, for use in test sets. If the caller could not read the image,
// recordCopy records that failure (readErr) instead.
func (s *Service) recordCopy(ctx context.Context, id inspection.ResultID, im inspection.Image, readErr error) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(readErr, inspection.ErrNotFound):
		return s.store.SetTestImage(ctx, id, inspection.ImageLost, "", "the image was gone before it could be copied")
	case readErr != nil:
		return s.store.SetTestImage(ctx, id, inspection.ImagePending, "", readErr.Error())
	}
	info, err := s.put(ctx, im, keepUntilAdded)
	if errors.Is(err, inspection.ErrDiskFull) {
		return s.store.SetTestImage(ctx, id, inspection.ImagePending, "", err.Error())
	}
	if err != nil {
		return err
	}
	return s.store.SetTestImage(ctx, id, inspection.ImageKept, info.SHA256, "")
}
