package inspection

import (
	"testing"

	"github.com/assay-vision/assay/inspection/jsontest"
)

func TestJSONEncodingIsStable(t *testing.T) {
	jsontest.Pin[Activation](t, "activation")
	jsontest.Pin[cursorPayload](t, "cursor_payload")
	jsontest.Pin[Query](t, "query")
	jsontest.Pin[AuditEntry](t, "audit_entry")
	jsontest.Pin[SharedRecord](t, "shared_record")
	jsontest.Pin[ConfigRevision](t, "config_revision")
	jsontest.Pin[ContainmentScope](t, "containment_scope")
	jsontest.Pin[DecidedCalls](t, "decided_calls")
	jsontest.Pin[CameraReport](t, "camera_report")
	jsontest.Pin[Proposal](t, "proposal")
	jsontest.Pin[Entry](t, "entry")
	jsontest.Pin[Disposition](t, "disposition")
}
