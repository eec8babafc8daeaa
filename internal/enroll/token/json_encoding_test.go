package token

import (
	"testing"

	"github.com/assay-vision/assay/inspection/jsontest"
)

func TestJSONEncodingIsStable(t *testing.T) {
	jsontest.Pin[Invitation](t, "invitation")
	jsontest.Pin[Database](t, "database")
}
