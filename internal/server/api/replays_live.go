package api

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// liveImage returns the copy that a live replay keeps of a frame whose verdict the draft would change.
func (s *ReplayService) liveImage(r *http.Request) (inspection.ImageInfo, inspection.Image, error) {
	id := r.PathValue("id")
	result := inspection.ResultID(r.PathValue("result"))
	if err := errors.Join(inspection.ValidName("id", id), validateID(result)); err != nil {
		return inspection.ImageInfo{}, inspection.Image{}, err
	}
	return s.Replays.LiveImage(r.Context(), id, result)
}

func (s *ReplayService) imageSource(r *http.Request) (imageSource, error) {
	_, image, err := s.liveImage(r)
	open := func(context.Context) (inspection.Image, error) { return image, nil }
	return imageSource{key: "live " + r.PathValue("result"), open: open}, err
}

func (s *ReplayService) handleImage(w http.ResponseWriter, r *http.Request) {
	info, image, err := s.liveImage(r)
	w.Header().Set("Vary", "Sec-Fetch-Dest")
	if err == nil {
		err = checkForBrowser(r, bytes.NewReader(image.Data.Bytes()), info, s.MaxPixels)
	}
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	setImageHeaders(w.Header(), r.PathValue("result"), info)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(image.Data.Bytes()))
}
