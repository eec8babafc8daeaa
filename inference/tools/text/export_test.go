package text

import "github.com/assay-vision/assay/inspection"

// FindLine runs a tool's search without the recogniser, and returns what is wrong with the lines.
func FindLine(c inspection.Checker, crop inspection.Crop) (fault string) {
	_, fault = c.(checker).search.find(crop, 0)
	return fault
}
