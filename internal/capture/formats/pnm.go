package formats

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	"strconv"

	"github.com/assay-vision/assay/inspection"
)

// pnmReader reads the numbers in a PGM or PPM file. It skips comments, which run from # to the end of the line.
type pnmReader struct{ rest []byte }

// skipBlanks skips white space and comments.
func (r *pnmReader) skipBlanks() {
	for {
		r.rest = bytes.TrimLeft(r.rest, " \t\r\n\v\f")
		if len(r.rest) == 0 || r.rest[0] != '#' {
			break
		}
		_, r.rest, _ = bytes.Cut(r.rest, []byte("\n"))
	}
}

func (r *pnmReader) number() (int, error) {
	r.skipBlanks()
	n := 0
	for n < len(r.rest) && r.rest[n] >= '0' && r.rest[n] <= '9' {
		n++
	}
	v, err := strconv.Atoi(string(r.rest[:n]))
	if err != nil {
		return 0, fmt.Errorf("%w: a number is missing", ErrDamaged)
	}
	r.rest = r.rest[n:]
	return v, nil
}

// readPNM reads binary (P5, P6) and plain (P2, P3) files. A file that contains more than one image is an error.
func readPNM(data []byte, o Options) (inspection.Image, error) {
	samples, plain := 1, false
	switch data[1] {
	case '2':
		plain = true
	case '3':
		samples, plain = 3, true
	case '5':
	case '6':
		samples = 3
	default:
		return inspection.Image{}, fmt.Errorf("%w: a bitmap or PAM file (P%c) is not read: write PGM or PPM",
			inspection.ErrImage, data[1])
	}
	r := pnmReader{data[2:]}
	var head [3]int // The header contains the width, the height and the maximum sample value.
	for i := range head {
		var err error
		if head[i], err = r.number(); err != nil {
			return inspection.Image{}, err
		}
	}
	if err := o.checkSize(head[0], head[1], samples); err != nil {
		return inspection.Image{}, err
	}
	var table *[65536]byte
	if maxValue := head[2]; maxValue != 255 {
		if maxValue < 1 || maxValue > 65535 {
			return inspection.Image{}, fmt.Errorf("%w: the largest value is %d: 1 to 65535 are possible",
				inspection.ErrImage, maxValue)
		}
		// Do not scale by the header's maxValue. Some programs set it to each image's brightest pixel, so the scale
		// would vary from image to image.
		var err error
		if table, err = o.Levels.table(fmt.Sprintf("the largest value is %d, not 255", maxValue)); err != nil {
			return inspection.Image{}, err
		}
	}
	p := pixels{head[0], head[1], samples, nil}
	read := r.binary
	if plain {
		read = r.plain
	}
	var err error
	if p.data, err = read(image.Pt(p.width*samples, p.height), head[2], table); err == nil && table != nil {
		err = o.Levels.check(p.data, o.Warn)
	}
	if err != nil {
		return inspection.Image{}, err
	}
	if r.skipBlanks(); KindOf(r.rest) == PNM {
		return inspection.Image{}, ErrSecondImage // HasSecondImage cannot know where a file of text ends.
	}
	return p.image(), nil
}

// binary reads the pixels of a binary PGM or PPM file. Each sample has one byte, or two bytes if maxValue exceeds 255.
func (r *pnmReader) binary(size image.Point, maxValue int, table *[65536]byte) ([]byte, error) {
	n, sampleBytes := size.X*size.Y, 1
	if maxValue > 255 {
		sampleBytes = 2
	}
	if len(r.rest) < 1+n*sampleBytes {
		return nil, fmt.Errorf("%w: %d bytes of pixels, %d are declared",
			ErrDamaged, max(len(r.rest)-1, 0), n*sampleBytes)
	}
	in := r.rest[1:] // Skip the single whitespace byte that ends the header.
	r.rest = in[n*sampleBytes:]
	if table == nil {
		return in[:n:n], nil
	}
	out := make([]byte, n)
	if sampleBytes == 2 {
		lookUp16(out, in, binary.BigEndian, table)
		return out, nil
	}
	for i := range out {
		out[i] = table[in[i]]
	}
	return out, nil
}

// plain reads samples that are written as text.
func (r *pnmReader) plain(size image.Point, maxValue int, table *[65536]byte) ([]byte, error) {
	n := size.X * size.Y
	// Check the declared size before allocating. Each sample needs at least a digit and a separator.
	if len(r.rest) < 2*n {
		return nil, fmt.Errorf("%w: %d pixels are declared", ErrDamaged, n)
	}
	out := make([]byte, n)
	for i := range out {
		v, err := r.number()
		if err != nil {
			return nil, err
		}
		if v > maxValue {
			return nil, fmt.Errorf("%w: a value of %d, the largest is stated as %d", ErrDamaged, v, maxValue)
		}
		out[i] = byte(v)
		if table != nil {
			out[i] = table[v]
		}
	}
	return out, nil
}
