package benchmarks

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/jpeg"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/assay-vision/assay/benchmarks/raw"
	"github.com/assay-vision/assay/inspection"
)

// steelModel is the classifier that nodes and peers run, and the recipe that names it.
const steelModel = "steel"

const (
	steelSide    = 640 // px of an image
	steelQuality = 85  // gives about 55 kB
	// minScore is the least score of an image's class, so that no way to decode or resize it makes another class of it.
	minScore = 0.6
)

// steelWorkload is the classifier with grey JPEGs and the class of each.
type steelWorkload struct {
	graph   []byte // the model's fastest here, which a node takes too
	frames  []inspection.Frame
	jpegs   [][]byte
	right   []int // by image, into classes
	classes []string
}

// newSteelWorkload draws images that each graph of the classifier is sure of, decoded in full and smaller.
func newSteelWorkload(ctx context.Context, dir string) (*steelWorkload, error) {
	m, err := raw.Open(dir, steelModel)
	if err != nil {
		return nil, err
	}
	w := &steelWorkload{classes: m.Labels()}
	for seed := uint64(1); len(w.frames) < imageCount; seed++ {
		if seed > 20*imageCount {
			return nil, fmt.Errorf("%s is sure of %d drawn images only: draw others", steelModel, len(w.frames))
		}
		img := drawSteelStrip(seed)
		var b bytes.Buffer
		if err := jpeg.Encode(&b, img, &jpeg.Options{Quality: steelQuality}); err != nil {
			return nil, fmt.Errorf("draw a JPEG: %w", err)
		}
		frame := inspection.Frame{
			View:  "top",
			Image: inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, b.Bytes())},
		}
		var all [][]inspection.Candidate
		for g := range m.Graphs() {
			m.Use(g)
			_, both, err := m.Expected([]inspection.Frame{frame, rawFrame(img.Pix, steelSide, steelSide, 1)}, nil)
			if err != nil {
				return nil, err
			}
			all = append(all, both...)
		}
		if class := w.agreedClass(all); class >= 0 {
			w.frames = append(w.frames, frame)
			w.jpegs = append(w.jpegs, b.Bytes())
			w.right = append(w.right, class)
		}
	}
	alone := workload{model: m, frames: w.frames}
	if _, err := alone.selectFastestGraph(ctx, nil, time.Second/2); err != nil {
		return nil, err
	}
	w.graph = m.Graph()
	return w, nil
}

// agreedClass returns the class that all answers are sure of, or -1.
func (w *steelWorkload) agreedClass(answers [][]inspection.Candidate) int {
	class := ""
	for _, a := range answers {
		if len(a) == 0 || a[0].Score < minScore || class != "" && a[0].Class != class {
			return -1
		}
		class = a[0].Class
	}
	return slices.Index(w.classes, class)
}

// write writes the classifier's graph for the peers, and the recipe for nodes: all images pass, so that none is kept.
func (w *steelWorkload) write(graph, recipes string) error {
	if err := os.WriteFile(graph, w.graph, 0o600); err != nil {
		return err
	}
	if err := os.MkdirAll(recipes, 0o750); err != nil {
		return err
	}
	text := fmt.Sprintf(
		"name: %s\nmodel: %s\nreport_at: %v\nbudget: 60s\nfallback: REVIEW\nkeep: {pass: none}\nclasses:\n"+
			"  \"*\": {ignore: true}\n",
		steelModel,
		steelModel,
		reportAt,
	)
	return os.WriteFile(filepath.Join(recipes, steelModel+".yaml"), []byte(text), 0o600)
}

// drawSteelStrip draws something like rolled steel: grain, blotches of some size, and bands along or across the strip.
func drawSteelStrip(seed uint64) *image.Gray {
	r := rand.New(rand.NewPCG(seed, steelSide))
	img := image.NewGray(image.Rect(0, 0, steelSide, steelSide))
	level := 70 + 100*r.Float64()
	grain := 3 + 2*r.Float64()
	blotches := valueNoise(r, 1<<(2+r.IntN(4)), 1<<(2+r.IntN(4)))
	depth := 10 + 40*r.Float64()
	for y := range steelSide {
		for x := range steelSide {
			v := level + depth*blotches(float64(x)/steelSide, float64(y)/steelSide) + grain*r.NormFloat64()
			img.Pix[y*steelSide+x] = uint8(min(max(v, 0), 255))
		}
	}
	return img
}

// valueNoise returns smooth value noise over the unit square, with so many cells on each axis.
func valueNoise(r *rand.Rand, across, along int) func(x, y float64) float64 {
	values := make([]float64, (across+1)*(along+1))
	for i := range values {
		values[i] = r.NormFloat64()
	}
	ease := func(t float64) float64 { return t * t * (3 - 2*t) }
	return func(x, y float64) float64 {
		i, u := math.Modf(x * float64(across))
		j, v := math.Modf(y * float64(along))
		u, v = ease(u), ease(v)
		at := func(di, dj int) float64 {
			return values[(int(j)+dj)*(across+1)+int(i)+di]
		}
		return (at(0, 0)*(1-u)+at(1, 0)*u)*(1-v) + (at(0, 1)*(1-u)+at(1, 1)*u)*v
	}
}
