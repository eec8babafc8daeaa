package inspection

import "strings"

// lightingPrefix begins the last clause of a judgement's Detail if Observation.Lighting was set. Clients match this
// text: never change it.
const lightingPrefix = "lighting differs: "

// LightingNote returns the clause of a judgement's Detail that says how the lighting differs from the model's training
// images. It is empty if there is none.
func LightingNote(detail string) string {
	if at := strings.LastIndex(detail, lightingPrefix); at >= 0 {
		return detail[at:]
	}
	return ""
}
