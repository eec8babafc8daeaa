package ingest

import (
	"strings"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// checkFields returns the warning for a streamed frame with a faulty field, or "". The frame is inspected without that
// field, because a text for the record must never stop a line. Only the receiving goroutine may call checkFields.
func (st *stream) checkFields(h *assayv1.FrameHeader) string {
	_, err := inspection.NewFields(h.GetFields())
	if err == nil {
		return ""
	}
	warning := "a field was not recorded: " + strings.TrimPrefix(err.Error(), inspection.ErrInvalid.Error()+": ")
	if st.camera.NoteDroppedField(warning) {
		st.svc.deps.Log.Warn(warning, "line", st.key.Line, "station", st.key.Station, "camera", st.key.Camera)
	}
	return warning
}
