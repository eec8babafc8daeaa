package formats

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// tiffRows converts the decompressed rows of a TIFF file's blocks to 8 bits.
type tiffRows struct {
	*tiffLayout
	levels      Levels
	interleaved int      // interleaved counts the samples of a pixel within one block.
	words       []uint64 // words is scratch space for the samples of one row.
	// table has the grey value of each possible sample. It is nil if the samples have more than 16 bits.
	table *[65536]byte
}

func (l *tiffLayout) rows(levels Levels) *tiffRows {
	r := &tiffRows{tiffLayout: l, levels: levels, interleaved: l.samples / l.planes}
	r.words = make([]uint64, l.block.X*r.interleaved)
	if l.bits <= 16 {
		r.table = new([65536]byte)
		for word := range 1 << l.bits {
			r.table[word] = levels.grey(l.value(uint64(word)))
		}
	}
	return r
}

// convert writes the given number of pixels to out, which begins at the channel of the row's first sample. It changes
// the row.
func (r *tiffRows) convert(out, row []byte, pixels int) {
	isDense := r.interleaved == r.channels // The samples are in the order of the result.
	switch {
	case r.bits == 8 && r.format == sampleUnsigned && r.planes == 1 && (isDense || r.samples == 4):
		if r.predictor == predictorHorizontal {
			accumulate(row, r.interleaved)
		}
		if isDense {
			copy(out[:pixels*r.channels], row)
		} else {
			dropAlpha(out[:pixels*r.channels], row)
		}
	case isDense && r.bits == 16 && r.predictor != predictorHorizontal:
		lookUp16(out[:pixels*r.channels], row, r.order, r.table)
	case isDense && r.bits == 32 && r.format == sampleFloat && r.predictor < predictorHorizontal:
		r.convertFloats(out[:pixels*r.channels], row)
	default:
		r.unpack(row)
		for c := range min(r.interleaved, r.channels) {
			r.convertChannel(out[c:], r.words[c:], pixels)
		}
	}
}

func (r *tiffRows) convertFloats(out, row []byte) {
	isBigEndian := r.order == binary.BigEndian
	for i := range out {
		word := binary.LittleEndian.Uint32(row[4*i : 4*i+4])
		if isBigEndian {
			word = bits.ReverseBytes32(word)
		}
		out[i] = r.levels.grey(float64(math.Float32frombits(word)))
	}
}

func (r *tiffRows) convertChannel(out []byte, words []uint64, pixels int) {
	channels, interleaved, table := r.channels, r.interleaved, r.table
	if table == nil {
		for x := range pixels {
			out[x*channels] = r.levels.grey(r.value(words[x*interleaved]))
		}
		return
	}
	mask := uint16(1<<r.bits - 1)
	for x := range pixels {
		out[x*channels] = table[uint16(words[x*interleaved])&mask]
	}
}

// accumulate reverses delta encoding: it adds to each element the one that lies `distance` before it.
func accumulate[T byte | uint64](row []T, distance int) {
	for c := range distance {
		var sum T
		for i := c; i < len(row); i += distance {
			sum += row[i]
			row[i] = sum
		}
	}
}

// unpack splits a row of bytes into one word per sample, and reverses the TIFF predictor. Only the low r.bits bits of
// each word are meaningful.
func (r *tiffRows) unpack(row []byte) {
	words, bits := r.words, r.bits
	switch {
	case r.predictor == predictorFloat:
		// This predictor groups bytes by significance and stores their differences (Adobe's TIFF Technical Note 3).
		accumulate(row, r.interleaved)
		for ; len(row) > 0; row = row[len(words):] {
			for i := range words {
				words[i] = words[i]<<8 | uint64(row[i])
			}
		}
	case bits < 16:
		unpackBits(words, row, uint(bits))
	default:
		for i := range words {
			words[i] = r.word(row, i, bits)
		}
	}
	if r.predictor == predictorHorizontal {
		accumulate(words, r.interleaved)
	}
}

// unpackBits reads samples of less than 16 bits, which are packed with the most significant bit first. The bits above
// each sample are left over from its predecessors.
func unpackBits(words []uint64, row []byte, bits uint) {
	// Four samples of an even number of bits end at a byte's boundary.
	for ; len(words) >= 4 && len(row) >= 8; words, row = words[4:], row[bits/2:] {
		four := binary.BigEndian.Uint64(row)
		words[0] = four >> ((64 - bits) % 64)
		words[1] = four >> ((64 - 2*bits) % 64)
		words[2] = four >> ((64 - 3*bits) % 64)
		words[3] = four >> ((64 - 4*bits) % 64)
	}
	for i := range words {
		at := uint(i) * bits
		words[i] = uint64(wordAt(row, at/8) >> (32 - bits - at%8))
	}
}
