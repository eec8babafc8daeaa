package cameras

import (
	"time"

	"github.com/assay-vision/assay/inspection"
)

// droppedFieldTTL is how long the node warns after it has dropped one of a camera's fields.
const droppedFieldTTL = 10 * time.Minute

// droppedField describes the latest of the plant's fields that a camera sent in vain.
type droppedField struct {
	why string
	at  time.Time
}

// NoteDroppedField makes the node warn that a field of the camera was dropped. It reports whether the warning is new.
func (c *Conn) NoteDroppedField(why string) (isNew bool) {
	c.registry.mu.Lock()
	defer c.registry.mu.Unlock()
	isNew = !c.camera.droppedField.isRecent()
	c.camera.droppedField = droppedField{why, time.Now()}
	return isNew
}

func (d droppedField) isRecent() bool { return d.why != "" && time.Since(d.at) < droppedFieldTTL }

func (d droppedField) warning(name inspection.CameraName) inspection.Problem {
	return inspection.Problemf("CAMERA_FIELD_DROPPED", "camera %s: %s", name, d.why).AtCamera(name)
}
