package api

import (
	"bytes"
	"fmt"
	"image"
	"image/jpeg"
	"net/http"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/marks"
)

// markedQuality is the JPEG quality of an image with marks. It is high, because the image is compressed a second time.
const markedQuality = 92

// handleMarked sends a result's image, or a crop of it, with the defects drawn in.
func (s *ResultService) handleMarked(w http.ResponseWriter, r *http.Request) {
	file, err := s.renderMarked(r)
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "image/jpeg")
	w.Header().Set("Content-Disposition", fmt.Sprintf("inline; filename=%q", r.PathValue("id")+".marked.jpg"))
	w.Header().Set("Cache-Control", "private, no-cache") // An operator's decision changes the marks.
	_, _ = w.Write(file)
}

func (s *ResultService) renderMarked(r *http.Request) ([]byte, error) {
	crop, err := parseBoxCrop(r)
	if err != nil {
		return nil, err
	}
	from, err := s.resultSource(r)
	if err != nil {
		return nil, err
	}
	id := inspection.ResultID(r.PathValue("id"))
	result, err := s.Results.Get(r.Context(), id)
	if err != nil {
		return nil, fmt.Errorf("result %s: %w", id, err)
	}
	var shown image.Rectangle
	noteCrop := func(full image.Point) (_ image.Rectangle, size image.Point, err error) {
		shown, size, err = crop(full)
		return shown, size, err
	}
	var file bytes.Buffer
	err = s.Viewer.WithCrop(r.Context(), from, noteCrop, func(plain []byte) error {
		view, err := jpeg.Decode(bytes.NewReader(plain))
		if err != nil {
			return fmt.Errorf("read the view of result %s: %w", id, err)
		}
		return jpeg.Encode(&file, marks.Draw(view, shown, marks.Of(&result)), &jpeg.Options{Quality: markedQuality})
	})
	if err != nil {
		return nil, err
	}
	return file.Bytes(), nil
}
