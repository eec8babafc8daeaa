package teach

import (
	"testing"

	"github.com/assay-vision/assay/internal/teach/worker"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/proto/prototest"
)

func TestStringSetsMatchTheirEnums(t *testing.T) {
	warning := func(w worker.ImageWarning) assayv1.ImageWarning {
		images := []worker.ScreenedImage{{Warnings: []worker.ImageWarning{w}}}
		return FromTaught(Taught{Images: images}).GetImages()[0].GetWarnings()[0]
	}
	prototest.CheckEnum(t, warning,
		worker.WarnUnusable, worker.WarnOutlier, worker.WarnWouldPass,
		worker.WarnSamePart, worker.WarnOtherLight, worker.WarnAnotherSize)
}
