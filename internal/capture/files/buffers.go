package files

import (
	"io/fs"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/formats"
)

// These pools hold the memory of uncompressed files, and of the pixels that are converted from them. Fresh memory of
// that size costs about as much time as the conversion itself.
var fileBuffers, pixelBuffers bufferPool

type bufferPool struct{ pool sync.Pool }

// get returns memory that is not cleared. It never returns much more than is needed, because the caller may keep it.
func (p *bufferPool) get(size int) []byte {
	if used, ok := p.pool.Get().(*[]byte); ok && size <= cap(*used) && cap(*used) <= 2*size {
		return (*used)[:size]
	}
	return make([]byte, size)
}

func (p *bufferPool) put(buffer []byte) { p.pool.Put(&buffer) }

// readImage reads and converts an image file. The FileInfo is nil if the file could not be read. Releasing the image's
// Data lets a later image use its memory.
func readImage(file string, o formats.Options) (inspection.Image, fs.FileInfo, error) {
	data, info, err := readImageFileInto(file, o.MaxBytes, fileBuffers.get)
	if err != nil {
		return inspection.Image{}, nil, err
	}
	// The image of any other kind of file may share the file's memory.
	if kind := formats.KindOf(data); kind == formats.BMP || kind == formats.TIFF {
		defer fileBuffers.put(data)
	}
	var pixels []byte
	o.Allocate = func(size int) []byte {
		pixels = pixelBuffers.get(size)
		return pixels
	}
	image, err := formats.Read(data, o)
	if err != nil {
		return inspection.Image{}, info, err
	}
	if pixels != nil {
		image.Data = inspection.NewBuffer(func() { pixelBuffers.put(pixels) }, image.Data.Bytes())
	}
	return image, info, nil
}
