package pipeline

import "github.com/assay-vision/assay/inspection"

const noWindowDetail = "the product has a belt, but the image is no window with a part's box: " +
	"send the camera's frames through 'assay cameras run' or 'assay stream' of this version"

// noteWindow copies the description of a belt's window from the image's file into the frame, and so into the result. A
// damaged description is left for the decoder to report.
func noteWindow(f *inspection.Frame) {
	f.Window = nil
	if f.Image.Format != inspection.FormatRaw {
		f.Window, _ = inspection.WindowOf(f.Image.Data.Bytes())
	}
}

// lacksWindow reports whether a production frame of a belt does not say where its part is. The checks would then see the
// neighbours, and could take a neighbour's code for the part's serial.
func lacksWindow(job *inspection.Job) bool {
	return job.Recipe.Belt != nil && job.Frame.Window == nil && !job.Frame.Simulated
}
