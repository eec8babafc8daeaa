package archive

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestPreviewCountsOnlyExportedImages(t *testing.T) {
	image := inspection.ImageInfo{State: inspection.ImageKept, Format: inspection.FormatPNG, Size: 500 << 20}
	items := []inspection.TestItem{
		{Kind: inspection.TestGood, Image: image},
		{Kind: inspection.TestDefect, Image: image},
		{Kind: inspection.TestUndecided, Image: image},
	}
	for used, fits := range map[int]bool{23 << 20: true, 24 << 20: false} {
		if got := previewImages(used, index{}, items); got.GetImagesFit() != fits || got.GetImageBytes() != 1000<<20 {
			t.Errorf("with %d bytes of models: got %v", used, got)
		}
	}
}
