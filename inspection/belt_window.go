package inspection

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"time"
)

// BeltWindow describes a window, which is the image of one part that was cut from a frame of a Belt.
//
// The description is stored inside the image's file, as a JPEG comment or a PNG text chunk. It therefore stays with the
// image wherever the file goes, as the Exif orientation does.
type BeltWindow struct {
	// Part is the part's box in px of the window. Checks see nothing outside it, because a window may show neighbours.
	Part Box `json:"part"`
	// Origin is the window's top left corner in px of the camera's frame.
	Origin Point `json:"origin"`
	// Cut is true if a border hides some of the part. Such a part gets at least REVIEW.
	Cut bool `json:"cut,omitempty"`
	// VideoTime is the frame's time stamp in a video file. It is 0 for a live camera.
	VideoTime time.Duration `json:"video_time_ns,omitempty"`
}

// Place returns the part's box in px of the camera's frame.
func (w BeltWindow) Place() Box {
	return Box{
		X1: w.Part.X1 + w.Origin.X,
		Y1: w.Part.Y1 + w.Origin.Y,
		X2: w.Part.X2 + w.Origin.X,
		Y2: w.Part.Y2 + w.Origin.Y,
	}
}

// windowDescription is what a window's file says about the window.
type windowDescription struct {
	BeltWindow
	// Neighbours has the boxes of the other parts that reach into Part, in px of the window.
	Neighbours []Box `json:"neighbours,omitempty"`
}

const (
	// windowKeyword precedes the JSON of a windowDescription. It ends with the separator of a PNG text chunk.
	windowKeyword = "assay-window\x00"
	// windowKeywordReach is the number of bytes at the start of a file in which the keyword must lie.
	windowKeywordReach = 128
	maxWindowJSON      = 16 << 10 // bytes
	jpegComment        = 0xFE
	pngHeaderEnd       = 33 // the offset of the chunk after IHDR
)

// MarkWindow returns a copy of a JPEG or PNG file that carries w, and those boxes of other parts that reach into w.Part.
// The boxes are in px of the window. The error wraps ErrImage.
func MarkWindow(file []byte, w BeltWindow, others ...Box) ([]byte, error) {
	neighbours := slices.DeleteFunc(slices.Clone(others), func(b Box) bool { return b.Overlap(w.Part) == 0 })
	description, err := json.Marshal(windowDescription{w, neighbours})
	if err != nil {
		return nil, fmt.Errorf("%w: the part's box cannot be written: %w", ErrImage, err)
	}
	if len(description) > maxWindowJSON {
		return nil, fmt.Errorf("%w: %d parts overlap: spread the parts out", ErrImage, len(neighbours))
	}
	text := append([]byte(windowKeyword), description...)
	length := uint16(len(text)) //nolint:gosec // limited above
	switch format := SniffFormat(file); {
	case format == FormatJPEG:
		segment := binary.BigEndian.AppendUint16([]byte{jpegMarkerPrefix, jpegComment}, length+2)
		return slices.Concat(file[:2], segment, text, file[2:]), nil
	case format == FormatPNG && len(file) > pngHeaderEnd:
		body := append([]byte("tEXt"), text...)
		chunk := append(binary.BigEndian.AppendUint32(nil, uint32(length)), body...)
		chunk = binary.BigEndian.AppendUint32(chunk, crc32.ChecksumIEEE(body))
		return slices.Concat(file[:pngHeaderEnd], chunk, file[pngHeaderEnd:]), nil
	}
	return nil, fmt.Errorf("%w: only a JPEG or PNG file can carry a part's box: encode the window first", ErrImage)
}

// WindowOf returns what MarkWindow has written into a file, or nil if the file is no window. The error wraps ErrImage.
func WindowOf(file []byte) (w *BeltWindow, _ error) {
	d, err := describeWindow(file)
	if d == nil {
		return w, err
	}
	return &d.BeltWindow, nil
}

// NeighboursIn returns the boxes of the other parts that reach into the box of a window's part, in px of the window. It
// returns nil for a file that is no window, or for which WindowOf returns an error.
func NeighboursIn(file []byte) []Box {
	if d, _ := describeWindow(file); d != nil {
		return d.Neighbours
	}
	return nil
}

func describeWindow(file []byte) (d *windowDescription, _ error) {
	at := bytes.Index(file[:min(len(file), windowKeywordReach)], []byte(windowKeyword))
	if at < 0 || SniffFormat(file) == FormatUnknown {
		return d, nil
	}
	text := file[at+len(windowKeyword):]
	err := json.NewDecoder(bytes.NewReader(text[:min(len(text), maxWindowJSON)])).Decode(&d)
	if err != nil || d == nil || !(d.Part.W() > 0 && d.Part.H() > 0) || !finite(d.Part.W(), d.Part.H()) {
		return nil, fmt.Errorf("%w: the part's box in the window's file is damaged: send the file unchanged", ErrImage)
	}
	return d, nil
}
