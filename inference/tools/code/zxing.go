package code

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/assay-vision/assay/inspection"
)

// LibraryEnv is the environment variable that contains the path of the zxing-cpp library.
const LibraryEnv = "ASSAY_ZXING_LIB"

const (
	libraryName = "libZXing.so.4"
	// version is the only accepted version of zxing-cpp, so that all nodes give the same results. It must match
	// scripts/env.sh.
	version = "3.1.1"

	imageFormatLum = 0x01000000
	contentTypeGS1 = 3
	charsetUTF8    = 29
	// textModePlain returns the text unchanged. The default mode puts GS1 identifiers in brackets, which is ambiguous
	// if the data contains brackets too.
	textModePlain = 0
)

// zxing holds the functions of ZXingC.h. A uintptr is a pointer to one of the library's objects.
type zxing struct {
	Version func() string        `c:"ZXing_Version"`
	Free    func(unsafe.Pointer) `c:"ZXing_free"`

	NewView    func(*byte, int32, int32, int32, uint32, int32, int32) uintptr `c:"ZXing_ImageView_new_checked"`
	DeleteView func(uintptr)                                                  `c:"ZXing_ImageView_delete"`

	NewOptions   func() uintptr                `c:"ZXing_ReaderOptions_new"`
	SetFormats   func(uintptr, *uint32, int32) `c:"ZXing_ReaderOptions_setFormats"`
	SetTextMode  func(uintptr, int32)          `c:"ZXing_ReaderOptions_setTextMode"`
	SetDownscale func(uintptr, bool)           `c:"ZXing_ReaderOptions_setTryDownscale"`
	// SetCharset is bound to a C++ method, because the C API has no equivalent. If no character set is given, the
	// library guesses, and mistakes "ÄÖÜ" for Shift JIS.
	SetCharset func(uintptr, uint8) `c:"_ZNR5ZXing13ReaderOptions12characterSetENS_12CharacterSetE"`

	Read          func(uintptr, uintptr) uintptr `c:"ZXing_ReadBarcodes"`
	Count         func(uintptr) int32            `c:"ZXing_Barcodes_size"`
	At            func(uintptr, int32) uintptr   `c:"ZXing_Barcodes_at"`
	DeleteResults func(uintptr)                  `c:"ZXing_Barcodes_delete"`
	Bytes         func(uintptr, *int32) *byte    `c:"ZXing_Barcode_bytes"`
	BytesECI      func(uintptr, *int32) *byte    `c:"ZXing_Barcode_bytesECI"`
	HasECI        func(uintptr) bool             `c:"ZXing_Barcode_hasECI"`
	Text          func(uintptr) *byte            `c:"ZXing_Barcode_text"`
	ContentType   func(uintptr) int32            `c:"ZXing_Barcode_contentType"`
	SequenceSize  func(uintptr) int32            `c:"ZXing_Barcode_sequenceSize"`
	Position      func(uintptr) position         `c:"ZXing_Barcode_position"`
}

// formats maps each Format to the matching ZXing_BarcodeFormat constant of the C API.
var formats = map[Format]uint32{
	DataMatrix: 'd' | ' '<<8,
	QR:         'Q' | '2'<<8,
	Code128:    'C' | ' '<<8,
	// The general Code 39 of the library would rewrite some serials as Full ASCII, or as Italian pharmacy codes.
	Code39: 'A' | 's'<<8,
	ITF:    'I' | ' '<<8,
	EAN13:  'E' | '1'<<8,
	EAN8:   'E' | '8'<<8,
	UPCA:   'E' | 'a'<<8,
}

// library is a loaded zxing-cpp. It is never unloaded, and safe for concurrent use.
type library struct {
	zxing
	options map[Format]uintptr
	// fullSizeBars is the set of zxing options for reading barcodes at full size only. It turns off
	// downscaling, which could distort the bars into a different valid code.
	fullSizeBars map[Format]uintptr
}

// This state is global, because a shared library is loaded for the whole process.
var (
	loading sync.Mutex
	loaded  atomic.Pointer[library]
)

// Load loads zxing-cpp if it is not yet loaded. It uses $ASSAY_ZXING_LIB if set, and otherwise looks beside the
// executable and then on the system's library path. The error wraps inspection.ErrNotReady, and a later call tries
// again.
func Load() error {
	_, err := load()
	return err
}

func load() (*library, error) {
	if l := loaded.Load(); l != nil {
		return l, nil
	}
	loading.Lock()
	defer loading.Unlock()
	if l := loaded.Load(); l != nil {
		return l, nil
	}
	l, err := open(libraryPath())
	if err != nil {
		return nil, err
	}
	loaded.Store(l)
	return l, nil
}

func libraryPath() string {
	if path := os.Getenv(LibraryEnv); path != "" {
		return path
	}
	if program, err := os.Executable(); err == nil {
		path := filepath.Join(filepath.Dir(program), libraryName)
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return libraryName
}

func open(path string) (*library, error) {
	l := &library{options: map[Format]uintptr{}, fullSizeBars: map[Format]uintptr{}}
	err := bind(path, &l.zxing)
	if err == nil && l.Version() != version {
		err = fmt.Errorf("%s has version %s", path, l.Version())
	}
	if err != nil {
		return nil, fmt.Errorf("%w: codes cannot be read without zxing-cpp %s (%w): install the package assayd, "+
			"run `make codes`, or name the library in %s", inspection.ErrNotReady, version, err, LibraryEnv)
	}
	for format := range formats {
		l.options[format] = l.optionsFor(format)
		l.fullSizeBars[format] = l.optionsFor(format)
		l.SetDownscale(l.fullSizeBars[format], false)
	}
	return l, nil
}

func (l *library) optionsFor(format Format) uintptr {
	options := l.NewOptions()
	l.SetFormats(options, new(formats[format]), 1)
	l.SetTextMode(options, textModePlain)
	l.SetCharset(options, charsetUTF8)
	return options
}

// decode returns all symbols that the library finds in an image, without any preprocessing.
func (l *library) decode(im *image.Gray, options uintptr) (seen []sighting, err error) {
	err = l.visitResults(im, options, func(result uintptr) {
		seen = append(seen, sighting{l.symbol(result), im, l.Position(result).polygon(1)})
	})
	return seen, err
}

// visitResults decodes an image and calls visit for each result. A result is valid only during that call.
func (l *library) visitResults(im *image.Gray, options uintptr, visit func(result uintptr)) error {
	// The library expects a full stride of bytes for every row. A sub-image's last row can be shorter, so copy such an
	// image.
	if len(im.Pix) < im.Stride*im.Rect.Dy() {
		im = compact(im)
	}
	var pinned runtime.Pinner // Pin the pixels, because the C image view keeps a pointer to them.
	pinned.Pin(&im.Pix[0])
	defer pinned.Unpin()
	w, h := im.Rect.Dx(), im.Rect.Dy()
	view := l.NewView(&im.Pix[0], int32(im.Stride*h), int32(w), int32(h), imageFormatLum, int32(im.Stride), 1)
	if view == 0 {
		return fmt.Errorf("zxing-cpp refuses an image of %d x %d", w, h)
	}
	defer l.DeleteView(view)
	results := l.Read(view, options)
	if results == 0 {
		return errors.New("zxing-cpp failed on the image")
	}
	defer l.DeleteResults(results)

	for i := range l.Count(results) {
		visit(l.At(results, i))
	}
	return nil
}

// symbol copies a zxing-cpp result into a Symbol.
func (l *library) symbol(result uintptr) Symbol {
	c := Symbol{Data: l.content(l.Bytes, result), GS1: l.ContentType(result) == contentTypeGS1}
	if text := l.text(result); l.HasECI(result) {
		c.stated = text
		c.unsupported = checkCharsets(l.content(l.BytesECI, result))
	} else if hasKanjiMode(c.Data, text) {
		c.stated = text
	}
	switch n := l.SequenceSize(result); {
	case n > 1:
		c.unsupported = fmt.Errorf("is one of %d symbols of a structured append: print the message as one", n)
	case c.unsupported == nil && c.stated != "" && bytes.IndexByte(bytes.TrimRight(c.Data, "\x00"), 0) >= 0:
		// The library's text is a C string, so it has been truncated at the NUL.
		c.unsupported = errors.New("has a NUL within its text: remove it")
	}
	return c
}

func (l *library) content(get func(uintptr, *int32) *byte, result uintptr) []byte {
	var n int32
	data := get(result, &n)
	if data == nil {
		return nil
	}
	defer l.Free(unsafe.Pointer(data))
	return bytes.Clone(unsafe.Slice(data, n))
}

func (l *library) text(result uintptr) string {
	text := l.Text(result)
	if text == nil {
		return ""
	}
	defer l.Free(unsafe.Pointer(text))
	var s strings.Builder
	for c := text; *c != 0; c = (*byte)(unsafe.Add(unsafe.Pointer(c), 1)) {
		s.WriteByte(*c)
	}
	return s.String()
}
