package imaging

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"image"
	"io"
	"sync"

	"github.com/klauspost/compress/zlib"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// WritePNG writes the image as an 8-bit grey or RGB PNG.
func (p *Image) WritePNG(w io.Writer) error {
	r := vision.Raster{Pix: p.Bytes(), W: p.Width(), H: p.Height(), Channels: p.Channels(), RGB: p.IsRGB()}
	return WriteRasterPNG(w, &r)
}

// WriteRasterPNG writes grey, BGR or RGB pixels as an 8-bit PNG. An empty raster is an error.
func WriteRasterPNG(w io.Writer, r *vision.Raster) error {
	return pngRows{r, r.W * r.Channels}.write(w)
}

// GreyPNG encodes an image as an 8-bit grey PNG. An empty image is an error.
func GreyPNG(im *image.Gray) ([]byte, error) {
	var file bytes.Buffer
	err := pngRows{&vision.Raster{Pix: im.Pix, W: im.Rect.Dx(), H: im.Rect.Dy(), Channels: 1}, im.Stride}.write(&file)
	return file.Bytes(), err
}

// pngRows encodes a PNG several times faster than image/png, which tries five filters on each row, and than libpng,
// whose zlib is slow. The files are about as large as those of OpenCV.
type pngRows struct {
	*vision.Raster
	stride int
}

// pngCompressor is reused, because its tables are larger than a small image.
type pngCompressor struct {
	zlib   *zlib.Writer
	chunks *bufio.Writer
}

func compressorPool(level int) *sync.Pool {
	return &sync.Pool{New: func() any {
		const chunkSize = 64 << 10
		z, _ := zlib.NewWriterLevel(nil, level) // The level is valid.
		return &pngCompressor{z, bufio.NewWriterSize(nil, chunkSize)}
	}}
}

// A camera's noise has no repeated sequences, so searching for them would only take time.
var noiseCompressors, runCompressors = compressorPool(zlib.HuffmanOnly), compressorPool(zlib.BestSpeed)

func (r pngRows) write(w io.Writer) error {
	if r.W < 1 || r.H < 1 {
		return fmt.Errorf("%w: a PNG needs at least one pixel", inspection.ErrInvalid)
	}
	const bitDepth, truecolour = 8, 2
	header := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, uint32(r.W)), uint32(r.H))
	header = append(header, bitDepth, byte(r.Channels/3*truecolour), 0, 0, 0)
	if _, err := io.WriteString(w, pngSignature); err != nil {
		return err
	}
	if _, err := (pngChunks{w, "IHDR"}).Write(header); err != nil {
		return err
	}
	row := make([]byte, 1+r.W*r.Channels)
	pool := noiseCompressors
	if r.hasRuns(row) {
		pool = runCompressors
	}
	c, _ := pool.Get().(*pngCompressor)
	defer pool.Put(c)
	defer c.chunks.Reset(nil)
	c.chunks.Reset(pngChunks{w, "IDAT"})
	c.zlib.Reset(c.chunks)
	for y := range r.H {
		if _, err := c.zlib.Write(r.filter(row, y)); err != nil {
			return err
		}
	}
	if err := errors.Join(c.zlib.Close(), c.chunks.Flush()); err != nil {
		return err
	}
	_, err := pngChunks{w, "IEND"}.Write(nil)
	return err
}

// filter fills and returns a row of the file. It applies the filter Sub, which stores each sample's difference from
// that of the pixel to its left.
func (r pngRows) filter(row []byte, y int) []byte {
	const sub = 1
	row[0] = sub
	out := row[1:]
	in := r.Pix[y*r.stride:][:len(out)]
	if r.Channels == 1 {
		var left byte
		for x, v := range in {
			out[x] = v - left
			left = v
		}
		return row
	}
	var leftRed, leftGreen, leftBlue byte
	isRGB := r.RGB
	for ; len(in) >= 3 && len(out) >= 3; in, out = in[3:], out[3:] {
		red, green, blue := in[2], in[1], in[0]
		if isRGB {
			red, blue = blue, red
		}
		out[0], out[1], out[2] = red-leftRed, green-leftGreen, blue-leftBlue
		leftRed, leftGreen, leftBlue = red, green, blue
	}
	return row
}

// hasRuns reports whether much of a sample of the rows consists of long runs of equal pixels, as in a drawing or a
// heatmap. Huffman coding alone would spend a bit on each of their bytes.
func (r pngRows) hasRuns(row []byte) bool {
	const rowStep, minShare = 16, 0.3
	var zeros, words float64
	for y := min(rowStep/2, r.H-1); y < r.H; y += rowStep {
		for rest := r.filter(row, y); len(rest) >= 8; rest = rest[8:] {
			if words++; binary.LittleEndian.Uint64(rest) == 0 {
				zeros++
			}
		}
	}
	return zeros > minShare*words
}

// pngChunks turns each write into a chunk of one kind.
type pngChunks struct {
	file io.Writer
	kind string
}

func (c pngChunks) Write(data []byte) (int, error) {
	head := append(binary.BigEndian.AppendUint32(nil, uint32(len(data))), c.kind...)
	checksum := crc32.Update(crc32.ChecksumIEEE(head[4:]), crc32.IEEETable, data)
	for _, part := range [...][]byte{head, data, binary.BigEndian.AppendUint32(nil, checksum)} {
		if _, err := c.file.Write(part); err != nil {
			return 0, err
		}
	}
	return len(data), nil
}
