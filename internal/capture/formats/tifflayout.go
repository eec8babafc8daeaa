package formats

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"image"
	"io"
	"math"
	"slices"

	"github.com/klauspost/compress/zlib"
)

// tiffLayout decodes grey and RGB TIFF files. Their samples may be signed, floating point, bit-packed, 32 bits wide,
// stored in separate planes, or followed by unspecified ones.
type tiffLayout struct {
	directory
	// The field `size` is the size of the image, and `block` is the size of one strip or tile. Both are in pixels.
	size, block            image.Point
	offsets, lengths       []int // the position and length of each block in the file
	samples, planes        int   // samples counts all samples of a pixel.
	channels               int   // channels counts the samples of a pixel that are not ignored.
	bits, format           int   // the BitsPerSample and SampleFormat tags
	compression, predictor int

	// The decompressors are reused, because many writers make a strip of each row.
	lzw      *lzwDecoder
	inflater io.Reader
}

func layoutOf(d directory) *tiffLayout {
	l := &tiffLayout{
		directory:   d,
		size:        image.Pt(d.number(tagWidth, 0), d.number(tagHeight, 0)),
		offsets:     append(d.numbers(tagTileOffsets), d.numbers(tagStripOffsets)...),
		lengths:     append(d.numbers(tagTileBytes), d.numbers(tagStripBytes)...),
		samples:     d.number(tagSamplesPerPixel, 1),
		planes:      1,
		bits:        d.number(tagBitsPerSample, 1),
		format:      d.number(tagSampleFormat, sampleUnsigned),
		compression: d.number(tagCompression, compressionNone),
		predictor:   d.number(tagPredictor, predictorNone),
	}
	l.block.X = cmp.Or(d.number(tagTileWidth, 0), l.size.X)
	l.block.Y = min(cmp.Or(d.number(tagTileHeight, 0), d.number(tagRowsPerStrip, 0), l.size.Y), l.size.Y)
	if d.number(tagPlanar, 1) == planarSeparate {
		l.planes = l.samples
	}
	// Pillow and some cameras pad each pixel with a sample that has no meaning, unlike an alpha channel.
	l.channels = l.samples
	extra := d.number(tagExtraSamples, -1)
	photometric := d.number(tagPhotometric, photometricGrey)
	isPaddedRGB := photometric == photometricRGB && l.samples == 4 && extra <= 0
	if isPaddedRGB || photometric == photometricGrey && l.samples == 2 && extra == 0 {
		l.channels--
	}
	return l
}

// isBaseline reports whether the samples are of the ordinary kind that every TIFF reader knows.
func (l *tiffLayout) isBaseline() bool {
	return l.format == sampleUnsigned && l.planes == 1 && l.samples == l.channels && (l.bits <= 8 || l.bits == 16)
}

// isInFile reports whether the file is long enough for all blocks, and for the list of SubIFDs.
func (l *tiffLayout) isInFile() bool {
	for i, offset := range l.offsets {
		if i >= len(l.lengths) || l.section(int64(offset), int64(l.lengths[i])) == nil {
			return false
		}
	}
	subIFDs, size := l.field(tagSubIFDs)
	return len(l.offsets) > 0 && (size == 0 || subIFDs != nil)
}

// sampleFormats lists the name and the supported bit depths of each SampleFormat.
var sampleFormats = map[int]struct {
	name string
	bits []int
}{
	sampleUnsigned: {"unsigned", []int{8, 10, 12, 14, 16, 32}},
	sampleSigned:   {"signed", []int{8, 16, 32}},
	sampleFloat:    {"floating point", []int{32, 64}},
}

func (l *tiffLayout) describeSamples() string {
	if l.isBaseline() {
		return fmt.Sprintf("%d bits", l.bits)
	}
	return fmt.Sprintf("%d bits, %s", l.bits, cmp.Or(sampleFormats[l.format].name, "complex or untyped"))
}

// check returns an error if the file uses an unsupported TIFF feature.
func (l *tiffLayout) check() error {
	photometric := l.number(tagPhotometric, photometricGrey)
	isGrey := photometric == photometricGrey && l.channels == 1
	isRGB := photometric == photometricRGB && l.channels == 3
	switch {
	case !slices.Contains(sampleFormats[l.format].bits, l.bits):
		return unreadTIFF("such samples (%s)", l.describeSamples())
	case len(slices.Compact(l.numbers(tagBitsPerSample))) > 1, len(slices.Compact(l.numbers(tagSampleFormat))) > 1:
		return unreadTIFF("channels of different types")
	case !isGrey && !isRGB:
		return unreadTIFF("%d channels (%s) in photometric interpretation %d",
			l.channels, l.describeSamples(), photometric)
	case !slices.Contains(compressions, l.compression):
		return unreadTIFF("compression %d", l.compression)
	case l.predictor > predictorFloat, l.predictor == predictorFloat && l.format != sampleFloat:
		return unreadTIFF("predictor %d", l.predictor)
	case l.number(tagFillOrder, 1) != 1:
		return unreadTIFF("reversed bits")
	}
	return nil
}

func (l *tiffLayout) read(o Options) (pixels, error) {
	if err := l.check(); err != nil {
		return pixels{}, err
	}
	if err := cmp.Or(o.checkSize(l.size.X, l.size.Y, l.channels), o.checkSize(l.block.X, l.block.Y, 1)); err != nil {
		return pixels{}, err
	}
	if l.bits == 8 && l.format == sampleUnsigned {
		return l.pixels(o, Levels{White: 255})
	}
	levels := o.Levels
	if err := levels.require(l.describeSamples()); err != nil {
		return pixels{}, err
	}
	if l.format != sampleUnsigned {
		levels = levels.forHeights(math.NaN())
	}
	if l.format == sampleFloat && l.bits == 32 {
		levels.missing = float64(float32(levels.missing))
	}
	p, err := l.pixels(o, levels)
	if err != nil {
		return p, err
	}
	return p, levels.check(p.data, o.Warn)
}

func (l *tiffLayout) pixels(o Options, levels Levels) (pixels, error) {
	across := (l.size.X + l.block.X - 1) / l.block.X
	blocks := across * ((l.size.Y + l.block.Y - 1) / l.block.Y) // blocks per plane
	if min(len(l.offsets), len(l.lengths))/l.planes < blocks || l.samples > l.channels && !l.isInFile() {
		return pixels{}, fmt.Errorf("%w: TIFF: strips or tiles are missing", ErrDamaged)
	}
	p := o.allocate(l.size, l.channels)
	rows := l.rows(levels)
	row := make([]byte, (len(rows.words)*l.bits+7)/8)
	for i := range blocks * min(l.planes, l.channels) {
		left := i % across * l.block.X
		top := i % blocks / across * l.block.Y
		r, err := l.decompress(l.section(int64(l.offsets[i]), int64(l.lengths[i])), len(row)*l.block.Y)
		for y := top; y < min(top+l.block.Y, l.size.Y) && err == nil; y++ {
			_, err = io.ReadFull(r, row)
			rows.convert(p.data[(y*l.size.X+left)*l.channels+i/blocks:], row, min(l.block.X, l.size.X-left))
		}
		if err == nil && l.inflater != nil { // Read to the end of the block, to verify its checksum.
			_, err = io.Copy(io.Discard, io.LimitReader(r, int64(len(row)*l.block.Y)))
		}
		if err != nil {
			return pixels{}, classifyDecodeError(err)
		}
	}
	return p, nil
}

func (l *tiffLayout) value(word uint64) float64 {
	unused := 64 - l.bits
	switch {
	case l.format == sampleUnsigned:
		return float64(word << unused >> unused)
	case l.format == sampleSigned:
		return float64(int64(word) << unused >> unused)
	case l.bits == 32:
		return float64(math.Float32frombits(uint32(word)))
	}
	return math.Float64frombits(word)
}

var compressions = []int{
	compressionNone,
	compressionLZW,
	compressionDeflate,
	compressionOldDeflate,
	compressionPackBits,
}

// decompress returns the bytes of a block, which should have the given size.
func (l *tiffLayout) decompress(data []byte, size int) (io.Reader, error) {
	switch l.compression {
	case compressionNone:
		return bytes.NewReader(data), nil
	case compressionPackBits:
		return &packBits{rest: data}, nil
	case compressionLZW:
		if l.lzw == nil {
			l.lzw = &lzwDecoder{}
		}
		block, err := l.lzw.decode(data, 2*size)
		// Writers of the rarer kinds of sample may omit the end marker. A block that is too short is noticed later.
		if !l.isBaseline() && (errors.Is(err, io.ErrUnexpectedEOF) || len(block) >= size) {
			err = nil
		}
		return bytes.NewReader(block), err
	}
	if used, ok := l.inflater.(zlib.Resetter); ok {
		return l.inflater, used.Reset(bytes.NewReader(data), nil)
	}
	var err error
	l.inflater, err = zlib.NewReader(bytes.NewReader(data))
	return l.inflater, err
}

// packBits is a reader that decodes PackBits run-length compression (TIFF 6.0, section 9).
type packBits struct{ run, rest []byte }

func (p *packBits) Read(out []byte) (int, error) {
	for len(p.run) == 0 {
		if len(p.rest) < 2 {
			return 0, io.EOF
		}
		used := 1
		if n := int(int8(p.rest[0])); n >= 0 {
			used = min(n+2, len(p.rest))
			p.run = p.rest[1:used]
		} else if n > math.MinInt8 {
			used = 2
			p.run = bytes.Repeat(p.rest[1:2], 1-n)
		}
		p.rest = p.rest[used:]
	}
	n := copy(out, p.run)
	p.run = p.run[n:]
	return n, nil
}
