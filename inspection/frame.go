package inspection

import (
	"bytes"
	"fmt"
	"time"
)

// ImageFormat says how an image's bytes are encoded.
type ImageFormat uint8

// The formats that a node accepts. FormatUnknown is refused.
const (
	FormatUnknown ImageFormat = iota
	FormatJPEG
	FormatPNG
	FormatRaw
	// FormatReduced is a compact form in which a node stores passed frames; see package reduced. Clients cannot send
	// it.
	FormatReduced
)

var formatNames = [...]string{
	FormatUnknown: "unknown",
	FormatJPEG:    "jpeg",
	FormatPNG:     "png",
	FormatRaw:     "raw",
	FormatReduced: "reduced",
}

// String returns the format's name in lower case.
func (f ImageFormat) String() string {
	return enumName(formatNames[:], uint8(f), "ImageFormat")
}

// ParseImageFormat is the inverse of ImageFormat.String.
func ParseImageFormat(s string) (ImageFormat, error) {
	i, err := parseEnum(formatNames[:], s, "image format")
	return ImageFormat(i), err
}

// SniffFormat recognises a JPEG or PNG file by its signature. It returns FormatUnknown for any other data.
func SniffFormat(data []byte) ImageFormat {
	switch {
	case bytes.HasPrefix(data, []byte("\x89PNG\r\n\x1a\n")):
		return FormatPNG
	case bytes.HasPrefix(data, []byte("\xff\xd8\xff")):
		return FormatJPEG
	}
	return FormatUnknown
}

// MarshalText implements encoding.TextMarshaler.
func (f ImageFormat) MarshalText() ([]byte, error) { return []byte(f.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (f *ImageFormat) UnmarshalText(b []byte) (err error) {
	*f, err = ParseImageFormat(string(b))
	return err
}

// PixelFormat is a GenICam PFNC pixel format code, for raw images.
type PixelFormat uint32

// The supported raw pixel formats, with their PFNC codes.
const (
	Mono8    PixelFormat = 0x01080001
	RGB8     PixelFormat = 0x02180014
	BGR8     PixelFormat = 0x02180015
	BayerRG8 PixelFormat = 0x01080009
	BayerGR8 PixelFormat = 0x01080008
	BayerGB8 PixelFormat = 0x0108000A
	BayerBG8 PixelFormat = 0x0108000B
)

// PixelFormatsByName returns the supported formats by their PFNC names and their older GigE Vision 1 names. A test
// checks that the Python client has the same list.
func PixelFormatsByName() map[string]PixelFormat {
	return map[string]PixelFormat{
		"Mono8":      Mono8,
		"RGB8":       RGB8,
		"RGB8Packed": RGB8,
		"BGR8":       BGR8,
		"BGR8Packed": BGR8,
		"BayerRG8":   BayerRG8,
		"BayerGR8":   BayerGR8,
		"BayerGB8":   BayerGB8,
		"BayerBG8":   BayerBG8,
	}
}

// BytesPerPixel returns the size of one raw pixel, or 0 for an unsupported format.
func (p PixelFormat) BytesPerPixel() int {
	switch p {
	case Mono8, BayerRG8, BayerGR8, BayerGB8, BayerBG8:
		return 1
	case RGB8, BGR8:
		return 3
	}
	return 0
}

// Image is an image as the camera sent it. FormatRaw requires Width, Height, Stride (bytes per row) and PixelFormat.
// For other formats the file header is authoritative, and Width and Height must match it if set.
type Image struct {
	Format      ImageFormat `json:"Format"`
	PixelFormat PixelFormat `json:"PixelFormat"`
	Width       int         `json:"Width"`
	Height      int         `json:"Height"`
	Stride      int         `json:"Stride"`
	Data        *Buffer     `json:"Data"`
}

// Validate checks the image without decoding it.
func (im Image) Validate() error {
	if im.Data.Len() == 0 {
		return fmt.Errorf("%w: image data is empty", ErrImage)
	}
	if im.Width < 0 || im.Height < 0 || im.Stride < 0 {
		return fmt.Errorf("%w: image width %d, height %d, stride %d: none may be negative",
			ErrImage, im.Width, im.Height, im.Stride)
	}
	switch im.Format {
	case FormatJPEG, FormatPNG, FormatReduced:
		return nil
	case FormatRaw:
		return im.validateRaw()
	default:
		return fmt.Errorf("%w: image format %s: send jpeg, png or raw", ErrImage, im.Format)
	}
}

func (im Image) validateRaw() error {
	bpp := im.PixelFormat.BytesPerPixel()
	switch {
	case bpp == 0:
		return fmt.Errorf(
			"%w: pixel format %#08x is not supported: send Mono8, RGB8, BGR8 or an 8-bit Bayer pattern (PFNC codes)",
			ErrImage, uint32(im.PixelFormat),
		)
	case im.Width == 0 || im.Height == 0:
		return fmt.Errorf("%w: a raw image needs width and height", ErrImage)
	case im.Stride < im.Width*bpp:
		return fmt.Errorf("%w: stride %d is less than a row of %d pixels of %d bytes",
			ErrImage, im.Stride, im.Width, bpp)
	}
	if want := im.Stride*(im.Height-1) + im.Width*bpp; im.Data.Len() < want || im.Data.Len() > im.Stride*im.Height {
		return fmt.Errorf("%w: raw image has %d bytes: %d x %d at stride %d needs %d to %d",
			ErrImage, im.Data.Len(), im.Width, im.Height, im.Stride, want, im.Stride*im.Height)
	}
	return nil
}

// Frame is one image of one part from one camera, with its production metadata.
type Frame struct {
	Key FrameKey `json:"Key"`
	// Attempt is 1 for the first delivery, and increases each time the frame is resent for lack of an answer.
	Attempt int `json:"Attempt"`
	// View names the side of the part that the frame shows, or the lighting that was used.
	View string `json:"View"`
	// Reference selects the template to compare with. If it is empty, View is used.
	Reference string `json:"Reference"`
	// Serial is the part's serial number. It may be empty and be assigned later.
	Serial string `json:"Serial"`
	// RunID groups the frames of one run of a part. Inspecting the part again uses a new ID.
	RunID     string `json:"RunID"`
	Lot       string `json:"Lot"` // production batch
	WorkOrder string `json:"WorkOrder"`
	Product   string `json:"Product"`
	Recipe    string `json:"Recipe"` // the recipe's name
	// CapturedAt is when the image was taken, by the camera's wall clock. It is used to check that the Age field is
	// plausible.
	CapturedAt time.Time `json:"CapturedAt"`
	// Age is how old the image was when it was sent, by the sender's monotonic clock. It is 0 if unknown.
	Age time.Duration `json:"Age"`
	// Capture contains timing and sender details. The node that receives the frame fills it in.
	Capture Capture `json:"Capture"`
	Encoder *int64  `json:"Encoder"` // encoder position at capture, if the line has one
	// Budget is the time allowed from receiving the frame to sending the verdict. If it is 0, the recipe's budget
	// applies.
	Budget time.Duration `json:"Budget"`
	// Simulated is true for frames from an evaluation, a benchmark or setup mode. They are recorded separately from
	// production.
	Simulated bool  `json:"Simulated"`
	Image     Image `json:"Image"`

	// Sensor describes the camera's sensor region and binning, such as 1280x960+320+0. It is empty if the camera does
	// not report them.
	Sensor string `json:"Sensor,omitzero"`
	// CameraSerial is the serial number of the camera that took the image. It is empty if the camera reports none.
	CameraSerial string `json:"CameraSerial,omitzero"`
	// CameraSettings lists the recipe's camera settings, such as exposure, that were in effect when the image was
	// taken. It is empty if the camera used its own settings.
	CameraSettings CameraSettings `json:"CameraSettings,omitzero"`
	// Calibration is the revision number of the camera calibration to use, or 0 for none. The receiving node sets it,
	// based on the frame's recipe and capture time.
	Calibration int `json:"Calibration,omitzero"`
	// LocalTime is the plant's local time of capture, to the second, stored as if it were UTC. It is set by the
	// receiving node, which leaves it zero if the date is uncertain.
	LocalTime time.Time `json:"LocalTime,omitzero"`
	// Expiry is the expiry date of the frame's lot, such as 2029-01-31, or empty. The receiving node takes the date
	// from the station's job order.
	Expiry string `json:"Expiry,omitzero"`
	// Fields are the frame's own fields. The receiving node adds those of the station's job order.
	Fields Fields `json:"Fields,omitzero"`
	// Window says where a belt's part lay, and is nil for any other frame. The receiving node copies it from the image's
	// file, so that the result has it even if the image is not kept.
	Window *BeltWindow `json:"Window,omitzero"`

	// Segments is the number of frames into which the camera split one long image, or 0 if the image was not split. The
	// frames have the views NAME-1, NAME-2 and so on. The node checks the number against the recipe, but does not store
	// it.
	Segments uint32 `json:"-"`
	// Exposure is the camera's exposure time. It is 0 unless Age counts from the end of the exposure rather than from,
	// say, the arrival of a file. Exposure is not stored.
	Exposure time.Duration `json:"-"`
	// DeliberateRepeat is true if the sender knows that it has sent the image before, as in a loop over files. The node
	// then does not take the camera for frozen, unless the recipe states refuse_repeated: true. It is not stored.
	DeliberateRepeat bool `json:"-"`
	// Sample is true for a file from a folder of samples. The node copies it to Capture.Sample.
	Sample bool `json:"-"`
	// Backdated is true for a file that is dated earlier than its sender last saw the folder without it. Either the file
	// was moved there, or the camera's clock is behind. It is not stored.
	Backdated bool `json:"-"`
	// SeenArriving is true for a file that appeared between two close looks of its sender into the folder, so it cannot
	// have waited there.
	SeenArriving bool `json:"-"`
	// Watched is true for a file from a watched folder, and DateConfirmed is true if the file system shows that the file
	// came into that folder at CapturedAt.
	Watched       bool `json:"-"`
	DateConfirmed bool `json:"-"`
	// InView is how long the part had been in view when the image was taken. It keeps the job order of that moment.
	InView time.Duration `json:"-"`
}

// ReferenceKey returns the key of the template to compare with.
func (f Frame) ReferenceKey() string {
	if f.Reference != "" {
		return f.Reference
	}
	return f.View
}

// Validate reports the first invalid field. Image problems wrap ErrImage, all others ErrInvalid. The difference
// matters: a frame with a bad image gets a recorded result, but one with invalid identifiers cannot be recorded.
func (f Frame) Validate() error {
	if err := f.Key.Validate(); err != nil {
		return err
	}
	for _, n := range [...]struct{ name, value string }{
		{"view", f.View},
		{"reference", f.Reference},
		{"serial", f.Serial},
		{"run_id", f.RunID},
		{"lot", f.Lot},
		{"work_order", f.WorkOrder},
		{"product", f.Product},
		{"recipe", f.Recipe},
		{"sensor", f.Sensor},
		{"camera_serial", f.CameraSerial},
		{"camera_settings", string(f.CameraSettings)},
	} {
		if err := ValidName(n.name, n.value); err != nil {
			return err
		}
	}
	if f.Recipe == "" {
		return fmt.Errorf(
			"%w: recipe is empty: name the recipe in the frame, in the stream's Hello or in the job order of the station",
			ErrInvalid,
		)
	}
	if f.Budget < 0 {
		return fmt.Errorf("%w: budget %v is negative", ErrInvalid, f.Budget)
	}
	if f.Attempt < 1 {
		return fmt.Errorf("%w: attempt %d: count deliveries from 1", ErrInvalid, f.Attempt)
	}
	return f.Image.Validate()
}
