package ingest

import (
	"fmt"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func settingsOf(state *assayv1.CameraState) inspection.CameraSettings {
	return inspection.CameraSettings(sanitizeText(state.GetCameraSettings()))
}

// checkSettings compares the camera settings of a frame with the settings that its recipe requires. If they differ, it
// marks the job so that the frame is neither inspected nor forwarded to another node. Images from files are exempt.
func checkSettings(job *inspection.Job, fromFile bool) {
	f := &job.Frame
	switch wanted := job.Recipe.SettingsFor(f.View); {
	case f.CameraSettings == wanted:
	case fromFile:
		f.CameraSettings = inspection.SettingsOfFile
	default:
		job.WrongSettings = fmt.Sprintf("the image was taken with %s, but the recipe needs %s: "+
			"wait until the station is ready, and inspect the part again",
			f.CameraSettings.Describe(), wanted.Describe())
	}
}
