package ingest

import (
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// receiveFrame accepts a frame from the camera. The image is either part of the gRPC message or in shared memory. An
// error ends the stream.
func (st *stream) receiveFrame(frame *assayv1.Frame, inline *inspection.Buffer, received time.Time) error {
	accept := st.acceptFrame
	if frame.GetForBoxes() {
		accept = st.acceptBoxRequest
	}
	switch {
	case frame.GetShared() == nil:
		return accept(frame.GetHeader(), inline, received)
	case inline != nil:
		inline.Release()
		return status.Error(codes.InvalidArgument, "a frame has both image and shared: set one")
	}
	image, err := st.svc.deps.SharedMemory.Image(frame)
	if err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	st.svc.metrics.sharedBytes.Add(float64(image.Len()))
	return accept(frame.GetHeader(), image, received)
}
