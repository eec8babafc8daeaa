package inspection

import (
	"fmt"
	"math"
	"regexp"
)

// Reserved calibration names.
const (
	DefaultCalibration = "default" // the calibration that was saved without a name
	// NoCalibration makes a recipe use its own px_per_mm scale, even if the camera is calibrated.
	NoCalibration = "none"
)

var calibrationName = regexp.MustCompile(`^[\pL\pN._-]{1,40}$`)

// CalibrationNameRule tells the user how to correct a name that fails IsCalibrationName.
const CalibrationNameRule = "write up to 40 letters, digits, dots, hyphens and underscores"

// IsCalibrationName reports whether name is a valid name for a calibration.
func IsCalibrationName(name string) bool { return calibrationName.MatchString(name) }

// Optics identifies the camera, sensor region and calibration that together determine an image's scale. The zero value
// is used for a file of unknown origin.
type Optics struct {
	Camera      string // Camera is the camera's full name, as formatted by CameraName.String.
	Sensor      string // Sensor describes the camera's crop and binning, as in Frame.Sensor.
	Calibration int    // Calibration is the revision number of the camera's calibration, or 0 if there is none.
}

// Optics returns the camera, sensor region and calibration with which the frame was taken.
func (f *Frame) Optics() Optics {
	if f.Key.Camera == "" {
		return Optics{}
	}
	return Optics{Camera: f.Key.CameraName().String(), Sensor: f.Sensor, Calibration: f.Calibration}
}

// String formats the optics as YAML keys, ready to paste into an entry of a recipe's `masters` list.
func (o Optics) String() string {
	return fmt.Sprintf("camera: %q, sensor: %q, calibration: %d", o.Camera, o.Sensor, o.Calibration)
}

// Calibration corrects image points for lens distortion and perspective. It is valid for the plane in which the
// calibration target (a dot grid) lay. A Calibration is never modified. See ADR 0140.
type Calibration struct {
	Sensor  string  `json:"sensor"` // The calibration applies only to frames with this Sensor and Size.
	Size    Size    `json:"size"`
	PxPerMM float64 `json:"px_per_mm"` // PxPerMM is the scale of the corrected coordinates that Rectify returns.
	// Dots is the area of the frame that the calibration's dot grid covered, in pixels. The calibration is valid only
	// inside this area.
	Dots Area `json:"dots"`
	// Terms contains, in order: x and y of the centre of distortion, the radial coefficients k1 and k2, and the
	// homography minus the identity matrix, row by row. Coordinates are relative to the image centre, in units of half
	// the image diagonal.
	Terms [12]float64 `json:"terms"`
	// Oblong adapts the distortion model to pixels that are not square. In the squared radius, y² is multiplied by 1 +
	// Oblong[0]. The distortion along y is multiplied by 1 + Oblong[1]. Both values are 0 for square pixels. Both are
	// -1 for a line-scan camera, whose lens distorts only along x.
	Oblong [2]float64 `json:"oblong,omitzero"`
}

// Rectify returns where the frame's point p would appear without lens distortion and perspective. The result is in
// pixels, at about the same scale as the frame.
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
