package formats

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/image/tiff"

	"github.com/assay-vision/assay/inspection"
)

// maxPages limits how many TIFF pages are counted. The pages form a linked list, which may have a cycle in a damaged
// file.
const maxPages = 1 << 16

// TIFF 6.0 tags, plus GDAL's tag for the value that marks a missing sample.
const (
	tagNewSubfileType  = 254
	tagSubfileType     = 255
	tagWidth           = 256
	tagHeight          = 257
	tagBitsPerSample   = 258
	tagCompression     = 259
	tagPhotometric     = 262
	tagFillOrder       = 266
	tagStripOffsets    = 273
	tagSamplesPerPixel = 277
	tagRowsPerStrip    = 278
	tagStripBytes      = 279
	tagPlanar          = 284
	tagPredictor       = 317
	tagTileWidth       = 322
	tagTileHeight      = 323
	tagTileOffsets     = 324
	tagTileBytes       = 325
	tagSubIFDs         = 330
	tagExtraSamples    = 338
	tagSampleFormat    = 339
	tagNoData          = 42113
)

// Values of the TIFF tags.
const (
	compressionNone, compressionCCITTRLE, compressionCCITTT6, compressionLZW = 1, 2, 4, 5
	compressionDeflate, compressionPackBits, compressionOldDeflate           = 8, 32773, 32946

	newSubfileReduced, subfileReduced                  = 1, 2 // The first is a bit.
	photometricGrey, photometricRGB                    = 1, 2
	planarSeparate                                     = 2
	predictorNone, predictorHorizontal, predictorFloat = 1, 2, 3
	sampleUnsigned, sampleSigned, sampleFloat          = 1, 2, 3
)

// readTIFF decodes a TIFF file. tiffLayout reads grey and RGB files. golang.org/x/image is much slower, and reads the
// remaining variants that it decodes correctly, such as those with a palette or an alpha channel.
func readTIFF(data []byte, o Options) (inspection.Image, error) {
	d, err := fullImageDirectory(data)
	if err != nil {
		return inspection.Image{}, err
	}
	// Refuse fax (CCITT) compression, because golang.org/x/image v0.49.0 decodes some such files as negatives.
	if c := d.number(tagCompression, 0); c >= compressionCCITTRLE && c <= compressionCCITTT6 {
		return inspection.Image{}, unreadTIFF("the compression of a fax")
	}
	noData, _ := d.field(tagNoData)
	if missing, err := strconv.ParseFloat(strings.Trim(string(noData), " \x00"), 64); err == nil {
		o.Levels = o.Levels.forHeights(missing)
	}
	// TIFF/EP states the orientation only in the first directory, which is a preview.
	file := d.asFirst()
	orientation := cmp.Or(inspection.TIFFOrientation(file), inspection.TIFFOrientation(data))
	l := layoutOf(d)
	// Without the photometric tag, the library takes 0 for white.
	if l.isBaseline() && (l.check() != nil || d.number(tagPhotometric, 0) == 0) {
		return decode(file, o, tiff.DecodeConfig, tiff.Decode, orientation)
	}
	p, err := l.read(o)
	if err != nil {
		return inspection.Image{}, err
	}
	return p.orient(orientation).image(), nil
}

func unreadTIFF(format string, args ...any) error {
	return fmt.Errorf("%w: a TIFF with %s is not read: write plain grey or RGB, without compression",
		inspection.ErrImage, fmt.Sprintf(format, args...))
}

// directory is a TIFF image file directory (IFD), which lists the tags of one page.
type directory struct {
	file    []byte
	order   binary.ByteOrder
	offset  int64  // offset is the directory's position in the file.
	entries []byte // entries contains 12 bytes for each tag.
}

// fullImageDirectory returns the directory of the file's image, and passes over previews, which may stand before or
// behind it, or have it as a SubIFD. It refuses multi-page files, because only one page would be judged.
func fullImageDirectory(data []byte) (directory, error) {
	all, err := directories(data)
	if err != nil {
		return directory{}, err
	}
	var pages []directory
	for _, d := range all {
		if d.number(tagNewSubfileType, 0)&newSubfileReduced == 0 && d.number(tagSubfileType, 0) != subfileReduced {
			pages = append(pages, d)
		} else if !layoutOf(d).isInFile() { // The file's writer may not have finished.
			return d, fmt.Errorf("%w: TIFF: a preview is not in the file", ErrDamaged)
		}
	}
	switch {
	case len(pages) == 0:
		return directory{}, fmt.Errorf("%w: the TIFF has only a preview: write the full image", inspection.ErrImage)
	case len(pages) > 1:
		return directory{}, fmt.Errorf("%w: the TIFF has %d pages: write one per file", inspection.ErrImage, len(pages))
	}
	d := pages[0]
	// If one of these tags is truncated, fail rather than fall back to its default.
	for _, tag := range []uint16{tagBitsPerSample, tagExtraSamples, tagSampleFormat, tagNoData} {
		if values, size := d.field(tag); size > 0 && values == nil {
			return d, fmt.Errorf("%w: TIFF: the value of tag %d is not in the file", ErrDamaged, tag)
		}
	}
	return d, nil
}

// directories returns all directories of a file, including its SubIFDs (Adobe's TIFF Technical Note 1).
func directories(data []byte) (all []directory, _ error) {
	d := directory{file: data, order: binary.LittleEndian}
	if len(data) < 8 {
		return nil, ErrDamaged
	}
	if data[0] == 'M' {
		d.order = binary.BigEndian
	}
	// A writer may list a SubIFD both in its parent's tag and as the next of its predecessor.
	isSubIFD := map[int64]bool{}
	for todo := []int64{int64(d.order.Uint32(data[4:]))}; len(todo) > 0; todo = todo[1:] {
		d.offset = todo[0]
		count := d.section(d.offset, 2)
		var entries []byte
		if count != nil && d.offset > 0 {
			entries = d.section(d.offset+2, 12*int64(d.order.Uint16(count))+4)
		}
		if entries == nil || len(all)+len(todo) > maxPages {
			return nil, fmt.Errorf("%w: TIFF: directory %d is not in the file", ErrDamaged, len(all)+1)
		}
		d.entries = entries[:len(entries)-4]
		all = append(all, d)
		for _, offset := range d.numbers(tagSubIFDs) {
			isSubIFD[int64(offset)] = true
			todo = append(todo, int64(offset))
		}
		if next := int64(d.order.Uint32(entries[len(d.entries):])); next != 0 && !isSubIFD[next] {
			todo = append(todo, next)
		}
	}
	return all, nil
}

// asFirst returns the file with d as its first directory, which is the one that golang.org/x/image decodes.
func (d directory) asFirst() []byte {
	if int64(d.order.Uint32(d.file[4:])) == d.offset {
		return d.file
	}
	file := slices.Clone(d.file)
	d.order.PutUint32(file[4:], uint32(d.offset))
	return file
}

// field returns the raw bytes of a tag's values, or nil if the values are not in the file. The result `size` is the
// number of bytes per value. The size is 0 if the tag is missing, or has a type other than BYTE, ASCII, SHORT, LONG or IFD.
func (d directory) field(tag uint16) (values []byte, size int) {
	for e := d.entries; len(e) > 0; e = e[12:] {
		if d.order.Uint16(e) != tag {
			continue
		}
		size = map[uint16]int{1: 1, 2: 1, 3: 2, 4: 4, 13: 4}[d.order.Uint16(e[2:])]
		n := int64(size) * int64(d.order.Uint32(e[4:]))
		if n <= 4 {
			return e[8:][:n], size
		}
		return d.section(int64(d.order.Uint32(e[8:])), n), size
	}
	return nil, 0
}

// section returns n bytes of the file from the given offset, or nil if the file is too short.
func (d directory) section(at, n int64) []byte {
	if at+n > int64(len(d.file)) {
		return nil
	}
	return d.file[at:][:n]
}

func (d directory) numbers(tag uint16) (all []int) {
	values, size := d.field(tag)
	for i := 0; i*size < len(values); i++ {
		all = append(all, int(min(d.word(values, i, 8*size), math.MaxInt32)))
	}
	return all
}

func (d directory) number(tag uint16, fallback int) int { return append(d.numbers(tag), fallback)[0] }

// word returns the i-th value in data, where each value has 8, 16, 32 or 64 bits.
func (d directory) word(data []byte, i, bits int) uint64 {
	switch bits {
	case 8:
		return uint64(data[i])
	case 16:
		return uint64(d.order.Uint16(data[2*i:]))
	case 32:
		return uint64(d.order.Uint32(data[4*i:]))
	}
	return d.order.Uint64(data[8*i:])
}
