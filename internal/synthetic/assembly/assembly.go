// Package assembly renders sample images of pump housings, which lie at any angle on a belt under a monochrome camera.
// A housing has four screws, a seal, a machined face and a Data Matrix code with its serial. Screw slots, grain,
// lighting and sensor noise vary from part to part.
//
// The package only draws images, and must not depend on models or on the server.
package assembly

import (
	"bytes"
	"fmt"
	"image"
	"image/jpeg"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// Side is the width and height of an unscaled image, in pixels.
const Side = 960

// maxShift is the furthest that New moves a part from the centre, in pixels along each axis. It is small enough that
// the part fits in the image at any angle.
const maxShift = 60

// SerialPattern is the regular expression that the code of a good part matches.
const SerialPattern = "^PC[0-9]{8}$"

// Fault is what is wrong with a part.
type Fault string

// These are the faults that can be drawn. Good means no fault.
const (
	Good         Fault = ""
	MissingScrew Fault = "missing screw"
	MissingSeal  Fault = "missing seal"
	Scratch      Fault = "scratch"
	// WrongCode draws another product's label, whose code does not match SerialPattern.
	WrongCode      Fault = "wrong code"
	UnreadableCode Fault = "unreadable code"
	Absent         Fault = "empty belt" // Absent draws no part at all. The list returned by Faults omits it.

	// WideBore and OldLot are visible only after Part.WithBoreAndLot.
	WideBore Fault = "wide bore"
	OldLot   Fault = "last week's lot"
)

// The nominal values that Part.WithBoreAndLot uses for a good part.
const (
	BoreMM  = 5.6
	PxPerMM = 10 // PxPerMM is the resolution of an unscaled image.
	Lot     = "26W52"
)

// WithBoreAndLot returns a copy of the part with a bore and a printed lot number.
func (p Part) WithBoreAndLot() Part {
	p.BoreMM = BoreMM + 0.01*math.Sin(float64(p.Seed*p.Seed))
	p.Lot = Lot
	if p.Fault == WideBore {
		p.BoreMM += 0.08
	}
	if p.Fault == OldLot {
		p.Lot = "26W51"
	}
	return p
}

// BoreAndLot returns the image regions that contain the bore and the printed lot number.
func BoreAndLot() []Region {
	line := lot.square(lotHalfHeight)
	line.X1 -= lotHalfWidth - lotHalfHeight
	line.X2 += lotHalfWidth - lotHalfHeight
	return []Region{{"bore", "bore", bore.square(40)}, {"lot", "lot", line}}
}

// Faults lists what can be wrong with any part.
func Faults() []Fault {
	return []Fault{MissingScrew, MissingSeal, Scratch, WrongCode, UnreadableCode}
}

// Region is a place on the part that one tool checks.
type Region struct {
	Name string
	Tool string
	Box  inspection.Box // Box is the region's position, in pixels of the unscaled template image.
}

// Regions returns the part's regions: the four screws, the seal, the machined face and the code.
func Regions() []Region {
	var regions []Region
	for i, at := range screws {
		regions = append(regions, Region{fmt.Sprintf("screw-%d", i+1), "screws", at.square(40)})
	}
	return append(regions,
		Region{"seal", "seal", port.square(88)},
		Region{"face", "surface", face.square(faceHalf - 6)},
		Region{"mark", "serial", label.square(labelHalf + 6)},
	)
}

// Part describes one image. The same Part gives the same image.
type Part struct {
	Seed uint64 // Seed is the random seed for the screw slots, surface texture, lighting, noise and scratch.
	// Angle rotates the part clockwise around the image's centre, in degrees. ShiftX and ShiftY then move the part, in
	// pixels of the unscaled image.
	Angle, ShiftX, ShiftY float64
	Code                  string // the text of the Data Matrix
	Fault                 Fault
	Screw                 int     // Screw says which screw, from 0 to 3, is left out if Fault is MissingScrew.
	Scale                 float64 // magnification of the image; 0 means 1
	BoreMM                float64 // diameter of the bore, or 0 for no bore
	Lot                   string  // the printed lot number, or "" for none
}

// New returns a part with a random position and angle, using `number` as the seed. Its code is "PC" followed by the
// number's last eight digits.
func New(number uint64, fault Fault) Part {
	r := rand.New(rand.NewPCG(number, 0x706f7365)) //nolint:gosec // a drawing, no secret
	p := Part{
		Seed:   number,
		Angle:  360*r.Float64() - 180,
		ShiftX: maxShift * (2*r.Float64() - 1),
		ShiftY: maxShift * (2*r.Float64() - 1),
		Code:   fmt.Sprintf("PC%08d", number%1e8),
		Fault:  fault,
		Screw:  r.IntN(len(screws)),
	}
	if fault == WrongCode {
		p.Code = "VL" + p.Code[2:]
	}
	return p
}

// Template returns a good part that is upright and centred. Region coordinates refer to this part's image.
func Template() Part { return Part{Code: "PC00000000"} }

// FaultyRegion returns the name of the region that contains the fault, or "".
func (p Part) FaultyRegion() string {
	switch p.Fault {
	case MissingScrew:
		return fmt.Sprintf("screw-%d", p.Screw+1)
	case MissingSeal:
		return "seal"
	case Scratch:
		return "face"
	case WrongCode, UnreadableCode:
		return "mark"
	case WideBore:
		return "bore"
	case OldLot:
		return "lot"
	default:
		return ""
	}
}

// Annotations returns a COCO file with a box around the faulty region of each part. The parts' faults must lie in one
// of Regions, and their images must be named CODE.jpg.
func Annotations(parts []Part) []byte {
	var images, boxes []string
	for i, p := range parts {
		regions := Regions()
		b := regions[slices.IndexFunc(regions, func(g Region) bool { return g.Name == p.FaultyRegion() })].Box
		centre := p.ToImage(inspection.Point{X: (b.X1 + b.X2) / 2, Y: (b.Y1 + b.Y2) / 2})
		side := b.W() * p.scale()
		images = append(images, fmt.Sprintf(`{"id": %d, "file_name": "%s.jpg"}`, i, p.Code))
		boxes = append(boxes, fmt.Sprintf(`{"image_id": %d, "category_id": 1, "bbox": [%g, %g, %g, %[4]g]}`,
			i, centre.X-side/2, centre.Y-side/2, side))
	}
	return fmt.Appendf(nil, `{"categories": [{"id": 1, "name": "defect"}], "images": [%s], "annotations": [%s]}`,
		strings.Join(images, ", "), strings.Join(boxes, ", "))
}

// ToImage converts a point in the unscaled template image to the matching point in this part's image. The origin is the
// upper left corner of the first pixel.
func (p Part) ToImage(at inspection.Point) inspection.Point {
	sin, cos := math.Sincos(p.Angle * math.Pi / 180)
	x := at.X - Side/2
	y := at.Y - Side/2
	return inspection.Point{
		X: (Side/2 + p.ShiftX + x*cos - y*sin) * p.scale(),
		Y: (Side/2 + p.ShiftY + x*sin + y*cos) * p.scale(),
	}
}

func (p Part) scale() float64 {
	if p.Scale == 0 {
		return 1
	}
	return p.Scale
}

// Draw renders the part. It fails if p.Code does not fit in a Data Matrix.
func (p Part) Draw() (*image.Gray, error) {
	r := rand.New(rand.NewPCG(p.Seed, 0x6c6f6f6b)) //nolint:gosec // a drawing, no secret
	h, err := newHousing(p, r)
	if err != nil {
		return nil, err
	}
	scale := p.scale()
	side := int(math.Round(Side * scale))
	sin, cos := math.Sincos(p.Angle * math.Pi / 180)
	// Pick a random brightness and lighting gradient. The gradient does not rotate with the part, because the lamp is
	// fixed.
	gain := 0.95 + 0.1*r.Float64()
	gradient := (0.02 + 0.03*r.Float64()) / Side
	travel := Side * r.Float64()
	out := image.NewGray(image.Rect(0, 0, side, side))
	for row := range side {
		y := (float64(row)+0.5)/scale - Side/2
		belt := beltAt(y + travel)
		for column := range side {
			x := (float64(column)+0.5)/scale - Side/2
			v := belt
			if p.Fault != Absent {
				dx := x - p.ShiftX
				dy := y - p.ShiftY
				v = h.greyAt(vec{dx*cos + dy*sin, dy*cos - dx*sin}, belt)
			}
			bits := r.Uint64()
			// The sum of two random bytes gives triangular noise with a standard deviation of 2.
			noise := float64(bits&0xff+bits>>8&0xff)/51 - 5
			out.Pix[row*side+column] = uint8(min(max(v*(gain+gradient*x)+noise, 0), 255))
		}
	}
	return out, nil
}

// beltAt returns the grey level of the ribbed conveyor belt at the given distance along the belt.
func beltAt(distance float64) float64 { return 48 + 5*math.Sin(distance/5) }

// JPEG renders the part and encodes the image as a JPEG.
func (p Part) JPEG() ([]byte, error) {
	im, err := p.Draw()
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err = jpeg.Encode(&b, im, &jpeg.Options{Quality: 90})
	return b.Bytes(), err
}
