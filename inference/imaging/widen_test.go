//go:build gocv_specific_modules

package imaging

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"testing"
)

func TestWidenGivesWhatFillGives(t *testing.T) {
	const width, height = 7, 5
	frame, template := NewImage(), NewImage()
	defer frame.Close()
	defer template.Close()
	for i, im := range []*Image{frame, template} {
		if err := im.allocate(width, height, 3); err != nil {
			t.Fatal(err)
		}
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(im.buf)
	}
	for _, sources := range [][]Source{{FromFrame}, {FromFrame, FromReference}} {
		for layouts := range 4 {
			wide := Spec{Width: width, Height: height, Colour: RGB, Sources: sources, ChannelsLast: layouts&1 != 0}
			narrow := wide
			wide.Scale, wide.Mean, wide.Std = 1.0/255, []float64{0.4, 0.5, 0.6}, []float64{0.1, 0.2, 0.3}
			narrow.Scale, narrow.Mean, narrow.Std = 1, []float64{0, 0, 0}, []float64{1, 1, 1}
			narrow.Uint8, narrow.ChannelsLast = true, layouts&2 != 0
			pixels := make([]byte, narrow.SampleBytes())
			want, got := make([]byte, wide.SampleBytes()), make([]byte, wide.SampleBytes())
			fillSample(pixels, narrow, frame, template)
			fillSample(want, wide, frame, template)
			Widen(got, wide, pixels, narrow)
			for at := 0; at < len(got); at += 4 {
				value := func(b []byte) float64 { return float64(math.Float32frombits(binary.NativeEndian.Uint32(b[at:]))) }
				if math.Abs(value(got)-value(want)) > 1e-5 {
					t.Fatalf("%v, layouts %d: value %d is %v, want %v", sources, layouts, at/4, value(got), value(want))
				}
			}
		}
	}
}
