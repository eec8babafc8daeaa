package session

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// encodeConstant returns a constant's values in native byte order.
func encodeConstant(k models.Constant) (b []byte, err error) {
	e := binary.NativeEndian
	for _, v := range k.Values {
		switch k.Type {
		case models.Float32:
			b = e.AppendUint32(b, math.Float32bits(float32(v)))
		case models.Float64:
			b = e.AppendUint64(b, math.Float64bits(v))
		case models.Int64:
			b = e.AppendUint64(b, uint64(int64(v)))
		case models.Int32:
			b = e.AppendUint32(b, uint32(int32(v)))
		case models.Uint8:
			b = append(b, uint8(v))
		case models.Bool:
			b = append(b, uint8(v))
		default:
			return nil, fmt.Errorf("%w: constant %q: no values of type %q can be fed",
				inspection.ErrInvalid, k.Name, k.Type)
		}
	}
	return b, nil
}
