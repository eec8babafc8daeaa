package api

import (
	"bytes"
	"errors"
	"net/http"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// handleImage sends the copy that a live replay keeps of a frame whose verdict the draft would change.
func (s *ReplayService) handleImage(w http.ResponseWriter, r *http.Request) {
	id := r.PathValue("id")
	result := inspection.ResultID(r.PathValue("result"))
	var info inspection.ImageInfo
	var image inspection.Image
	err := errors.Join(inspection.ValidName("id", id), validateID(result))
	if err == nil {
		info, image, err = s.Replays.LiveImage(r.Context(), id, result)
	}
	w.Header().Set("Vary", "Sec-Fetch-Dest")
	if err == nil {
		err = checkForBrowser(r, bytes.NewReader(image.Data.Bytes()), info, s.MaxPixels)
	}
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	setImageHeaders(w.Header(), string(result), info)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(image.Data.Bytes()))
}
