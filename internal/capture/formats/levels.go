package formats

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// Levels say which sample values are black and white, so that samples of more than 8 bits become 8: the same for every
// image, whatever it shows. The zero value states none.
type Levels struct{ Black, White int }

// ParseLevels reads BLACK:WHITE, such as 0:4095 for a camera of 12 bits.
func ParseLevels(s string) (Levels, error) {
	black, white, ok := strings.Cut(s, ":")
	b, err := strconv.Atoi(black)
	w, err2 := strconv.Atoi(white)
	l := Levels{b, w}
	if !ok || errors.Join(err, err2) != nil || b < 0 || w <= b || w > 65535 {
		return Levels{}, fmt.Errorf(
			"%w: levels %q: write the sample values of black and white, 0:65535 at most, "+
				"such as 0:4095 for a camera of 12 bits",
			inspection.ErrInvalid,
			s,
		)
	}
	return l, nil
}

// table is Table, or an error if no levels are stated.
func (l Levels) table(bits string) (*[65536]byte, error) {
	if l == (Levels{}) {
		return nil, fmt.Errorf(
			"%w: more than 8 bits a sample (%s) and no levels: state which values are black and white, "+
				"such as 0:4095 for a camera of 12 bits",
			inspection.ErrImage,
			bits,
		)
	}
	return l.Table(), nil
}

// Table maps every sample to 8 bits: linear between the levels, rounded. White must be above Black.
func (l Levels) Table() *[65536]byte {
	var t [65536]byte
	span := l.White - l.Black
	for v := range t {
		t[v] = byte((min(max(v-l.Black, 0), span)*255 + span/2) / span)
	}
	return &t
}
