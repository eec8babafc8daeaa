package teach_test

import (
	"bytes"
	"image"
	"image/color"
	"image/jpeg"
	"math"
	"math/rand/v2"

	"github.com/assay-vision/assay/inspection"
)

// This file draws the products and the nuisances of TestNoCardPassesANuisance.

const sceneWidth, sceneHeight = 256, 192

type shade [3]float64

var (
	beltShade  = shade{170, 170, 170}
	steelShade = shade{70, 70, 75}
	redShade   = shade{190, 40, 40}
	greenShade = shade{40, 150, 60}
)

// scene returns the colour of each point of an image without noise.
type scene func(x, y float64) shade

func emptyBelt(float64, float64) shade { return beltShade }

// with paints a shape over the scene. The function `depth` says how far a point lies inside the shape, in px.
func (s scene) with(colour shade, depth func(x, y float64) float64) scene {
	return func(x, y float64) shade {
		c := s(x, y)
		share := min(max(depth(x, y)+0.5, 0), 1)
		for i := range c {
			c[i] += share * (colour[i] - c[i])
		}
		return c
	}
}

func (s scene) withDisc(colour shade, centreX, centreY, radius float64) scene {
	return s.with(colour, func(x, y float64) float64 { return radius - math.Hypot(x-centreX, y-centreY) })
}

func (s scene) withBox(colour shade, b inspection.Box) scene {
	return s.with(colour, func(x, y float64) float64 { return min(x-b.X1, b.X2-x, y-b.Y1, b.Y2-y) })
}

// withInk prints an image in the middle of the scene, in which white stands for ink.
func (s scene) withInk(ink *image.Gray) scene {
	left, top := (sceneWidth-ink.Rect.Dx())/2, (sceneHeight-ink.Rect.Dy())/2
	return s.with(shade{30, 30, 30}, func(x, y float64) float64 {
		return float64(ink.GrayAt(int(x)-left, int(y)-top).Y)/255 - 0.5
	})
}

func boxAround(x, y, radius float64) inspection.Box {
	return inspection.Box{X1: x - radius, Y1: y - radius, X2: x + radius, Y2: y + radius}
}

func capScene(colour shade) scene { return scene(emptyBelt).withDisc(colour, 128, 96, 50) }

func washerScene(int) scene { return capScene(steelShade).withDisc(beltShade, 128, 96, 18) }

// looseBoxes returns the boxes of three round parts, whose places depend on the number of the image.
func looseBoxes(number int) (boxes []inspection.Box) {
	for i := range 3 {
		boxes = append(boxes, boxAround(float64(50+75*i+number%7), float64(45+48*((i+number)%3)+number%5), 22))
	}
	return boxes
}

func looseScene(number int) scene {
	s := scene(emptyBelt)
	for _, b := range looseBoxes(number) {
		s = s.withDisc(steelShade, (b.X1+b.X2)/2, (b.Y1+b.Y2)/2, 22)
	}
	return s
}

// otherProduct is a blue bracket with three slots. It lies on the same belt and in the same light as every product.
func otherProduct() scene {
	s := scene(emptyBelt).withBox(shade{70, 110, 190}, inspection.Box{X1: 40, Y1: 55, X2: 216, Y2: 125})
	for _, x := range []float64{65, 120, 175} {
		s = s.withBox(beltShade, inspection.Box{X1: x, Y1: 70, X2: x + 16, Y2: 110})
	}
	return s
}

// varied gives the scene a faint pattern that depends on the number, as good parts differ from each other. A model that
// has learned only identical parts would take the sensor's noise for a defect.
func (s scene) varied(number int) scene {
	n := float64(number)
	return func(x, y float64) shade {
		c := s(x, y)
		stain := 8 * math.Sin(n) * math.Sin(x/(3+n/2)+n) * math.Sin(y/(9-n/3)+2*n)
		return shade{c[0] + stain, c[1] + stain, c[2] + stain}
	}
}

func (s scene) lit(share float64) scene {
	return func(x, y float64) shade {
		c := s(x, y)
		return shade{share * c[0], share * c[1], share * c[2]}
	}
}

// outOfFocus spreads each point over a disc with a radius of 4 px, as a lens does.
func (s scene) outOfFocus() scene {
	const radius = 4
	sharp := make([]shade, sceneWidth*sceneHeight)
	for i := range sharp {
		sharp[i] = s(float64(i%sceneWidth)+0.5, float64(i/sceneWidth)+0.5)
	}
	var spread []image.Point
	for dy := -radius; dy <= radius; dy++ {
		for dx := -radius; dx <= radius; dx++ {
			if dx*dx+dy*dy <= radius*radius {
				spread = append(spread, image.Pt(dx, dy))
			}
		}
	}
	return func(x, y float64) (c shade) {
		for _, d := range spread {
			column, row := min(max(int(x)+d.X, 0), sceneWidth-1), min(max(int(y)+d.Y, 0), sceneHeight-1)
			for i, v := range sharp[row*sceneWidth+column] {
				c[i] += v / float64(len(spread))
			}
		}
		return c
	}
}

// photograph returns the scene as a JPEG file. Each number gives the sensor other noise, which no blur removes.
func (s scene) photograph(number int) []byte {
	const noise = 2
	random := rand.New(rand.NewPCG(uint64(number), 1))
	im := image.NewRGBA(image.Rect(0, 0, sceneWidth, sceneHeight))
	for y := range sceneHeight {
		for x := range sceneWidth {
			c, offset := s(float64(x)+0.5, float64(y)+0.5), noise*random.NormFloat64()
			level := func(i int) uint8 { return uint8(min(max(c[i]+offset, 0), math.MaxUint8)) }
			im.SetRGBA(x, y, color.RGBA{R: level(0), G: level(1), B: level(2), A: math.MaxUint8})
		}
	}
	var file bytes.Buffer
	check(jpeg.Encode(&file, im, &jpeg.Options{Quality: 95}))
	return file.Bytes()
}
