package api

import (
	"fmt"
	"net/http"
	"strconv"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/parts"
)

// handleSample serves a rendered part, with which a user who has no image can teach and try. Nothing is recorded.
func (s *ProductService) handleSample(w http.ResponseWriter, r *http.Request) {
	image, err := drawSample(r.PathValue("kind"), r.PathValue("number"))
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "image/jpeg")
	_, _ = w.Write(image) //nolint:gosec // a drawing, without any byte of the request
}

func drawSample(kind, number string) ([]byte, error) {
	n, err := strconv.ParseUint(number, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("%w: number %.20q: give 0 to 65535", inspection.ErrInvalid, number)
	}
	switch defects := parts.Defects(); kind {
	case "good":
		return parts.JPEG(int(n), parts.Good)
	case "bad":
		return parts.JPEG(int(n), defects[int(n)%len(defects)])
	default:
		return nil, fmt.Errorf("%w: kind %.20q: give good or bad", inspection.ErrInvalid, kind)
	}
}
