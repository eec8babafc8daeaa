package golden

import (
	"bytes"
	"image"
	"image/png"
	"math"
	"path"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Record is a model's output for one test image, ready to be saved in the manifest as the expected output. The
// caller chooses the file names.
type Record struct {
	Expect    []models.GoldenCandidate
	Heatmap   []byte // an 8-bit grey PNG, or nil if the model outputs no heatmap
	Low, High float64
}

// RecordOf is like NewRecord for the raw outputs of a model. They must belong to one image that has
// the size of the model's input.
func RecordOf(m models.Manifest, outputs []decode.Output, reportAt float64) (Record, error) {
	decoder, err := decode.New(m)
	if err != nil {
		return Record{}, err
	}
	unscaled := inspection.Placement{ScaleX: 1, ScaleY: 1, Width: m.Inputs[0].Width, Height: m.Inputs[0].Height}
	a, err := decoder.Decode(outputs, 0, unscaled)
	if err != nil {
		return Record{}, err
	}
	return NewRecord(a, reportAt), nil
}

// NewRecord converts a model's output to the form stored in a manifest. It rounds scores to 0.0001 and boxes to
// 0.01 px.
func NewRecord(a decode.Answer, reportAt float64) Record {
	out := Record{Expect: []models.GoldenCandidate{}}
	for _, c := range a.Best() {
		if c.Score < reportAt {
			continue
		}
		x := models.GoldenCandidate{Class: c.Class, Score: math.Max(math.Round(c.Score*1e4)/1e4, reportAt)}
		for _, v := range boxCoordinates(c.Box) {
			x.Box = append(x.Box, math.Round(v*100)/100)
		}
		if c.Mask != nil {
			x.Mask = c.Mask.Counts
		}
		out.Expect = append(out.Expect, x)
	}
	if h := a.Heatmap; h != nil {
		out.Heatmap, out.Low, out.High = quantizeHeatmap(h)
	}
	return out
}

func quantizeHeatmap(h *decode.Map) (data []byte, low, high float64) {
	low = math.Inf(1)
	high = math.Inf(-1)
	for _, v := range h.Values {
		low = min(low, float64(v))
		high = max(high, float64(v))
	}
	if !(high > low) {
		high = low + 1
	}
	gray := image.NewGray(image.Rect(0, 0, h.Width, h.Height))
	for i, v := range h.Values {
		gray.Pix[i] = byte(math.Round((float64(v) - low) / (high - low) * 255))
	}
	var b bytes.Buffer
	_ = png.Encode(&b, gray) // writing to memory cannot fail
	return b.Bytes(), low, high
}

// File returns the path at which a model's test image is stored, relative to the folder of the model version.
func File(name string, data []byte) string {
	ext := ".jpg"
	if formatOf(data) == inspection.FormatPNG {
		ext = ".png"
	}
	return path.Join("golden", name+ext)
}

// Image returns the entry of a golden set for the image that r was recorded on, and adds that entry's files to `files`.
// They are named after in.Name.
func (r Record) Image(in Input, files map[string][]byte) models.GoldenImage {
	add := func(suffix string, data []byte) string {
		name := File(in.Name+suffix, data)
		files[name] = data
		return name
	}
	p := models.GoldenImage{Image: add("", in.Image), Expect: r.Expect}
	if in.Reference != nil {
		p.Reference = add("-reference", in.Reference)
	}
	if r.Heatmap != nil {
		p.Heatmap = models.GoldenHeatmap{File: add("-heatmap", r.Heatmap), Low: r.Low, High: r.High}
	}
	return p
}
