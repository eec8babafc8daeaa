package api

import (
	"fmt"
	"image"
	"image/draw"
	"net/http"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/internal/server/marks"
)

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
	// parseBoxCrop reads the values, but would overlook a misspelt name.
	known := httpjson.Parameter{Set: func(string) error { return nil }}
	if err := (httpjson.Parameters{"box": known, "width": known}).Read(r.URL.RawQuery); err != nil {
		return nil, err
	}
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
	paint := func(view draw.Image, shown image.Rectangle) { marks.Draw(view, shown, marks.Of(&result)) }
	return s.Viewer.submit(viewJob{ctx: r.Context(), from: from, crop: crop, paint: paint})
}
