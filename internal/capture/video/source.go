package video

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/capture/video/child"
)

// Source reads the frames of a video file as raw BGR8 pixels, without padding between rows.
type Source struct {
	config   Config
	decoder  *child.Process // nil after a crash
	declared int            // the frame count in the file's header, or 0 if unknown
	read     int            // the number of frames that Next has returned
	// skip is the number of frames still to discard, because a restarted decoder begins again at the start of the file.
	skip      int
	crashedAt int // the 1-based frame number at which the decoder last crashed
	// videoTime is the latest time stamp so far.
	videoTime time.Duration
	ended     bool
	closed    bool
}

// Open opens a video file. The error wraps inspection.ErrUnavailable if assay-video is missing, and ErrImage if the
// file cannot be read.
func Open(config Config) (*Source, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	if err := checkPath(config.Path); err != nil {
		return nil, err
	}
	s := &Source{config: config}
	if err := s.start(context.Background()); err != nil {
		return nil, fmt.Errorf("video %s: %w", config.Path, err)
	}
	s.declared = s.decoder.Frames
	return s, nil
}

func (s *Source) start(ctx context.Context) (err error) {
	c := s.config
	s.skip = s.read
	s.decoder, err = child.Start(ctx, child.Request{
		Task:     child.ReadFile,
		Path:     []byte(c.Path),
		MaxBytes: cmp.Or(c.MaxBytes, files.DefaultMaxBytes),
		Matrix:   c.Matrix,
		Range:    c.Range,
	})
	return err
}

// Len returns the number of frames according to the file's duration and frame rate, or -1 if unknown.
func (s *Source) Len() int { return cmp.Or(s.declared, -1) }

// Next returns the next frame. The error is ErrAcquisition if the frame is damaged, or is decoded from a damaged frame.
// If the file is incomplete, Next reports that just before io.EOF, as an extra ErrAcquisition with no serial.
func (s *Source) Next(ctx context.Context) (camera.Acquisition, error) {
	switch {
	case s.closed:
		return camera.Acquisition{}, fmt.Errorf("video %s: %w", s.config.Path, inspection.ErrClosed)
	case ctx.Err() != nil:
		return camera.Acquisition{}, ctx.Err()
	case s.ended:
		return camera.Acquisition{}, io.EOF
	}
	m, err := s.receive(ctx)
	if err != nil {
		if ctx.Err() != nil {
			return camera.Acquisition{}, ctx.Err()
		}
		m = child.Message{
			Kind: child.End,
			Text: fmt.Sprintf("the rest of the file cannot be read: %v; convert it", err),
		}
	}
	if s.ended = m.Kind == child.End; s.ended && m.Text == "" {
		return camera.Acquisition{}, io.EOF
	}
	s.read++
	// A lost frame can be reported out of order, but the time must not go back.
	s.videoTime = max(s.videoTime, m.VideoTime)
	acq := camera.Acquisition{Name: s.config.frameName(s.read), VideoTime: new(s.videoTime)}
	if !s.config.NoSerial && !s.ended {
		acq.Frame.Serial = acq.Name
	}
	if m.Kind != child.Image {
		return acq, &camera.AcquisitionError{Location: s.config.Path, Err: m.Err()}
	}
	acq.Frame.Image = m.Image()
	return acq, nil
}

// receive returns the decoder's next message. It restarts a crashed decoder, but gives up after a second crash at the
// same frame.
func (s *Source) receive(ctx context.Context) (child.Message, error) {
	for {
		if s.decoder == nil {
			if err := s.start(ctx); err != nil {
				return child.Message{}, err
			}
		}
		switch m, err := s.decoder.Receive(ctx); {
		case errors.Is(err, child.ErrStopped) && s.crashedAt != s.read+1:
			s.decoder = nil
			s.crashedAt = s.read + 1
		case err == nil && s.skip > 0:
			s.skip--
		default:
			return m, err
		}
	}
}

// Close stops the decoder.
func (s *Source) Close() error {
	if s.closed = true; s.decoder != nil {
		s.decoder.Close()
	}
	return nil
}

var (
	_ camera.Source = (*Source)(nil)
	_ camera.Sized  = (*Source)(nil)
)
