package camera

import (
	"strings"
	"time"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// statePoll is how often StreamConfig.Fault is polled.
	statePoll = 250 * time.Millisecond
	// stateRepeat is how often an unchanged state is sent again. The repeats act as a heartbeat, by which a node
	// detects a broken connection.
	stateRepeat = 500 * time.Millisecond
)

// cameraState returns a message that tells the node the camera's current fault and settings. It returns nil if neither
// StreamConfig.Fault nor StreamConfig.Settings is set.
func (s *Stream) cameraState() *assayv1.CameraState {
	if s.cfg.Fault == nil && s.cfg.Settings == nil {
		return nil
	}
	state := &assayv1.CameraState{AutoBrightness: s.cfg.AutoBrightness != nil && s.cfg.AutoBrightness()}
	if s.cfg.Settings != nil {
		state.CameraSettings = string(s.cfg.Settings())
	}
	if s.cfg.Fault != nil {
		// The fault message may contain a file name that is not valid UTF-8. Protobuf would refuse to marshal it, which
		// would end the connection.
		state.Fault = strings.ToValidUTF8(s.cfg.Fault(), "?")
	}
	return state
}

// reportState sends the camera's state on a link until the link ends.
func (s *Stream) reportState(l *link) {
	poll := time.NewTicker(statePoll)
	defer poll.Stop()
	var sent *assayv1.CameraState
	var sentAt time.Time
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-poll.C:
		}
		state := s.cameraState()
		unchanged := state.GetFault() == sent.GetFault() && state.GetCameraSettings() == sent.GetCameraSettings()
		if unchanged && time.Since(sentAt) < stateRepeat {
			continue
		}
		sent = state
		sentAt = time.Now()
		s.mu.Lock()
		l.state = state
		s.broadcast()
		s.mu.Unlock()
	}
}
