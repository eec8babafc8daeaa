package store

import (
	"testing"

	"github.com/assay-vision/assay/inspection/jsontest"
)

func TestJSONEncodingIsStable(t *testing.T) {
	jsontest.Pin[journalRecord](t, "journal_record")
	jsontest.Pin[relayRequest](t, "relay_request")
	jsontest.Pin[relayedVeto](t, "relayed_veto")
	jsontest.Pin[viewCounts](t, "view_counts")
	jsontest.Pin[lastProcess](t, "last_process")
}
