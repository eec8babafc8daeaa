package reduced

import (
	"testing"

	"github.com/assay-vision/assay/inspection/jsontest"
)

func TestJSONEncodingIsStable(t *testing.T) {
	jsontest.Pin[Frame](t, "frame")
}
