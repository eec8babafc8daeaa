package camera

import "time"

// Chunks is the metadata that a GenICam camera sends with a frame. It stays on the camera's side of the stream.
type Chunks struct {
	// Connection counts the source's connections to the camera. When it changes, the camera's counters may be reset.
	Connection int
	Timestamp  int64         // in ticks of the camera's clock; 0: not sent
	Exposure   time.Duration // 0: not sent
	// Inputs holds the levels of the input lines, one bit each: one value for the frame, or one for each scan line.
	// Empty: not sent.
	Inputs []int64
	// Positions holds the encoder value of each scan line. Empty: only Frame.Encoder is known.
	Positions []int64
}
