package inspection

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode"
)

// ImageState says where a frame's image bytes are. The zero value is ImagePending.
type ImageState uint8

// The states. ImageKept guarantees that the bytes are on disk and match their SHA-256.
const (
	ImagePending ImageState = iota // the image has not been written yet
	ImageKept                      // the image is safely on disk, and its SHA-256 is known
	// ImageEvicted means that the image was discarded on purpose. For example, only a sample of PASS images is kept,
	// the disk could not keep up, or the retention period ended. The API and the database call this state "shed".
	ImageEvicted
	ImageLost // missing unexpectedly
)

var imageStateNames = [...]string{
	ImagePending: "pending",
	ImageKept:    "kept",
	ImageEvicted: "shed",
	ImageLost:    "lost",
}

// String returns the state's name.
func (s ImageState) String() string {
	return enumName(imageStateNames[:], uint8(s), "ImageState")
}

// ParseImageState is the inverse of ImageState.String.
func ParseImageState(s string) (ImageState, error) {
	i, err := parseEnum(imageStateNames[:], s, "image state")
	return ImageState(i), err
}

// MarshalText implements encoding.TextMarshaler.
func (s ImageState) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *ImageState) UnmarshalText(b []byte) (err error) {
	*s, err = ParseImageState(string(b))
	return err
}

// ImageInfo describes a frame's image in a result.
type ImageInfo struct {
	Format      ImageFormat `json:"format"`
	PixelFormat PixelFormat `json:"pixel_format,omitempty"`
	Width       int         `json:"width,omitempty"`
	Height      int         `json:"height,omitempty"`
	Stride      int         `json:"stride,omitempty"`
	// Size is the number of bytes received. If only a reduced copy is stored, it is the size of that copy.
	Size  int64 `json:"size"`
	Saved int64 `json:"-"` // bytes saved by compressing the file
	// XXH128 is the hash of the image as received, in 32 hexadecimal digits. If a frame arrives twice, the hash shows
	// whether both have the same image.
	XXH128 string `json:"xxh128,omitempty"`
	// SHA256 is the checksum used to verify the file, in 64 hexadecimal digits. It is set once the image is stored.
	SHA256 string     `json:"sha256,omitempty"`
	Ref    string     `json:"ref,omitempty"`  // an opaque location in the image store
	Node   string     `json:"node,omitempty"` // the node that has the file; set only with a shared database
	State  ImageState `json:"state"`
}

// FileSize returns the bytes that the image takes on disk.
func (i ImageInfo) FileSize() int64 { return i.Size - i.Saved }

// Info describes an image that is not stored yet.
func (im Image) Info() ImageInfo {
	return ImageInfo{
		Format:      im.Format,
		PixelFormat: im.PixelFormat,
		Width:       im.Width,
		Height:      im.Height,
		Stride:      im.Stride,
		Size:        int64(im.Data.Len()),
	}
}

// Announcement is a verdict that was sent to the production line. It is either the node's reply, or a fallback verdict
// that the camera client chose by itself.
type Announcement struct {
	Verdict Verdict `json:"verdict"`
	// Source is SourceModel if a model's verdict was sent. Otherwise it says what produced the verdict instead.
	Source Source    `json:"source"`
	Reason Reason    `json:"reason,omitempty"`
	At     time.Time `json:"at"`
}

// MaxGapFrames limits the number of frames in one Gap. The limit is needed because the store reads every existing
// result in the Gap's range.
const MaxGapFrames = 10_000

// Gap reports consecutive frames that a camera discarded or never sent. Their sequence numbers run from First to Last,
// inclusive.
type Gap struct {
	// Key identifies the camera and its session. Key.Seq is not used.
	Key   FrameKey `json:"Key"`
	First uint64   `json:"First"`
	Last  uint64   `json:"Last"`
	// Reason is the camera's explanation of why the frames were dropped.
	Reason    string    `json:"Reason"`
	Simulated bool      `json:"Simulated"`
	At        time.Time `json:"At"`
	Serial    string    `json:"Serial"` // the serial of the dropped frames, if known
	// RunID identifies the run that the dropped frames belonged to, if any.
	RunID  string `json:"RunID"`
	Recipe string `json:"Recipe"` // the recipe of the dropped frames, if known
	// Detail is an optional one-sentence explanation for the user.
	Detail string `json:"Detail"`
	// Part specifies which views make up a complete part, and how long to wait for them. It comes from the recipe, and
	// is nil if unknown.
	Part *PartSpec `json:"Part"`
	// Setup is when the station entered setup mode, if that mode is the only reason for Simulated being true. Otherwise
	// it is 0.
	Setup Instant `json:"Setup,omitzero"`
	// IsPart is true if the one lost frame has certainly shown a part, which then counts even without a serial or RunID.
	IsPart bool `json:"IsPart,omitzero"`
	// The following fields are those of the last dropped frame, completed by the job order of its time.
	Lot       string `json:"Lot,omitzero"`
	WorkOrder string `json:"WorkOrder,omitzero"`
	Product   string `json:"Product,omitzero"`
	Fields    Fields `json:"Fields,omitzero"`
}

// Frame returns what is known about the lost frame with the given sequence number.
func (g Gap) Frame(seq uint64) Frame {
	return Frame{
		Key:       g.KeyOf(seq),
		Simulated: g.Simulated,
		Serial:    g.Serial,
		RunID:     g.RunID,
		Recipe:    g.Recipe,
		Lot:       g.Lot,
		WorkOrder: g.WorkOrder,
		Product:   g.Product,
		Fields:    g.Fields,
	}
}

// KeyOf returns g.Key with the given sequence number.
func (g Gap) KeyOf(seq uint64) FrameKey {
	key := g.Key
	key.Seq = seq
	return key
}

// Contains reports whether a frame is in g's range.
func (g Gap) Contains(key FrameKey) bool {
	return g.First <= key.Seq && key.Seq <= g.Last && key == g.KeyOf(key.Seq)
}

// MaxDetail bounds the detail of a Gap in bytes.
const MaxDetail = 512

// TruncateDetail converts s to one line of printable UTF-8 of at most MaxDetail bytes.
func TruncateDetail(s string) string {
	s = strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s, " "))
	return strings.ToValidUTF8(s[:min(len(s), MaxDetail)], "")
}

// Validate returns an error that wraps ErrInvalid and names the first rule that g breaks, or nil.
func (g Gap) Validate() error {
	if err := g.KeyOf(g.First).Validate(); err != nil {
		return err
	}
	switch {
	case g.Last < g.First:
		return fmt.Errorf("%w: frames %d to %d: last_seq must not be less than first_seq", ErrInvalid, g.First, g.Last)
	case g.Last-g.First >= MaxGapFrames:
		return fmt.Errorf("%w: frames %d to %d: split it, the limit is %d", ErrInvalid, g.First, g.Last, MaxGapFrames)
	case len(g.Detail) > MaxDetail:
		return fmt.Errorf("%w: detail has %d bytes: cut it to %d", ErrInvalid, len(g.Detail), MaxDetail)
	}
	return cmp.Or(
		ValidName("serial", g.Serial),
		ValidName("run_id", g.RunID),
		ValidName("recipe", g.Recipe),
		ValidName("lot", g.Lot),
		ValidName("work_order", g.WorkOrder),
		ValidName("product", g.Product),
	)
}

// Result is the stored record of one frame. It contains the frame's metadata, all judgements in the order of recording,
// and the effective verdict. It does not contain the pixels, so Frame.Image.Data is nil.
type Result struct {
	ID           ResultID
	Frame        Frame
	Image        ImageInfo
	Judgements   []Judgement
	Announced    []Announcement
	Dispositions []Disposition
	Effective    EffectiveVerdict
	// Received is when the frame arrived, by the wall clock of the first node that recorded it.
	Received time.Time
	Recorded time.Time // Recorded is the wall-clock time at which the result was committed.
	// Revision is the store-wide sequence number of this result's latest change. Watch cursors use the same numbers.
	Revision uint64
	Node     string // Node names the node that recorded the frame and has its image. The API server fills it in.
	Number   int64  // Number is a sequence number that increases with each recorded result.
	// Superseded is true if a later run of the part has cleared this frame's defects, so that no review is needed.
	Superseded bool
	// IsChallengePart is true if the frame shows a challenge part. See Challenge.
	IsChallengePart bool
	// Refusal is set if the frame's part is stopped at this station. Only a store.RefusalReader fills it in.
	Refusal *Refusal
}

// Primary returns the first recorded judgement, or the zero Judgement (UNDETERMINED) if there is none.
func (r Result) Primary() Judgement {
	if len(r.Judgements) == 0 {
		return Judgement{}
	}
	return r.Judgements[0]
}

// EffectiveVerdict is the verdict that counts for a frame once its judgements, announcements and dispositions are
// combined, together with its source and reason.
type EffectiveVerdict struct {
	Verdict Verdict `json:"verdict"`
	Source  Source  `json:"source"`
	Reason  Reason  `json:"reason,omitempty"`
}

// Entry is one item to write to the store. Besides Key, it has exactly one of the following:
//   - Frame and Judgement, to create a result.
//   - Judgement alone, to add a judgement to a result.
//   - Announcement alone, to record a verdict that was sent to the line.
//   - Gap, to record lost frames.
//   - Request, to record that a part is about to be inspected.
//   - Unobserved, to record an unobserved period of a belt. Key is then the period's, and names no frame.
type Entry struct {
	Key FrameKey `json:"Key"`
	// Frame is set to create a new result. The pixels in Frame.Image.Data are stored separately.
	Frame    *Frame    `json:"Frame"`
	Received time.Time `json:"Received"`
	// At is when the image was taken. If it is zero, the store derives it from Frame.Capture.
	At           CaptureTime   `json:"At"`
	Image        ImageInfo     `json:"Image"`
	Judgement    *Judgement    `json:"Judgement"`
	Announcement *Announcement `json:"Announcement"`
	Gap          *Gap          `json:"Drop"`
	Request      *OpenRequest  `json:"Request,omitempty"`

	Unobserved *UnobservedPeriod `json:"Unobserved,omitempty"`
	// Simulated is true if the entry belongs to a simulated frame. The flag is needed because the entry may reach the
	// store before the frame does.
	Simulated bool `json:"Simulated"`
	// Part says which images of the part the recipe requires, and how long to wait for them.
	Part       PartSpec `json:"Part"`
	SerialRead bool     `json:"SerialRead,omitempty"` // Frame.Serial was read from the image
}

// Answer is the node's reply to the camera for one frame.
type Answer struct {
	ID  ResultID
	Key FrameKey
	// Verdict is the verdict that the production line must act on. It is never more lenient than the frame's effective
	// verdict when the answer is sent.
	Verdict   Verdict
	Effective EffectiveVerdict
	Judgement Judgement // the judgement that determined the verdict
	// Recorded is true once the result is durably stored. Until then, the camera must keep the frame.
	Recorded bool
	// Repeated is true if the frame was already recorded, so that the stored verdict was returned.
	Repeated bool
	// Duplicate is true if the node knows that an earlier frame had the same image and serial, so that this frame makes
	// no new part.
	Duplicate bool
	// Warning says why one of the frame's fields was dropped. It is usually empty.
	Warning string
}
