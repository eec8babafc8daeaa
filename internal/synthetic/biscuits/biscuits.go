// Package biscuits renders videos of biscuits on a belt that runs to the right, for the demo and the tests of belts.
package biscuits

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// The files that Write makes. The videos are MJPEG streams, which a decoder plays at 25 frames a second.
const (
	GoodVideo  = "good.mjpeg"
	Labels     = "labels.json"
	MixedVideo = "mixed.mjpeg"
)

// These are the size of a frame and the radius of a usual biscuit, in px.
const (
	Width  = 480
	Height = 270
	Radius = 32
)

const (
	frameTime  = 40 * time.Millisecond
	pxPerFrame = 7
	pitch      = 150 // px between two biscuits of one lane
	lanes      = 2
)

// Biscuit is one part on the belt.
type Biscuit struct {
	Burnt  bool // Burnt is true if the biscuit has a dark spot.
	x, y   float64
	radius float64
	angle  float64
}

// Belt is a belt with biscuits, all of which start left of the image and pass through it.
type Belt struct {
	Biscuits []Biscuit
	seed     uint64
}

// New returns a belt with the given number of biscuits in two lanes. Every burntEvery-th is burnt, or none for 0.
func New(seed uint64, count, burntEvery int) *Belt {
	random := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // The same seed must give the same video.
	b := &Belt{seed: seed}
	for i := range count {
		b.Biscuits = append(b.Biscuits, Biscuit{
			Burnt:  burntEvery > 0 && i%burntEvery == burntEvery-1,
			x:      -2*Radius - float64(i)*pitch/lanes - 60*random.Float64(),
			y:      Height*(0.3+0.4*float64(i%lanes)) + 16*(random.Float64()-0.5),
			radius: Radius * (0.97 + 0.06*random.Float64()),
			angle:  2 * math.Pi * random.Float64(),
		})
	}
	return b
}

// Frames returns the number of frames after which the last biscuit has left the image.
func (b *Belt) Frames() int { return (Width + 6*Radius + len(b.Biscuits)*pitch/lanes) / pxPerFrame }

// Box returns where a biscuit is in a frame, even if that is outside the image.
func (c Biscuit) Box(frame int) inspection.Box {
	x := c.x + float64(frame*pxPerFrame)
	return inspection.Box{X1: x - c.radius, Y1: c.y - c.radius, X2: x + c.radius, Y2: c.y + c.radius}
}

// Shown returns the index of the biscuit that a window of the belt's video is about, or -1 if there is none.
func (b *Belt) Shown(w inspection.BeltWindow) int {
	place, frame := w.Place(), int(w.VideoTime.Round(frameTime)/frameTime)
	return slices.IndexFunc(b.Biscuits, func(c Biscuit) bool {
		box := c.Box(frame)
		return math.Hypot(box.X1+box.X2-place.X1-place.X2, box.Y1+box.Y2-place.Y1-place.Y2)/2 < c.radius
	})
}

// Draw renders one frame.
func (b *Belt) Draw(frame int) *image.RGBA {
	noise := rand.New(rand.NewPCG(b.seed, uint64(frame))) //nolint:gosec // as in New
	im := image.NewRGBA(image.Rect(0, 0, Width, Height))
	for x := range Width {
		rib := 5 * math.Sin(float64(x-frame*pxPerFrame)/6)
		for y := range Height {
			im.SetRGBA(x, y, shade(50, 84, 110, 1+(rib+3*noise.Float64())/84))
		}
	}
	for _, c := range b.Biscuits {
		box := c.Box(frame)
		area := inspection.Region{Polygon: box.Polygon()}.Rect().Intersect(im.Rect)
		for y := area.Min.Y; y < area.Max.Y; y++ {
			for x := area.Min.X; x < area.Max.X; x++ {
				if light := c.light(float64(x)-box.X1-c.radius, float64(y)-c.y); light > 0 {
					im.SetRGBA(x, y, shade(222, 176, 108, light+0.02*noise.Float64()))
				}
			}
		}
	}
	return im
}

// light returns how bright the biscuit is at a place relative to its centre, or 0 outside it.
func (c Biscuit) light(x, y float64) float64 {
	const holes = 6
	from := func(angle, share float64) float64 {
		return math.Hypot(x-share*c.radius*math.Cos(angle), y-share*c.radius*math.Sin(angle))
	}
	share := math.Hypot(x, y) / c.radius
	switch {
	case share > 1:
		return 0
	case c.Burnt && from(c.angle+0.5, 0.4) < 0.3*c.radius:
		return 0.2
	}
	for hole := range holes {
		if from(c.angle+2*math.Pi*float64(hole)/holes, 0.55) < 2.5 {
			return 0.7
		}
	}
	return 1 - 0.2*math.Pow(share, 6)
}

func shade(r, g, b, light float64) color.RGBA {
	return color.RGBA{R: uint8(r * light), G: uint8(g * light), B: uint8(b * light), A: math.MaxUint8}
}

// Video returns all frames as an MJPEG stream.
func (b *Belt) Video() ([]byte, error) {
	var video bytes.Buffer
	for frame := range b.Frames() {
		if err := jpeg.Encode(&video, b.Draw(frame), &jpeg.Options{Quality: 90}); err != nil {
			return nil, err
		}
	}
	return video.Bytes(), nil
}

// COCO returns a label file with the boxes of all biscuits in the given frames.
func (b *Belt) COCO(frames ...int) ([]byte, error) {
	type object = map[string]any
	var images, boxes []object
	for _, frame := range frames {
		name := fmt.Sprintf("frame_%06d.jpg", frame)
		images = append(images, object{"id": frame, "file_name": name, "width": Width, "height": Height})
		for _, c := range b.Biscuits {
			box := c.Box(frame)
			r := inspection.Region{Polygon: box.Polygon()}.Rect().Intersect(image.Rect(0, 0, Width, Height))
			if r.Dx() > Radius/4 {
				boxes = append(boxes,
					object{"image_id": frame, "category_id": 1, "bbox": []int{r.Min.X, r.Min.Y, r.Dx(), r.Dy()}})
			}
		}
	}
	categories := []object{{"id": 1, "name": "biscuit"}}
	return json.MarshalIndent(object{"images": images, "categories": categories, "annotations": boxes}, "", " ")
}

// Write renders a video of good biscuits with the labels of two of its frames, and a video in which some biscuits are
// burnt. It returns the belt of the second video.
func Write(dir string) (*Belt, error) {
	good, mixed := New(1, 24, 0), New(2, 20, 5)
	err := os.MkdirAll(dir, 0o750)
	write := func(name string, data []byte, failure error) {
		if err = cmp.Or(err, failure); err == nil {
			err = os.WriteFile(filepath.Join(dir, name), data, 0o600)
		}
	}
	for name, b := range map[string]*Belt{GoodVideo: good, MixedVideo: mixed} {
		video, failure := b.Video()
		write(name, video, failure)
	}
	labels, failure := good.COCO(good.Frames()/3, 2*good.Frames()/3)
	write(Labels, labels, failure)
	return mixed, err
}
