package certs

import (
	"testing"

	"github.com/assay-vision/assay/inspection/jsontest"
)

func TestJSONEncodingIsStable(t *testing.T) {
	jsontest.Pin[issuedRow](t, "issued_row")
	jsontest.Pin[storedCertificate](t, "stored_certificate")
}
