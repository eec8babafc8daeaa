package benchmarks

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/jpeg"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/loadgen"
)

// The light images of P10d: grey JPEGs of about 57 kB.
const (
	lightSide    = 640 // px
	lightQuality = 50
	lightWindow  = 16 // frames in flight that find the capacity
)

// lightFrames are grey JPEGs as a small camera sends them.
func lightFrames() ([]inspection.Frame, error) {
	frames := make([]inspection.Frame, picturesOfEach)
	for i := range frames {
		picture := &image.Gray{
			Pix:    paint(lightSide, 1, i).pix,
			Stride: lightSide,
			Rect:   image.Rect(0, 0, lightSide, lightSide),
		}
		var b bytes.Buffer
		if err := jpeg.Encode(&b, picture, &jpeg.Options{Quality: lightQuality}); err != nil {
			return nil, fmt.Errorf("draw a JPEG: %w", err)
		}
		frames[i] = inspection.Frame{
			View:  "top",
			Image: inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, b.Bytes())},
		}
	}
	return frames, nil
}

// recordingInTime is P10d: the share of light images that are judged right within 50 ms at 0.9 of the capacity, over
// that of the node that forgets, on the same timetable.
func recordingInTime(ctx context.Context, s *suite) error {
	w, err := s.load(ctx, "steel")
	if err != nil {
		return err
	}
	nodes := map[bool]*child{}
	cameras := map[bool]*loadgen.Client{}
	defer func() { closeClients([]*loadgen.Client{cameras[true], cameras[false]}) }()
	for _, recorded := range []bool{true, false} {
		n, err := s.node(ctx, recorded)
		if err != nil {
			return err
		}
		c, err := n.dial(ctx, w.network, camerasAtOnce)
		if err != nil {
			return err
		}
		cameras[recorded] = c
		if _, err := w.saturate(ctx, n, c, s.Unit/2, lightWindow); err != nil { // warm
			return err
		}
		nodes[recorded] = n
	}
	var pairs []pair
	var last served
	frames := 0
	for i := range s.Pairs {
		full, err := w.saturate(ctx, nodes[true], cameras[true], s.Unit/4, lightWindow)
		if err != nil {
			return err
		}
		table, err := loadgen.Poisson(0.9*full.rate, s.Unit, uint64(1000+i))
		if err != nil {
			return err
		}
		both := map[bool]served{}
		for _, recorded := range []bool{i%2 == 0, i%2 != 0} { // who comes first changes from pair to pair
			if both[recorded], err = w.follow(ctx, nodes[recorded], cameras[recorded], table, deadline); err != nil {
				return err
			}
		}
		last = both[true]
		frames += last.report.Frames
		pairs = append(
			pairs,
			last.against(both[false], both[false], func(r served) float64 {
				return r.report.Goodput()
			}),
		)
	}
	j := judge(pairs, ratio)
	row := newRow("P10d", "steel", Bar{Limit: 0.95}, "", j)
	row.Raw = fmt.Sprintf("unrecorded %.3f in time", j.raw.Median)
	row.Frames = frames
	row.note("JPEGs of %d kB; last run: %s", w.frames[0].Image.Data.Len()/1000, summary(last))
	s.add(row)
	return nil
}
