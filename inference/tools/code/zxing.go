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

// LibraryEnv names the environment variable that says where the library is.
const LibraryEnv = "ASSAY_ZXING_LIB"

const (
	libraryName = "libZXing.so.4"
	// version is the only one accepted, so that all nodes read alike. scripts/env.sh pins the same.
	version = "3.1.1"

	imageFormatLum = 0x01000000
)

// zxing holds the functions of ZXingC.h. A uintptr is a pointer to one of the library's objects.
type zxing struct {
	Version func() string        `c:"ZXing_Version"`
	Free    func(unsafe.Pointer) `c:"ZXing_free"`

	NewView    func(*byte, int32, int32, int32, uint32, int32, int32) uintptr `c:"ZXing_ImageView_new_checked"`
	DeleteView func(uintptr)                                                  `c:"ZXing_ImageView_delete"`

	NewOptions func() uintptr                `c:"ZXing_ReaderOptions_new"`
	SetFormats func(uintptr, *uint32, int32) `c:"ZXing_ReaderOptions_setFormats"`

	Read          func(uintptr, uintptr) uintptr `c:"ZXing_ReadBarcodes"`
	Count         func(uintptr) int32            `c:"ZXing_Barcodes_size"`
	At            func(uintptr, int32) uintptr   `c:"ZXing_Barcodes_at"`
	DeleteResults func(uintptr)                  `c:"ZXing_Barcodes_delete"`
	Bytes         func(uintptr, *int32) *byte    `c:"ZXing_Barcode_bytes"`
	Identifier    func(uintptr) *byte            `c:"ZXing_Barcode_symbologyIdentifier"`
}

// formats gives each format its ZXing_BarcodeFormat, and the symbology identifiers that mean GS1. The second of a pair
// is for a symbol with an ECI.
var formats = map[Format]struct {
	id  uint32
	gs1 [2]string
}{
	DataMatrix: {'d' | ' '<<8, [2]string{"]d2", "]d5"}},
	QR:         {'Q' | '2'<<8, [2]string{"]Q3", "]Q4"}},
	Code128:    {'C' | ' '<<8, [2]string{"]C1", "]C1"}},
}

// library is a loaded zxing-cpp. It is never unloaded, and safe for concurrent use.
type library struct {
	zxing
	options map[Format]uintptr
}

// loaded is global because a loaded library is.
var (
	loading sync.Mutex
	loaded  atomic.Pointer[library]
)

// Load loads zxing-cpp, unless it is loaded: from $ASSAY_ZXING_LIB, else from beside the program, else through the
// system's loader. The error wraps inspection.ErrNotReady. A later call tries again.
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
	l := &library{options: map[Format]uintptr{}}
	err := bind(path, &l.zxing)
	if err == nil && l.Version() != version {
		err = fmt.Errorf("%s has version %s", path, l.Version())
	}
	if err != nil {
		return nil, fmt.Errorf("%w: codes cannot be read without zxing-cpp %s (%w): install the package assayd, "+
			"run `make codes`, or name the library in %s", inspection.ErrNotReady, version, err, LibraryEnv)
	}
	for format, f := range formats {
		l.options[format] = l.NewOptions()
		l.SetFormats(l.options[format], &f.id, 1)
	}
	return l, nil
}

// decode returns all symbols of a format that the library finds in an image as it is.
func (l *library) decode(im *image.Gray, format Format) ([]Symbol, error) {
	if len(im.Pix) < im.Stride*im.Rect.Dy() { // the library wants the padding of the last row too
		im = compact(im)
	}
	var pinned runtime.Pinner // the view keeps the pointer
	pinned.Pin(&im.Pix[0])
	defer pinned.Unpin()
	w, h := im.Rect.Dx(), im.Rect.Dy()
	view := l.NewView(&im.Pix[0], int32(im.Stride*h), int32(w), int32(h), imageFormatLum, int32(im.Stride), 1)
	if view == 0 {
		return nil, fmt.Errorf("zxing-cpp refuses an image of %d x %d", w, h)
	}
	defer l.DeleteView(view)
	results := l.Read(view, l.options[format])
	if results == 0 {
		return nil, errors.New("zxing-cpp failed on the image")
	}
	defer l.DeleteResults(results)

	codes := make([]Symbol, l.Count(results))
	for i := range codes {
		symbol := l.At(results, int32(i))
		identifier := l.identifier(symbol)
		gs1 := formats[format].gs1
		codes[i] = Symbol{Data: l.content(symbol), GS1: identifier == gs1[0] || identifier == gs1[1]}
	}
	return codes, nil
}

// content returns a symbol's bytes. The library's text is ambiguous: it puts GS1 identifiers in brackets, which the
// data may contain too.
func (l *library) content(symbol uintptr) []byte {
	var n int32
	data := l.Bytes(symbol, &n)
	if data == nil {
		return nil
	}
	defer l.Free(unsafe.Pointer(data))
	return bytes.Clone(unsafe.Slice(data, n))
}

// identifier returns a symbol's symbology identifier of ISO/IEC 15424.
func (l *library) identifier(symbol uintptr) string {
	text := l.Identifier(symbol)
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
