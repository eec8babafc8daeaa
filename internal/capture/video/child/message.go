// Package child starts the program assay-video and defines the messages on its standard input and output.
//
// The parent sends one Request. The child answers with a Ready or Failed message, and then sends an Image or Lost
// message for each frame. No settings are passed on the command line, and the child never gets a camera's network
// address or credentials.
package child

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Protocol is the only command-line argument passed to assay-video. Increase the version number whenever the message
// format changes.
const Protocol = "--protocol=2"

// Task selects what the assay-video child process does.
type Task string

// The tasks.
const (
	ReadFile   Task = "file" // decode Request.Path, then send End
	Capture    Task = "uvc"  // capture from the V4L2 device Request.Path
	DecodeH264 Task = "h264" // decode each Packet message as H.264
	DecodeH265 Task = "hevc" // decode each Packet message as H.265
	// Check asks the child whether the image in an Image message is one that a node can decode. The child replies with
	// End if so, and otherwise with Failed.
	Check Task = "verify"
)

// Request configures the child.
type Request struct {
	Task Task `json:"Task"`
	// Path is the file or device to read. It is not a string, because JSON would corrupt a name that is not valid
	// UTF-8.
	Path     []byte `json:"Path"`
	MaxBytes int64  `json:"MaxBytes"` // the size limit for one image
	// Matrix and Range override the conversion from YUV to RGB. See video.Colour for the values.
	Matrix string `json:"Matrix"`
	Range  string `json:"Range"`
	// Format, Width, Height and FPS select a USB camera's capture mode, as in video.UVCConfig.
	Format string  `json:"Format"`
	Width  int     `json:"Width"`
	Height int     `json:"Height"`
	FPS    float64 `json:"FPS"`
}

// Kind says what a message is.
type Kind int

// The kinds of messages.
const (
	Begin Kind = iota + 1 // carries the Request
	// Ready means that the child has started. Message.Count is the number of frames in the file, or 0 if unknown.
	Ready
	Packet // Packet carries one encoded frame in Message.Data, in Annex B format.
	Image  // a whole frame
	Lost   // Lost reports a frame that is missing or cannot be decoded. Message.Text says why.
	End    // the end of the input; Text describes any missing data
	Failed // Failed means that the child is stopping because of the error in Message.Text.
)

// Message is one message in either direction.
type Message struct {
	Kind    Kind     `json:"Kind"`
	Request *Request `json:"Request,omitempty"`
	// ID numbers the Packet messages. The child's Image or Lost reply carries the same ID.
	ID  int64 `json:"ID"`
	PTS int64 `json:"PTS"` // a Packet's presentation timestamp
	// Key is true if the Packet is a key frame (random access point).
	Key bool `json:"Key"`
	// Hole is true if video data was lost before this Packet.
	Hole     bool   `json:"Hole"`
	Count    int    `json:"Count"`
	Text     string `json:"Text"`
	TooLarge bool   `json:"TooLarge"` // the image exceeded Request.MaxBytes
	// Missing is set in a Lost message if no data at all arrived for the frame.
	Missing  bool      `json:"Missing"`
	Captured time.Time `json:"Captured,omitzero"`
	// VideoTime is the time stamp of a file's Image or Lost frame, counted from the file's start.
	VideoTime time.Duration `json:"VideoTime,omitzero"`

	Format      inspection.ImageFormat `json:"Format,omitzero"`
	PixelFormat inspection.PixelFormat `json:"PixelFormat"`
	Width       int                    `json:"Width"`
	Height      int                    `json:"Height"`
	Stride      int                    `json:"Stride"`
	Data        []byte                 `json:"-"`
}

// Image returns the picture in a message of kind Image. The result shares memory with m.Data.
func (m Message) Image() inspection.Image {
	return inspection.Image{
		Format:      m.Format,
		PixelFormat: m.PixelFormat,
		Width:       m.Width,
		Height:      m.Height,
		Stride:      m.Stride,
		Data:        inspection.NewBuffer(nil, m.Data),
	}
}

// Err returns Text as an error that wraps inspection.ErrImage or ErrImageTooLarge.
func (m Message) Err() error {
	if m.TooLarge {
		return childError{m.Text, inspection.ErrImageTooLarge}
	}
	return childError{m.Text, inspection.ErrImage}
}

type childError struct {
	text string
	kind error
}

func (r childError) Error() string { return r.text }
func (r childError) Unwrap() error { return r.kind }

const maxHeader = 64 << 10

// Write writes one message to w. The message starts with two big-endian uint32 values: the header's length and the
// data's length. The header (m as JSON) and m.Data follow.
func Write(w io.Writer, m Message) error {
	header, err := json.Marshal(m)
	if err != nil {
		return err
	}
	start := binary.BigEndian.AppendUint32(nil, uint32(len(header)))
	start = binary.BigEndian.AppendUint32(start, uint32(len(m.Data)))
	if _, err := w.Write(append(start, header...)); err != nil || len(m.Data) == 0 {
		return err
	}
	_, err = w.Write(m.Data)
	return err
}

// Read reads one message with at most maxBytes of data.
func Read(r io.Reader, maxBytes int64) (Message, error) {
	var lengths [8]byte
	if _, err := io.ReadFull(r, lengths[:]); err != nil {
		return Message{}, err
	}
	header := int64(binary.BigEndian.Uint32(lengths[:]))
	data := int64(binary.BigEndian.Uint32(lengths[4:]))
	if header > maxHeader || data > maxBytes {
		return Message{}, fmt.Errorf("a message of %d + %d bytes is too large", header, data)
	}
	body := make([]byte, header+data)
	if _, err := io.ReadFull(r, body); err != nil {
		return Message{}, err
	}
	m := Message{Data: body[header:]}
	err := json.Unmarshal(body[:header], &m)
	return m, err
}
