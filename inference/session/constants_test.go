package session

import (
	"errors"
	"fmt"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

func TestEncodeConstants(t *testing.T) {
	for kind, want := range map[models.TensorType]string{
		models.Float32: "0000803f00000000",
		models.Float64: "000000000000f03f0000000000000000",
		models.Int64:   "01000000000000000000000000000000",
		models.Int32:   "0100000000000000",
		models.Uint8:   "0100",
		models.Bool:    "0100",
	} {
		b, err := encodeConstant(models.Constant{Type: kind, Values: []float64{1, 0}})
		// The expected bytes are little-endian, like all supported platforms.
		if got := fmt.Sprintf("%x", b); err != nil || got != want {
			t.Errorf("%s: got %s, %v, want %s", kind, got, err, want)
		}
	}
	_, err := encodeConstant(models.Constant{Type: "string", Values: []float64{1}})
	if !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("string: got %v, want ErrInvalid", err)
	}
}
