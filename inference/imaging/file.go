package imaging

import (
	"bytes"
	"fmt"
	"image"
	"io"

	"github.com/assay-vision/assay/inspection"
)

// File is a stored image whose bytes are read only as far as they are needed.
type File struct {
	image   inspection.Image // image.Data is nil until Load has read the content.
	content io.ReadSeeker
}

// NewFile returns the image with the given content. The caller keeps the content open while it uses the File.
func NewFile(content io.ReadSeeker, info inspection.ImageInfo) *File {
	return &File{content: content, image: inspection.Image{
		Format:      info.Format,
		PixelFormat: info.PixelFormat,
		Width:       info.Width,
		Height:      info.Height,
		Stride:      info.Stride,
	}}
}

// LoadedFile returns a File for an image that is already in memory.
func LoadedFile(im inspection.Image) *File {
	return &File{image: im, content: bytes.NewReader(im.Data.Bytes())}
}

// Load returns the image with all its bytes. It reads them only once.
func (f *File) Load() (inspection.Image, error) {
	if f.image.Data != nil {
		return f.image, nil
	}
	size, err := f.content.Seek(0, io.SeekEnd)
	if err != nil {
		return inspection.Image{}, fmt.Errorf("read the image: %w", err)
	}
	data := make([]byte, size)
	if err := f.readAt(data, 0); err != nil {
		return inspection.Image{}, fmt.Errorf("read the image: %w", err)
	}
	f.image.Data = inspection.NewBuffer(nil, data)
	return f.image, nil
}

// Size returns the size of the upright image. The result ok is false if the image's header cannot be used.
func (f *File) Size(limits Limits) (size image.Point, ok bool) {
	im := f.image
	if im.Format == inspection.FormatRaw {
		err := Header{Width: im.Width, Height: im.Height}.check(im, limits.orDefault())
		return image.Pt(im.Width, im.Height), err == nil
	}
	im, err := f.Load()
	if err != nil {
		return image.Point{}, false
	}
	h, err := ReadHeader(im, limits)
	return image.Pt(h.Width, h.Height), err == nil
}

func (f *File) readAt(to []byte, offset int64) error {
	if _, err := f.content.Seek(offset, io.SeekStart); err != nil {
		return err
	}
	_, err := io.ReadFull(f.content, to)
	return err
}
