package files

import (
	"bytes"
	"path/filepath"
	"testing"

	"golang.org/x/image/bmp"
	"golang.org/x/image/tiff"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/formats"
)

func TestAnImageKeepsItsPixelsUntilItIsReleased(t *testing.T) {
	kept := map[uint64]inspection.Image{}
	for seed := range uint64(60) {
		var file bytes.Buffer
		var err error
		switch seed % 3 {
		case 0:
			err = bmp.Encode(&file, noise(seed))
		case 1:
			err = tiff.Encode(&file, noise(seed), nil)
		default:
			file.WriteString("P5 24 16 255\n")
			file.Write(noise(seed).Pix)
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(writeFiles(t, map[string][]byte{"image": file.Bytes()}), "image")
		image, _, err := readImage(path, formats.Options{MaxBytes: DefaultMaxBytes})
		if err != nil {
			t.Fatal(err)
		}
		if seed%2 == 0 {
			kept[seed] = image
		} else {
			image.Data.Release()
		}
	}
	for seed, image := range kept {
		if !bytes.Equal(image.Data.Bytes(), noise(seed).Pix) {
			t.Errorf("image %d has other pixels than its file", seed)
		}
	}
}
