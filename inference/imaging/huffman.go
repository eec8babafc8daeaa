//go:build gocv_specific_modules

package imaging

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"slices"
	"strings"
	"sync"
)

// fuzzedLibjpegs lists the versions of libjpeg-turbo with which `make test SUITE=jpeg` has passed. The fast decoder in
// huffman.h uses a private interface, so it is enabled only for these versions. Debian 12 and 13 have 2.1.5.
var fuzzedLibjpegs = []string{"2.1.5"}

// CheckFastJPEG returns nil if this package's fast Huffman decoder is used for baseline JPEGs (ADR 0054). Otherwise the
// error explains why not. The fallback is libjpeg's decoder, which is slower but gives the same pixels.
func CheckFastJPEG() error { return fastJPEGProblem() }

var fastJPEGProblem = sync.OnceValue(func() error {
	if version := libjpegVersion(); !slices.Contains(fuzzedLibjpegs, version) {
		return fmt.Errorf("libjpeg-turbo's version is %s, and the faster decoder is tested only with %s",
			version, strings.Join(fuzzedLibjpegs, ", "))
	}
	if err := huffmanSelfTest(); err != nil {
		return fmt.Errorf("the faster decoder failed its self-test: %w", err)
	}
	return nil
})

// huffmanSelfTest checks that the fast decoder and libjpeg's decoder agree on a small image, in case a distribution has
// patched the library.
func huffmanSelfTest() error {
	const side = 32
	want := NewImage()
	defer want.Close()
	got := NewImage()
	defer got.Close()
	if err := errors.Join(want.allocate(side, side, 3), got.allocate(side, side, 3)); err != nil {
		return err
	}
	for i := range want.buf {
		want.buf[i] = byte(i * i / 64 % 251)
	}
	clear(got.buf)
	data, err := writeJPEG(want, image.Rect(0, 0, side, side))
	if err != nil {
		return err
	}
	if _, err := readJPEG(data, 0, false, want); err != nil {
		return err
	}
	fast, err := readJPEG(data, 0, true, got)
	switch {
	case err != nil:
		return err
	case !fast:
		return errors.New("it gave up on a valid file")
	case !bytes.Equal(got.buf, want.buf):
		return errors.New("its pixels differ from libjpeg's")
	}
	return nil
}
