package api

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/reduced"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/transport"
)

// Images opens the images of results.
type Images interface {
	// Open returns an image's bytes as they were received, or ErrNotFound. If the result exists but its image does not,
	// ImageInfo.State shows whether the image is pending or deleted.
	Open(ctx context.Context, id inspection.ResultID) (io.ReadSeekCloser, inspection.ImageInfo, error)
}

// handleImage sends an image's bytes as the camera sent them.
func (s *ResultService) handleImage(w http.ResponseWriter, r *http.Request) {
	id := inspection.ResultID(r.PathValue("id"))
	content, info, err := s.openImage(r.Context(), id)
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	defer func() { _ = content.Close() }()
	if info.Format == inspection.FormatReduced {
		s.Viewer.serveReduced(w, r, string(id), content)
		return
	}
	w.Header().Set("Vary", "Sec-Fetch-Dest")
	if err := checkForBrowser(r, content, info, s.MaxPixels); err != nil {
		s.Errors.WriteHTTP(w, r, fmt.Errorf("image of result %s: %w", id, err))
		return
	}
	SetImageHeaders(w.Header(), string(id), info)
	http.ServeContent(w, r, "", time.Time{}, content)
}

// reducedAsPNG converts an image from Assay's reduced storage format to a PNG of the original frame size.
func (v *Viewer) reducedAsPNG(ctx context.Context, data []byte) ([]byte, error) {
	open := func(context.Context) (inspection.Image, error) {
		return inspection.Image{Format: inspection.FormatReduced, Data: inspection.NewBuffer(nil, data)}, nil
	}
	return v.render(ctx, ImageSource{Key: fmt.Sprintf("%x", sha256.Sum256(data)), Open: open}, nil)
}

func (v *Viewer) serveReduced(w http.ResponseWriter, r *http.Request, name string, content io.Reader) {
	data, err := io.ReadAll(content)
	if err == nil {
		data, err = v.reducedAsPNG(r.Context(), data)
	}
	if err != nil {
		v.errs.WriteHTTP(w, r, err)
		return
	}
	SetImageHeaders(w.Header(), name, inspection.ImageInfo{Format: inspection.FormatReduced})
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(data))
}

// Encode returns an image as a file that a browser can show. A JPEG or PNG is checked and returned unchanged, and raw
// pixels become a lossless PNG.
func (v *Viewer) Encode(ctx context.Context, im inspection.Image) ([]byte, error) {
	data := im.Data.Bytes()
	if im.Format != inspection.FormatRaw {
		return data, imaging.CheckEncoded(data, v.limits)
	}
	key := fmt.Sprintf("%x %d x %d", sha256.Sum256(data), im.Width, im.Height)
	open := func(context.Context) (inspection.Image, error) { return im, nil }
	return v.render(ctx, ImageSource{Key: key, Open: open}, nil)
}

// RegisterPNG registers the route path+"/png", which serves a whole image as a lossless PNG.
func (v *Viewer) RegisterPNG(mux transport.Router, path string, find func(*http.Request) (ImageSource, error)) {
	mux.HandleFunc(path+"/png", func(w http.ResponseWriter, r *http.Request) { v.servePNG(w, r, find) })
}

func (v *Viewer) servePNG(w http.ResponseWriter, r *http.Request, find func(*http.Request) (ImageSource, error)) {
	var png []byte
	from, err := find(r)
	open := from.Open
	from.Open = func(ctx context.Context) (inspection.Image, error) {
		im, err := open(ctx)
		if err == nil && im.Format == inspection.FormatReduced {
			im.Data.Release()
			return inspection.Image{}, reduced.Lacks("this needs all pixels")
		}
		return im, err
	}
	if err == nil {
		png, err = v.render(r.Context(), from, nil)
	}
	if err != nil {
		v.errs.WriteHTTP(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "image/png")
	_, _ = w.Write(png)
}

// checkForBrowser protects browsers from malformed or oversized images by checking the file signature and dimensions.
// Setting Content-Type is not enough, because browsers choose a decoder from the content. Other clients get the image
// unchecked, because even a corrupt image is useful evidence.
func checkForBrowser(r *http.Request, content io.Reader, info inspection.ImageInfo, maxPixels int64) error {
	dest := r.Header.Get("Sec-Fetch-Dest")
	download := dest != "image" && info.Format != inspection.FormatJPEG && info.Format != inspection.FormatPNG
	if dest == "" || download {
		return nil
	}
	// It is safe to consume the reader here, because http.ServeContent later seeks back to the start.
	data, err := io.ReadAll(content)
	if err != nil {
		return err
	}
	return imaging.CheckEncoded(data, imaging.Limits{MaxPixels: int(maxPixels)})
}

func (s *ResultService) openImage(
	ctx context.Context,
	id inspection.ResultID,
) (io.ReadSeekCloser, inspection.ImageInfo, error) {
	if err := ValidateID(id); err != nil {
		return nil, inspection.ImageInfo{}, err
	}
	content, info, err := s.Images.Open(ctx, id)
	if errors.Is(err, inspection.ErrNotFound) && info.State == inspection.ImageEvicted {
		err = apierror.ErrImageDiscarded
	}
	if err != nil {
		return nil, info, fmt.Errorf("image of result %s: %w", id, err)
	}
	return content, info, nil
}

// SetImageHeaders sets the content and caching headers for an immutable image.
func SetImageHeaders(h http.Header, name string, info inspection.ImageInfo) {
	contentType := "application/octet-stream"
	extension := "raw"
	switch info.Format {
	case inspection.FormatJPEG:
		contentType = "image/jpeg"
		extension = "jpg"
	case inspection.FormatPNG:
		contentType = "image/png"
		extension = "png"
	case inspection.FormatReduced:
		contentType = "image/png"
		extension = "reduced.png"
	case inspection.FormatUnknown: // Unreadable images are stored too. Send them as plain bytes.
	case inspection.FormatRaw:
		h.Set("X-Image-Width", strconv.Itoa(info.Width))
		h.Set("X-Image-Height", strconv.Itoa(info.Height))
		h.Set("X-Image-Stride", strconv.Itoa(info.Stride))
		h.Set("X-Image-Pixel-Format", fmt.Sprintf("0x%08X", uint32(info.PixelFormat))) // GenICam PFNC code
	}
	h.Set("Content-Type", contentType)
	h.Set("Content-Disposition", fmt.Sprintf("inline; filename=%q", name+"."+extension))
	if info.SHA256 != "" {
		h.Set("ETag", `"`+strings.ToLower(info.SHA256)+`"`)
	}
	h.Set("Cache-Control", "private, max-age=31536000, immutable") // the image never changes
}

// handleHeatmap sends a result's first heatmap as a PNG. Response headers give the image area that the heatmap covers,
// and the range of its scores.
func (s *ResultService) handleHeatmap(w http.ResponseWriter, r *http.Request) {
	id := inspection.ResultID(r.PathValue("id"))
	if err := ValidateID(id); err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	res, err := s.Results.Get(r.Context(), id)
	if err != nil {
		s.Errors.WriteHTTP(w, r, fmt.Errorf("heatmap of result %s: %w", id, err))
		return
	}
	i := slices.IndexFunc(res.Judgements, func(j inspection.Judgement) bool {
		return j.Heatmap != nil
	})
	if i < 0 {
		s.Errors.WriteHTTP(w, r,
			fmt.Errorf("heatmap of result %s: %w: its model gave none", id, inspection.ErrNotFound))
		return
	}
	m := res.Judgements[i].Heatmap
	h := w.Header()
	h.Set("X-Heatmap-Area", fmt.Sprintf("%g %g %g %g", m.Area.X1, m.Area.Y1, m.Area.X2, m.Area.Y2))
	h.Set("X-Heatmap-Low", strconv.FormatFloat(m.Low, 'g', -1, 64))
	h.Set("X-Heatmap-High", strconv.FormatFloat(m.High, 'g', -1, 64))
	h.Set("Content-Type", "image/png")
	h.Set("Content-Disposition", fmt.Sprintf("inline; filename=%q", string(id)+".heatmap.png"))
	// The heatmap can be cached for good, because a recorded judgement never changes.
	h.Set("Cache-Control", "private, max-age=31536000, immutable")
	_, _ = w.Write(m.PNG)
}

func (s *ResultService) resultSource(r *http.Request) (ImageSource, error) {
	return s.ImageOf(r.Context(), inspection.ResultID(r.PathValue("id")))
}

// ImageOf returns a result's image as a source for the Viewer. It returns ErrNotFound if the caller may not access the
// result's line.
func (s *ResultService) ImageOf(ctx context.Context, id inspection.ResultID) (ImageSource, error) {
	err := ValidateID(id)
	// Check access here and not only in Open, because the Viewer does not call Open for a cached image.
	if err == nil {
		err = checkVisible(ctx, s.Results, id)
	}
	openFile := func(ctx context.Context) (*imaging.File, io.Closer, error) {
		content, info, err := s.openImage(ctx, id)
		return imaging.NewFile(content, info), content, err
	}
	return ImageSource{
		Key:      string(id),
		openFile: openFile,
		Open: func(ctx context.Context) (inspection.Image, error) {
			file, closer, err := openFile(ctx)
			if err != nil {
				return inspection.Image{}, err
			}
			defer func() { _ = closer.Close() }()
			return file.Load()
		},
	}, err
}

// TemplateImage wraps a template's data as an Image without copying it.
func TemplateImage(t inspection.Template) inspection.Image {
	return inspection.Image{Format: t.Format, Data: inspection.NewBuffer(nil, t.Data)}
}

// TemplateSource wraps a template so that the Viewer can display it.
func TemplateSource(t inspection.Template) ImageSource {
	return ImageSource{
		Key:  t.Digest,
		Open: func(context.Context) (inspection.Image, error) { return TemplateImage(t), nil },
	}
}
