package inspection

import (
	"fmt"
	"math"
	"regexp"
)

// The names of calibrations that have a meaning of their own.
const (
	DefaultCalibration = "default" // the calibration that was saved without a name
	NoCalibration      = "none"    // in a recipe: use the typed scale, even if the camera is calibrated
)

var calibrationName = regexp.MustCompile(`^[\pL\pN._-]{1,40}$`)

// CalibrationNameRule is the remedy for a name that IsCalibrationName refuses.
const CalibrationNameRule = "write up to 40 letters, digits, dots, hyphens and underscores"

// IsCalibrationName reports whether a recipe may call a calibration so.
func IsCalibrationName(name string) bool { return calibrationName.MatchString(name) }

// Optics names what decides the size of things in an image. The zero value stands for a file of unknown origin.
type Optics struct {
	Camera      string // as CameraName.String writes it
	Sensor      string // see Frame.Sensor
	Calibration int    // see Frame.Calibration
}

// Optics returns those with which the frame was taken.
func (f *Frame) Optics() Optics {
	if f.Key.Camera == "" {
		return Optics{}
	}
	return Optics{Camera: f.Key.CameraName().String(), Sensor: f.Sensor, Calibration: f.Calibration}
}

// String writes the optics as the keys of a gauge's master.
func (o Optics) String() string {
	return fmt.Sprintf("camera: %q, sensor: %q, calibration: %d", o.Camera, o.Sensor, o.Calibration)
}

// Calibration removes lens distortion and perspective from points in the plane of a target. It is read-only. See
// ADR 0097.
type Calibration struct {
	Sensor  string  `json:"sensor"` // of the frames for which it holds, as is Size
	Size    Size    `json:"size"`
	PxPerMM float64 `json:"px_per_mm"` // of rectified points
	Dots    Area    `json:"dots"`      // their convex hull, in px of the frame; it holds only there
	// Terms are x and y of the centre of distortion, k1, k2, and by rows the difference of a homography from the
	// identity. Lengths count from the middle of the image, in half its diagonal.
	Terms [12]float64 `json:"terms"`
	// Oblong adapts the distortion to pixels that are not square. Its first term is added to the weight of y² in the
	// squared radius, and its second to the weight of the distortion along y. Both are 0 for square pixels, and -1 for
	// a line-scan camera, whose lens distorts only along x.
	Oblong [2]float64 `json:"oblong,omitzero"`
}

// Rectify maps px of the frame to px of an ideal camera with about the same view.
func (c *Calibration) Rectify(p Point) Point {
	middle := Point{X: float64(c.Size.Width) / 2, Y: float64(c.Size.Height) / 2}
	unit := math.Sqrt(middle.X*middle.X + middle.Y*middle.Y)
	t := &c.Terms
	dx := (p.X-middle.X)/unit - t[0]
	dy := (p.Y-middle.Y)/unit - t[1]
	r2 := dx*dx + dy*dy*(1+c.Oblong[0])
	stretch := 1 + r2*(t[2]+r2*t[3])
	x := t[0] + dx*stretch
	y := t[1] + dy*(stretch+(stretch-1)*c.Oblong[1])
	scale := unit / (1 + t[10]*x + t[11]*y)
	return Point{
		X: middle.X + scale*(x+t[4]*x+t[5]*y+t[6]),
		Y: middle.Y + scale*(y+t[7]*x+t[8]*y+t[9]),
	}
}
