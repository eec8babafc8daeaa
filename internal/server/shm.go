package server

import (
	"net"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/proto/shm"
)

// listenSharedMemory opens the second socket beside listen.socket. A failure only costs speed, so the node still
// starts.
func (s *Server) listenSharedMemory() {
	if s.cfg.Socket == "" {
		return
	}
	lis, err := listenSocket("listen.socket", shm.SocketPath(s.cfg.Socket), 0o660)
	if socket, ok := lis.(*net.UnixListener); ok {
		s.shared = shm.NewServer(socket, s.cfg.MaxFrameBytes, s.log)
		return
	}
	s.log.Warn("shared memory is off; cameras on this host send their images by gRPC", "err", err)
}

// receiveFrame takes a frame whose image is inline or in shared memory. An error ends the stream.
func (st *stream) receiveFrame(frame *assayv1.Frame, inline *inspection.Buffer, received time.Time) error {
	switch {
	case frame.GetShared() == nil:
		return st.frame(frame.GetHeader(), inline, received)
	case inline != nil:
		inline.Release()
		return status.Error(codes.InvalidArgument, "a frame has both image and shared: set one")
	}
	image, err := st.srv.shared.Image(frame)
	if err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	st.srv.metrics.sharedBytes.Add(float64(image.Len()))
	return st.frame(frame.GetHeader(), image, received)
}
