package editor

import (
	"fmt"
	"net/http"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func (s handlers) findPart(
	r *http.Request,
	_ *assayv1.FindPartRequest,
	files api.FormFiles,
) (*assayv1.FindPartResponse, error) {
	if len(files.Images) != 1 {
		return nil, fmt.Errorf("%w: the request has %d images: give one file in the field image",
			inspection.ErrInvalid, len(files.Images))
	}
	encoded, err := files.Images[0].Image()
	if err != nil {
		return nil, err
	}
	resp := &assayv1.FindPartResponse{}
	return resp, s.trials.atLowPriority(r.Context(), func() error {
		worker, err := imaging.NewWorker(imaging.Limits{MaxPixels: int(s.MaxPixels)})
		if err != nil {
			return err
		}
		defer worker.Close()
		pixels := imaging.NewImage()
		defer pixels.Close()
		if err := worker.Decode(encoded, imaging.RGB, pixels); err != nil {
			return err
		}
		if box, found := locate.PartBox(pixels); found {
			resp.Box = proto.FromBox(box)
		}
		return nil
	})
}
