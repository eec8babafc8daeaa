package formats

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"image"
	"image/color"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"golang.org/x/image/bmp"
	"golang.org/x/image/tiff"
	"golang.org/x/image/tiff/lzw"
)

// plainPixels decodes a file with golang.org/x/image, and converts it one pixel at a time. It returns nil if the file is
// damaged or has a transparent pixel.
func plainPixels(data []byte, decode func(io.Reader) (image.Image, error), levels Levels) (pixels []byte) {
	m, err := decode(bytes.NewReader(data))
	if err != nil {
		return nil
	}
	channels, is16Bit := samplesOf(m.ColorModel())
	size := m.Bounds().Size()
	for i := range size.X * size.Y {
		c := color.NRGBA64Model.Convert(m.At(i%size.X, i/size.X)).(color.NRGBA64)
		if c.A != 0xffff {
			return nil
		}
		for _, v := range []uint16{c.R, c.G, c.B}[:channels] {
			if is16Bit {
				pixels = append(pixels, levels.grey(float64(v)))
			} else {
				pixels = append(pixels, byte(v))
			}
		}
	}
	return pixels
}

func randomBytes(random *rand.Rand, n int) []byte {
	data := make([]byte, n)
	for i := range data {
		data[i] = byte(random.Uint32())
	}
	return data
}

func pick[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func randomBMP(random *rand.Rand) []byte {
	width, height := 1+random.IntN(40), 1+random.IntN(4)
	bits := pick(random, 1, 2, 4, 8, 8, 24, 32)
	headerSize := pick(random, 40, 108, 124)
	var colours []byte
	if bits <= 8 {
		colours = randomBytes(random, 4*(1<<bits-pick(random, 0, 0, 0, 1)))
		for i, kind := 0, random.IntN(3); i < len(colours) && kind > 0; i += 4 {
			grey := []byte{0, byte(i / 4), colours[i]}[kind]
			copy(colours[i:], []byte{grey, grey, grey})
		}
	}
	rows := randomBytes(random, (width*bits+31)/32*4*height)
	if bits == 32 {
		transparent := random.IntN(2 * width * height) // Half of the files are opaque.
		for i := range width * height {
			if i != transparent {
				rows[4*i+3] = 255
			}
		}
	}
	header := make([]byte, 14+headerSize)
	copy(header, "BM")
	for at, v := range map[int]int{
		10: len(header) + len(colours), 14: headerSize, 18: width, 22: pick(random, height, -height),
		26: 1 | bits<<16, 46: len(colours) / 4,
	} {
		binary.LittleEndian.PutUint32(header[at:], uint32(v))
	}
	return slices.Concat(header, colours, rows[:len(rows)-pick(random, 0, 0, 0, 1)])
}

// randomTIFF returns a file in strips or tiles with the given bits for each sample, and the samples of its first block.
func randomTIFF(random *rand.Rand, bits, predictor int) (file, firstBlock []byte) {
	order := pick[binary.AppendByteOrder](random, binary.LittleEndian, binary.BigEndian)
	width, height, samples := 1+random.IntN(40), 1+random.IntN(20), pick(random, 1, 3)
	tags := map[int][]int{
		tagWidth: {width}, tagHeight: {height}, tagSamplesPerPixel: {samples}, tagPredictor: {predictor},
		tagBitsPerSample: slices.Repeat([]int{bits}, samples), tagPhotometric: {1 + samples/3},
		tagCompression: {pick(random, compressionNone, compressionDeflate, compressionLZW)},
	}
	block, offsets, lengths := image.Pt(width, 1+random.IntN(height)), tagStripOffsets, tagStripBytes
	tags[tagRowsPerStrip] = []int{block.Y}
	if bits%8 == 0 && random.IntN(3) == 0 {
		block, offsets, lengths = image.Pt(16, 16), tagTileOffsets, tagTileBytes
		tags[tagTileWidth], tags[tagTileHeight] = []int{16}, []int{16}
	}
	var body []byte
	for i := range (width + block.X - 1) / block.X * ((height + block.Y - 1) / block.Y) {
		data := randomBytes(random, (block.X*samples*bits+7)/8*block.Y)
		if i == 0 {
			firstBlock = data
		}
		if tags[tagCompression][0] == compressionDeflate {
			var packed bytes.Buffer
			z, _ := zlib.NewWriterLevel(&packed, zlib.NoCompression)
			z.Write(data)
			z.Close()
			data = packed.Bytes()
		}
		if tags[tagCompression][0] == compressionLZW {
			data = plainLZW(data)
		}
		tags[offsets] = append(tags[offsets], 8+len(body))
		tags[lengths] = append(tags[lengths], len(data))
		body = append(body, data...)
	}
	directory := order.AppendUint16(nil, uint16(len(tags)))
	for _, tag := range slices.Sorted(maps.Keys(tags)) {
		const long = 4
		directory = order.AppendUint16(order.AppendUint16(directory, uint16(tag)), long)
		value := tags[tag][0]
		if len(tags[tag]) > 1 {
			value = 8 + len(body)
			for _, v := range tags[tag] {
				body = order.AppendUint32(body, uint32(v))
			}
		}
		directory = order.AppendUint32(order.AppendUint32(directory, uint32(len(tags[tag]))), uint32(value))
	}
	magic := map[string]string{"LittleEndian": "II*\x00", "BigEndian": "MM\x00*"}[order.String()]
	header := order.AppendUint32([]byte(magic), uint32(8+len(body)))
	return slices.Concat(header, body, directory, make([]byte, 4)), firstBlock
}

// The pixels decide a converted file's checksum, by which collections and test sets recognise it.
func TestBMPAndTIFFGiveThePixelsOfTheLibrary(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	o := Options{Levels: Levels{Black: 1000, White: 60000}}
	o.Allocate = func(size int) []byte { return randomBytes(random, size) }
	read := 0
	for trial := range 600 {
		file, decode := randomBMP(random), bmp.Decode
		if trial%3 == 0 {
			file, _ = randomTIFF(random, pick(random, 8, 16), pick(random, predictorNone, predictorHorizontal))
			decode = tiff.Decode
		}
		im, err := Read(file, o)
		if want := plainPixels(file, decode, o.Levels); !bytes.Equal(im.Data.Bytes(), want) {
			t.Fatalf("trial %d: got %v and\n%v, want\n%v", trial, err, im.Data.Bytes(), want)
		}
		if err == nil {
			read++
		} else if !errors.Is(err, ErrDamaged) && !errors.Is(err, errAlpha) {
			t.Fatalf("trial %d: %v", trial, err)
		}
	}
	if read < 400 {
		t.Errorf("only %d files were valid", read)
	}
}

func TestPackedSamplesAreReadBitByBit(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for trial := range 90 {
		bits := 10 + 2*(trial%3)
		file, block := randomTIFF(random, bits, predictorNone)
		levels := Levels{White: float64(int(1)<<bits - 1)}
		im, err := Read(file, Options{Levels: levels})
		if err != nil {
			t.Fatal(err)
		}
		for i, got := range im.Data.Bytes()[:im.Stride] {
			sample := 0
			for at := i * bits; at < (i+1)*bits; at++ {
				sample = sample<<1 | int(block[at/8]>>(7-at%8)&1)
			}
			if want := levels.grey(float64(sample)); got != want {
				t.Fatalf("%d bits: sample %d is %d, want %d", bits, i, got, want)
			}
		}
	}
}

// plainLZW compresses as section 13 of TIFF 6.0 describes.
func plainLZW(data []byte) (out []byte) {
	table, width, bit := map[string]int{}, lzwMinBits, 0
	put := func(code int) {
		for i := width - 1; i >= 0; i, bit = i-1, bit+1 {
			if bit%8 == 0 {
				out = append(out, 0)
			}
			out[bit/8] |= byte(code>>i&1) << (7 - bit%8)
		}
	}
	put(lzwClear)
	for len(data) > 0 {
		code, n := int(data[0]), 1
		for ; n < len(data) && table[string(data[:n+1])] != 0; n++ {
			code = table[string(data[:n+1])]
		}
		put(code)
		table[string(data[:min(n+1, len(data))])+strings.Repeat("end", max(n+1-len(data), 0))] = lzwFirstFree + len(
			table,
		)
		data = data[n:]
		if free := lzwFirstFree + len(table); free == 4094 {
			put(lzwClear)
			table, width = map[string]int{}, lzwMinBits
		} else if free == 1<<width {
			width++
		}
	}
	put(lzwEnd)
	return out
}

func TestLZWAgreesWithTheLibrary(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 6))
	var d lzwDecoder
	for trial := range 24 {
		data := randomBytes(random, random.IntN(9000))
		for i := range data {
			data[i] %= []byte{1, 2, 9, 255}[trial%4]
		}
		packed := plainLZW(data)
		if got, err := d.decode(packed, 1<<20); err != nil || !bytes.Equal(got, data) {
			t.Fatalf("trial %d: got %d of %d bytes, %v", trial, len(got), len(data), err)
		}
		packed[random.IntN(len(packed))] ^= byte(random.Uint32())
		packed = packed[:len(packed)-trial%2*random.IntN(len(packed))]
		want, wantErr := io.ReadAll(lzw.NewReader(bytes.NewReader(packed), lzw.MSB, 8))
		if got, err := d.decode(
			packed,
			1<<30,
		); (err == nil) != (wantErr == nil) ||
			err == nil && !bytes.Equal(got, want) {
			t.Fatalf("trial %d, damaged: got %d bytes, %v; want %d bytes, %v", trial, len(got), err, len(want), wantErr)
		}
	}
}
