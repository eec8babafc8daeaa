package replay

import (
	"testing"

	"github.com/assay-vision/assay/inspection/jsontest"
)

func TestJSONEncodingIsStable(t *testing.T) {
	jsontest.Pin[ReplayImage](t, "replay_image")
	jsontest.Pin[Report](t, "report")
	jsontest.Pin[Request](t, "request")
}
