package backup

import (
	"testing"

	"github.com/assay-vision/assay/inspection/jsontest"
)

func TestJSONEncodingIsStable(t *testing.T) {
	jsontest.Pin[inventory](t, "inventory")
}
