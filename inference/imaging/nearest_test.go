//go:build gocv_specific_modules

package imaging

import (
	"bytes"
	"testing"
)

func TestNearestTakesThePixelsThatPillowTakes(t *testing.T) {
	w := newTestWorker(t)
	// These are the pixels that Pillow 13 keeps of a row of the given length.
	for length, kept := range map[int][]byte{
		3:  {0, 0, 1, 1, 1, 2, 2},
		8:  {0, 2, 3, 4, 5, 7},
		16: {2, 6, 10, 14},
		64: {2, 8, 13, 18, 23, 29, 34, 40, 45, 50, 56, 61},
	} {
		p := &Image{w: length, h: length, frameW: length, frameH: length, c: 3, rgb: true}
		for i := range length * length {
			p.buf = append(p.buf, byte(i%length), byte(i/length), 255)
		}
		var want []byte
		for _, y := range kept {
			for _, x := range kept {
				want = append(want, x, y, 255)
			}
		}
		spec := bytesSpec(len(kept), len(kept), RGB, Stretch)
		spec.Filter = Nearest
		got := make([]byte, spec.SampleBytes())
		if _, err := w.Fill(got, spec, p, nil, Shift{}); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%d px: got %v, %v; want %v", length, got, err, want)
		}
		if skips := spec.AliasingFactor(length, length) > 0; skips != (length > len(kept)) {
			t.Errorf("%d px to %d: the filter is said to skip pixels: %t", length, len(kept), skips)
		}
	}
}
