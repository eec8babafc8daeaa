package access

import (
	"testing"

	"github.com/assay-vision/assay/inspection/jsontest"
)

func TestJSONEncodingIsStable(t *testing.T) {
	jsontest.Pin[Account](t, "account")
	jsontest.Pin[Key](t, "key")
	jsontest.Pin[auditedFields](t, "audited_fields")
	jsontest.Pin[Principal](t, "principal")
}
