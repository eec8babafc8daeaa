package binding

import (
	"testing"

	"github.com/assay-vision/assay/inspection/jsontest"
)

func TestJSONEncodingIsStable(t *testing.T) {
	jsontest.Pin[restorePeriod](t, "restore_period")
	jsontest.Pin[ledger](t, "ledger")
}
