package inspection

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
)

// FrameKey is the permanent unique key of a frame. Session is a ULID that the camera client generates at each start, so
// Seq may restart at 1. The same key always means the same image.
type FrameKey struct {
	Line    string `json:"line"`
	Station string `json:"station"`
	Camera  string `json:"camera"`
	Session string `json:"session"`
	Seq     uint64 `json:"seq"`
}

// CameraName identifies a camera. Unlike FrameKey.Session, it stays the same when the camera client restarts.
type CameraName struct {
	Line    string `json:"Line"`
	Station string `json:"Station"`
	Camera  string `json:"Camera"`
}

// String writes line/station/camera.
func (c CameraName) String() string { return c.Line + "/" + c.Station + "/" + c.Camera }

// CameraName returns the camera that took the frame.
func (k FrameKey) CameraName() CameraName {
	return CameraName{k.Line, k.Station, k.Camera}
}

// callSession begins the session of each frame that came in a unary call instead of a stream.
const callSession = "call:"

// CallKey returns the key of the frame that the camera sends in a unary call with the given idempotency key. Each call
// is a session of one frame, because sequence numbers within a session would put the calls in an order (ADR 0003).
func (c CameraName) CallKey(idempotencyKey string) FrameKey {
	return FrameKey{Line: c.Line, Station: c.Station, Camera: c.Camera, Session: callSession + idempotencyKey, Seq: 1}
}

// IsCall reports whether the frame came in a unary call instead of a stream.
func (k FrameKey) IsCall() bool { return strings.HasPrefix(k.Session, callSession) }

// ConnectionKey returns the CameraConn.Key of the connection that the frame came through. All unary calls of one camera
// count as one connection.
func (k FrameKey) ConnectionKey() FrameKey {
	k.Seq = 0
	if k.IsCall() {
		k.Session = callSession
	}
	return k
}

// ResultID identifies a frame's result. It has 32 hexadecimal digits, and every node computes the same ID for a frame.
type ResultID string

// ID returns the frame's result ID, in hexadecimal. The first 8 bytes come from a SHA-256 of the length-prefixed line,
// station, camera and session. The last 8 bytes are Seq. Consecutive frames thus get adjacent IDs, which makes inserts
// into the database index cheap.
func (k FrameKey) ID() ResultID {
	h := sha256.New()
	var n [8]byte
	for _, s := range [...]string{k.Line, k.Station, k.Camera, k.Session} {
		binary.BigEndian.PutUint64(n[:], uint64(len(s)))
		h.Write(n[:])
		h.Write([]byte(s))
	}
	id := binary.BigEndian.AppendUint64(h.Sum(nil)[:8], k.Seq)
	return ResultID(hex.EncodeToString(id))
}

// String writes the key for logs: line/station/camera/session/seq.
func (k FrameKey) String() string {
	return strings.Join([]string{k.Line, k.Station, k.Camera, k.Session, strconv.FormatUint(k.Seq, 10)}, "/")
}

// Validate reports the first field that is missing, too long or not printable.
func (k FrameKey) Validate() error {
	for _, f := range [...]struct{ name, value string }{
		{"line", k.Line}, {"station", k.Station}, {"camera", k.Camera}, {"session", k.Session},
	} {
		if f.value == "" {
			return fmt.Errorf("%w: %s is empty: set it in the stream's Hello", ErrInvalid, f.name)
		}
		if err := ValidName(f.name, f.value); err != nil {
			return err
		}
	}
	if k.Seq == 0 {
		return fmt.Errorf("%w: seq is 0: number frames from 1", ErrInvalid)
	}
	return nil
}
