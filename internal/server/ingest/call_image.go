package ingest

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/server/apierror"
)

const sendAnImage = "send the bytes of one JPEG, PNG, BMP or TIFF file, as curl --data-binary @FILE does"

// callImage is the image of a unary call, in a form that the pipeline takes.
type callImage struct {
	inspection.Image
	// damage says why a file cannot be decoded. It is set only for damage that was noticed before the inspection.
	damage error
}

// readImage turns the file that a call has sent into an image. Unless there is an error, the caller must release
// the image's Data. See ADR 0003.
//
// A damaged image is no error, because it must be recorded as UNDETERMINED. The error wraps ErrUnsupportedMedia if the
// file is something else than one image of 8 bits. It wraps ErrFrameTooLarge or ErrOverloaded if the file unpacks to
// too much.
func (s *InspectionService) readImage(owner budgetOwner, file *inspection.Buffer) (callImage, error) {
	if bytes.HasPrefix(file.Bytes(), []byte(gzipMagic)) {
		unpacked, err := s.gunzip(owner, file.Bytes())
		if err != nil {
			return callImage{}, err
		}
		defer unpacked.Release()
		file = unpacked
	}
	data := file.Bytes()
	if err := checkIsOneImage(data); err != nil {
		return callImage{}, err
	}
	asSent := callImage{Image: inspection.Image{Format: inspection.SniffFormat(data), Data: file}}
	_, err := imaging.ReadHeader(asSent.Image, imaging.Limits{MaxPixels: int(s.cfg.MaxPixels)})
	if err != nil && formats.Incomplete(data) == "" {
		converted, err := s.convert(owner, file)
		switch {
		case errors.Is(err, formats.ErrDamaged), formats.KindOf(data) == formats.Unknown:
			if wrapping := formats.Wrapping(data); wrapping != "" {
				return callImage{}, fmt.Errorf(
					"%w: it looks like %s: %s",
					apierror.ErrUnsupportedMedia,
					wrapping,
					sendAnImage,
				)
			}
			asSent.damage = err
		case err != nil:
			return callImage{}, err
		case converted.Data != nil:
			return callImage{Image: converted}, nil
		}
	}
	file.Ref()
	return asSent, nil
}

// checkIsOneImage refuses a file that is empty or has several images.
func checkIsOneImage(data []byte) error {
	switch {
	case len(data) == 0:
		return fmt.Errorf("%w: the request has no image: %s", inspection.ErrInvalid, sendAnImage)
	case formats.HasSecondImage(data):
		return unsupportedError{formats.ErrSecondImage}
	}
	return nil
}

const gzipMagic = "\x1f\x8b\x08"

var errGzip = fmt.Errorf("%w: its gzip data is damaged or cut short: send it again, or without compression",
	apierror.ErrUnsupportedMedia)

// gunzip unpacks gzip data into memory that counts against the Budget and against the limit for one frame.
func (s *InspectionService) gunzip(owner budgetOwner, packed []byte) (*inspection.Buffer, error) {
	from, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, errGzip
	}
	body := &callBody{svc: s, owner: owner}
	size, err := body.readChunked(from)
	if err != nil {
		body.free()
		if errors.Is(err, errIncomplete) {
			return nil, errGzip
		}
		return nil, err
	}
	return inspection.NewBuffer(body.free, body.bytes()[:size]), nil
}

// convert decodes a file that the pipeline cannot read, such as a BMP file, to raw pixels. These count against the
// Budget before they are decoded. convert returns the zero Image for a JPEG or PNG file that needs no conversion.
func (s *InspectionService) convert(owner budgetOwner, file *inspection.Buffer) (inspection.Image, error) {
	var reserved int64
	admit := func(width, height, channels int) error {
		pixels := int64(width) * int64(height)
		size := pixels * int64(channels)
		if s.cfg.MaxPixels > 0 && pixels > s.cfg.MaxPixels || size > int64(s.cfg.MaxFrameBytes) {
			return inspection.ErrImageTooLarge
		}
		if size > reserved && !s.deps.Budget.tryAdd(owner, size-reserved) {
			return errFull
		}
		reserved = max(reserved, size)
		return nil
	}
	var pooled *[]byte
	allocate := func(size int) []byte {
		pooled = s.callBuffers.Get(size)
		return *pooled
	}
	release := func() {
		if pooled != nil {
			s.callBuffers.Put(pooled)
		}
		if reserved > 0 {
			s.deps.Budget.release(owner, reserved)
		}
	}
	var im inspection.Image
	err := inspection.CatchPanic(func() (err error) {
		o := formats.Options{MaxBytes: int64(s.cfg.MaxFrameBytes), Admit: admit, Allocate: allocate}
		im, err = formats.Read(file.Bytes(), o)
		return err
	})
	if err != nil || im.Format != inspection.FormatRaw {
		release()
		return inspection.Image{}, s.explainConversion(err)
	}
	if formats.KindOf(file.Bytes()) == formats.PNM { // The pixels of such a file share its memory.
		im.Data = inspection.NewBuffer(nil, append(allocate(im.Data.Len())[:0], im.Data.Bytes()...))
	}
	im.Data = inspection.NewBuffer(release, im.Data.Bytes())
	return im, nil
}

// explainConversion replaces the errors of package formats whose remedy is meant for a camera agent.
func (s *InspectionService) explainConversion(err error) error {
	switch {
	case errors.Is(err, inspection.ErrImageTooLarge):
		return fmt.Errorf("%w: it unpacks to more than %d bytes or %d px: send a smaller image or a JPEG file, "+
			"or raise limits.frame_bytes and limits.frame_pixels", apierror.ErrFrameTooLarge, s.cfg.MaxFrameBytes, s.cfg.MaxPixels)
	case errors.Is(err, formats.ErrNoLevels):
		return fmt.Errorf("%w: its samples are not plain 8 bits, and a call cannot say which values are black and "+
			"white: send 8 bits, or use 'assay stream --levels'", apierror.ErrUnsupportedMedia)
	case errors.Is(err, inspection.ErrImage) && !errors.Is(err, formats.ErrDamaged):
		return unsupportedError{err}
	}
	return err
}

// unsupportedError gives an error of package formats the status of ErrUnsupportedMedia, and keeps its text.
type unsupportedError struct{ error }

func (unsupportedError) Unwrap() error { return apierror.ErrUnsupportedMedia }
