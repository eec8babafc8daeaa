package images

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/assay-vision/assay/inspection"
)

// compressedSuffix ends the name of a compressed file. That is a zstd frame of a distance, as 4 bytes little-endian, and
// then each byte's difference to the one at that distance before it. With a row as the distance, it is PNG's filter Up.
const compressedSuffix = ".zst"

const distanceBytes = 4

// The options are valid.
var (
	encoder = sync.OnceValue(func() *zstd.Encoder {
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
			zstd.WithAllLitEntropyCompression(true)) // sensor noise has no matches, but few values
		return e
	})
	decoder = sync.OnceValue(func() *zstd.Decoder {
		d, _ := zstd.NewReader(nil, zstd.WithDecodeAllCapLimit(true))
		return d
	})
)

// compress returns the file for an image: data itself, unless it has raw pixels that get smaller.
func compress(info inspection.ImageInfo, data []byte) []byte {
	distance := info.Stride
	switch {
	case info.Format == inspection.FormatReduced:
		distance = 3 // its patches differ in width; this is a near pixel of the same colour
	case info.Format != inspection.FormatRaw || distance < 1 || distance >= len(data)/2:
		return data
	case info.PixelFormat != inspection.Mono8 && info.PixelFormat.BytesPerPixel() == 1:
		distance *= 2 // a Bayer pattern repeats after two rows
	}
	filtered := append(binary.LittleEndian.AppendUint32(nil, uint32(distance)), data...)
	differences := filtered[distanceBytes:]
	for i := len(differences) - 1; i >= distance; i-- {
		differences[i] -= differences[i-distance]
	}
	if file := encoder().EncodeAll(filtered, make([]byte, 0, len(data))); len(file) < len(data) {
		return file
	}
	return data
}

var errDamaged = errors.New("the compressed file is damaged: restore it from a backup")

// readFile returns the image of size bytes that a file holds.
func (im *Store) readFile(ref string, size int64) ([]byte, error) {
	file, err := im.root.ReadFile(ref)
	if err != nil || !strings.HasSuffix(ref, compressedSuffix) {
		return file, err
	}
	filtered, err := decoder().DecodeAll(file, make([]byte, 0, distanceBytes+size))
	if err != nil || int64(len(filtered)) != distanceBytes+size {
		return nil, fmt.Errorf("%s: %w", ref, errDamaged)
	}
	distance := int(binary.LittleEndian.Uint32(filtered))
	data := filtered[distanceBytes:]
	for i := distance; i < len(data); i++ {
		data[i] += data[i-distance]
	}
	return data, nil
}
