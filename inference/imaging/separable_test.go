//go:build gocv_specific_modules

package imaging

import (
	"errors"
	"math/rand/v2"
	"testing"
)

func TestGreyImageIsQuarteredAndSummedLikeAColourImage(t *testing.T) {
	const width, height = 37, 5
	var grey, colour, smallGrey, smallColour Image
	if err := errors.Join(grey.allocate(4*width, 4*height, 1), colour.allocate(4*width, 4*height, 3)); err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for i := range grey.buf {
		v := byte(min(random.IntN(400), 255))
		grey.buf[i] = v
		copy(colour.buf[3*i:], []byte{v, v, v})
	}
	var filter separableFilter
	err := errors.Join(
		filter.resize(&smallGrey, &grey, width, height, Area),
		filter.resize(&smallColour, &colour, width, height, Area),
	)
	if err != nil {
		t.Fatal(err)
	}
	for i, got := range smallGrey.buf {
		if want := smallColour.buf[3*i]; got != want {
			t.Fatalf("pixel %d is %d, want %d", i, got, want)
		}
	}
	var w Worker
	if got, want := w.MeanColour(&grey), w.MeanColour(&colour); got != want {
		t.Errorf("got the mean colour %v, want %v", got, want)
	}
}
