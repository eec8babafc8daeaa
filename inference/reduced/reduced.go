// Package reduced is the format inspection.FormatReduced: the pixels of a frame that its tools were given, without
// loss, with its pose and statistics. The same tools give the same scores on it. See ADR 0102.
//
// A file is one line of JSON, and then the pixels of each patch.
package reduced

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Frame is what is kept of a frame.
type Frame struct {
	Facts     inspection.ImageFacts `json:"facts"`
	Alignment string                `json:"alignment,omitempty"` // see AlignmentOf
	// Channels are those in which the frame was decoded, 1 or 3. LostColour says that it came with more.
	Channels   int     `json:"channels"`
	LostColour bool    `json:"lost_colour,omitempty"`
	Patches    []Patch `json:"patches"`
}

// Patch is a window of the frame at full resolution, or a model's input.
type Patch struct {
	// Input names how a model's input was resized. It is empty for a window.
	Input string `json:"input,omitempty"`
	// Area is in px of the frame for a window. For an input it is in px of the template, or zero for the whole frame.
	Area      image.Rectangle      `json:"area,omitzero"`
	Placement inspection.Placement `json:"placement,omitzero"` // of Area in an input

	Width    int    `json:"width"`
	Height   int    `json:"height"`
	Channels int    `json:"channels"`
	RGB      bool   `json:"rgb,omitempty"` // otherwise blue comes first
	Pixels   []byte `json:"-"`             // row after row
}

// AlignmentOf returns a digest of all that decides the pose and the mask of a frame with this Frame.ReferenceKey.
func AlignmentOf(ref *inspection.ReferenceSpec, key string) string {
	template := ref.Templates[ref.KeyFor(key)].Digest
	switch ref.Align {
	case inspection.AlignNone:
		return ""
	case inspection.AlignTranslation:
		return template
	case inspection.AlignRigid:
	}
	// Kept images hold the digest, so a new setting may change it only where it is set.
	s := ref.Search
	text := fmt.Appendln(nil, template, ref.MaxShiftPx, s.MaxAngleDeg, s.MinScore, s.Symmetry, s.MaskMarginPx)
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(text, s.Patterns, s.Mask, s.Window, s.Fixtures)))
}

// Encode returns the file.
func (f *Frame) Encode() ([]byte, error) {
	header, err := json.Marshal(f)
	if err != nil {
		return nil, err
	}
	parts := [][]byte{append(header, '\n')}
	for _, p := range f.Patches {
		parts = append(parts, p.Pixels)
	}
	return bytes.Join(parts, nil), nil
}

// Parse reads a file, and refers to its bytes. The error wraps inspection.ErrImage.
func Parse(file []byte) (*Frame, error) {
	damaged := fmt.Errorf("%w: the reduced image is damaged: restore it from a backup", inspection.ErrImage)
	isValid := func(width, height, channels int) bool {
		const maxPixels = 1 << 30
		return min(width, height) > 0 && width <= maxPixels/height && (channels == 1 || channels == 3)
	}
	header, pixels, _ := bytes.Cut(file, []byte{'\n'})
	f := &Frame{}
	if json.Unmarshal(header, f) != nil || !isValid(f.Facts.Width, f.Facts.Height, f.Channels) {
		return nil, damaged
	}
	for i, p := range f.Patches {
		size := p.Width * p.Height * p.Channels
		isWindow := p.Area.In(f.Bounds()) && p.Area.Size() == image.Pt(p.Width, p.Height) && p.Channels == f.Channels
		if !isValid(p.Width, p.Height, p.Channels) || size > len(pixels) || p.Input == "" && !isWindow {
			return nil, damaged
		}
		f.Patches[i].Pixels = pixels[:size:size]
		pixels = pixels[size:]
	}
	return f, nil
}

// Open is Parse for a recipe, which has this alignment and decodes its frames in grey or in colour. If the kept pose or
// colours are not what that would get, the error wraps inspection.ErrReduced.
func Open(file []byte, alignment string, grey bool) (*Frame, error) {
	f, err := Parse(file)
	switch {
	case err != nil:
		return nil, err
	case f.Alignment != alignment:
		return nil, Lacks("the part was located by another template, or with other settings")
	case grey && f.Channels == 3 || !grey && f.LostColour:
		return nil, Lacks("it was decoded in other colours")
	}
	return f, nil
}

// Lacks returns the error for a use that needs other pixels than were kept.
func Lacks(why string) error {
	return fmt.Errorf("%w, and %s: use frames of full size, which the recipe's keep.pass selects",
		inspection.ErrReduced, why)
}

// Bounds returns those of the frame as it came.
func (f *Frame) Bounds() image.Rectangle { return image.Rect(0, 0, f.Facts.Width, f.Facts.Height) }

// Pose returns the pose by which regions are cut. A shift moves them by whole pixels.
func (f *Frame) Pose() inspection.Pose {
	if f.Facts.Pose != nil {
		return *f.Facts.Pose
	}
	return inspection.Pose{X: math.Round(f.Facts.ShiftX), Y: math.Round(f.Facts.ShiftY)}
}

// WindowOf returns the pixels of the frame that cutting or measuring an area of the template reads.
func (f *Frame) WindowOf(area image.Rectangle) image.Rectangle {
	const reach = 4 // px: of a bicubic kernel, a fraction of a shift, and rounding
	b := f.Pose().BoxToFrame(inspection.BoxOf(area))
	return image.Rect(int(b.X1), int(b.Y1), int(b.X2), int(b.Y2)).Inset(-reach).Intersect(f.Bounds())
}

// Covers reports whether one window has all that the frame shows of a rectangle.
func (f *Frame) Covers(r image.Rectangle) bool {
	r = r.Intersect(f.Bounds())
	return r.Empty() || slices.ContainsFunc(f.Patches, func(p Patch) bool { return p.Input == "" && r.In(p.Area) })
}

// Input returns the patch with this Area and Input. The error wraps inspection.ErrReduced.
func (f *Frame) Input(area image.Rectangle, input string) (Patch, error) {
	for _, p := range f.Patches {
		if p.Area == area && p.Input == input {
			return p, nil
		}
	}
	return Patch{}, Lacks("the model takes another area or input size")
}

// Crop returns the inputs of an area of the template, as if that had been a frame of its own.
func (f *Frame) Crop(area image.Rectangle) *Frame {
	crop := &Frame{Facts: inspection.ImageFacts{Width: area.Dx(), Height: area.Dy()}, Channels: f.Channels}
	for _, p := range f.Patches {
		if p.Input != "" && p.Area == area {
			p.Area = image.Rectangle{}
			crop.Patches = append(crop.Patches, p)
		}
	}
	return crop
}
