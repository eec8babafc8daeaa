package api

import (
	"bytes"
	"fmt"
	"image"
	"image/draw"
	"io"
	"slices"

	"github.com/assay-vision/assay/inference/imaging"
)

// maxCachedImages limits the entries of an imageCache, because those without pixels do not count towards cacheBytes.
const maxCachedImages = 1024

// imageCache is an LRU cache of decoded images, most recently used first.
//
// A list of thumbnails shows each image once, whereas zooming asks for one image many times. So a request decodes only
// the part that it shows, until such requests have together cost as much as decoding the whole image. Only then is the
// image decoded and kept.
type imageCache []*cachedImage

type cachedImage struct {
	key   string
	image *imaging.Image // image is empty until the whole image has been decoded.
	spent float64        // spent is the work on parts so far, as a share of decoding the whole image.
}

// render returns the JPEG or the PNG that a job asks for.
func (c *imageCache) render(worker *imaging.Worker, limits imaging.Limits, j viewJob) ([]byte, error) {
	entry := c.touch(j.from.Key)
	if entry.image.Width() == 0 {
		file, closer, err := j.file()
		if err != nil {
			return nil, err
		}
		defer func() { _ = closer.Close() }()
		// A callback computes with the pixels, so they must not depend on what is cached.
		if j.crop != nil && j.then == nil && entry.spent < 1 {
			if jpeg, err := entry.renderPart(worker, limits, file, j); jpeg != nil || err != nil {
				return jpeg, err
			}
		}
		im, err := file.Load()
		if err != nil {
			return nil, err
		}
		if err := worker.DecodeForDisplay(im, entry.image); err != nil {
			entry.image.Close()
			return nil, fmt.Errorf("show image: %w", err)
		}
		c.evict(2, cacheBytes)
	}
	return renderWhole(worker, entry.image, j)
}

// file opens the job's image. The caller must close the second result.
func (j viewJob) file() (*imaging.File, io.Closer, error) {
	if j.from.openFile != nil && j.crop != nil {
		return j.from.openFile(j.ctx)
	}
	im, err := j.from.Open(j.ctx)
	return imaging.LoadedFile(im), io.NopCloser(nil), err
}

// renderPart returns a crop as JPEG, or nil if the whole image must be decoded for it.
func (e *cachedImage) renderPart(
	worker *imaging.Worker, limits imaging.Limits, file *imaging.File, j viewJob,
) ([]byte, error) {
	full, ok := file.Size(limits)
	if !ok {
		return nil, nil
	}
	shown, size, err := j.crop(full)
	if err != nil {
		return nil, err
	}
	part := imaging.NewImage()
	defer part.Close()
	box, work := worker.DecodePart(file, shown, size, part)
	if box.Empty() {
		return nil, nil
	}
	e.spent += work
	return worker.EncodePaintedJPEG(part, box, size, j.painter(shown))
}

// painter returns the function that draws on a view of the given area, or nil if the job draws nothing.
func (j viewJob) painter(shown image.Rectangle) func(draw.Image) {
	if j.paint == nil {
		return nil
	}
	return func(view draw.Image) { j.paint(view, shown) }
}

func renderWhole(worker *imaging.Worker, p *imaging.Image, j viewJob) ([]byte, error) {
	if j.crop == nil {
		var png bytes.Buffer
		err := p.WritePNG(&png)
		return png.Bytes(), err
	}
	box, size, err := j.crop(image.Pt(p.Width(), p.Height()))
	if err != nil {
		return nil, err
	}
	jpeg, err := worker.EncodePaintedJPEG(p, box, size, j.painter(box))
	if err == nil && j.then != nil {
		err = j.then(jpeg)
	}
	return jpeg, err
}

// touch moves an image's entry to the front, and adds an empty entry if there is none.
func (c *imageCache) touch(key string) *cachedImage {
	entry := &cachedImage{key: key, image: imaging.NewImage()}
	if at := slices.IndexFunc(*c, func(e *cachedImage) bool { return e.key == key }); at >= 0 {
		entry = (*c)[at]
		*c = slices.Delete(*c, at, at+1)
	}
	*c = slices.Insert(*c, 0, entry)
	c.truncate(min(len(*c), maxCachedImages))
	return entry
}

// evict frees the least recently used images until the cache is no larger than maxBytes. It always keeps at least
// minImages decoded images.
func (c *imageCache) evict(minImages, maxBytes int) {
	for i, e := range *c {
		size := len(e.image.Bytes())
		if maxBytes -= size; minImages <= 0 && maxBytes < 0 {
			c.truncate(i)
			return
		}
		if size > 0 {
			minImages--
		}
	}
}

func (c *imageCache) truncate(length int) {
	for _, e := range (*c)[length:] {
		e.image.Close()
	}
	*c = slices.Delete(*c, length, len(*c))
}
