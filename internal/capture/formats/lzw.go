package formats

import (
	"encoding/binary"
	"errors"
	"io"
	"slices"
)

// The codes of TIFF's LZW compression (TIFF 6.0, section 13).
const (
	lzwClear, lzwEnd, lzwFirstFree = 256, 257, 258
	lzwMinBits, lzwMaxBits         = 9, 12
)

var errLZWCode = errors.New("TIFF: invalid LZW code")

// lzwDecoder decompresses strips and tiles. Each string of its table is a piece of the output so far, so it is copied
// as a whole. golang.org/x/image/tiff/lzw follows a chain of single bytes instead, which takes three times as long.
type lzwDecoder struct {
	table [1 << lzwMaxBits]struct{ start, length int }
	out   []byte
}

// decode returns a block's bytes, which are valid until the next call. It stops soon after `limit` bytes. The error is
// io.ErrUnexpectedEOF if the data lack the end marker. The bytes before an error are returned too.
func (d *lzwDecoder) decode(data []byte, limit int) (_ []byte, err error) {
	const room = 1<<lzwMaxBits + 8 // for the longest string, and for copying whole words
	out := d.out[:cap(d.out)]
	n, previous := 0, -1 // previous is where the previous string starts.
	free, width := lzwFirstFree, uint(lzwMinBits)
	for bit := uint(0); n < limit; {
		if bit+width > 8*uint(len(data)) {
			err = io.ErrUnexpectedEOF
			break
		}
		code := int(wordAt(data, bit/8) << (bit % 8) >> ((32 - width) % 32))
		bit += width
		if code == lzwEnd {
			break
		}
		if code == lzwClear {
			free, width, previous = lzwFirstFree, lzwMinBits, -1
			continue
		}
		if previous >= 0 && free < len(d.table) {
			d.table[free].start = previous
			d.table[free].length = n - previous + 1
			if free++; free+1 >= 1<<(width%32) && width < lzwMaxBits {
				width++
			}
		}
		if code >= free {
			err = errLZWCode
			break
		}
		if len(out)-n < room {
			out = slices.Grow(out[:n], n+room)
			out = out[:cap(out)]
		}
		previous = n
		n += d.write(out, n, code)
	}
	d.out = out
	return out[:n], err
}

// write puts a code's string at out[n], and returns its length. It may change the 7 bytes after the string.
func (d *lzwDecoder) write(out []byte, n, code int) int {
	if code < lzwClear {
		out[n] = byte(code)
		return 1
	}
	s := d.table[code%len(d.table)]
	if s.length <= 8 {
		binary.LittleEndian.PutUint64(out[n:], binary.LittleEndian.Uint64(out[s.start:]))
	} else {
		copy(out[n:n+s.length], out[s.start:])
	}
	if s.start+s.length > n { // The newest string ends with its own first byte.
		out[n+s.length-1] = out[s.start]
	}
	return s.length
}

// wordAt returns four bytes in big-endian order. Those beyond the end of the data are 0.
func wordAt(data []byte, at uint) uint32 {
	if rest := data[at:]; len(rest) >= 4 {
		return binary.BigEndian.Uint32(rest)
	}
	var padded [4]byte
	copy(padded[:], data[at:])
	return binary.BigEndian.Uint32(padded[:])
}
