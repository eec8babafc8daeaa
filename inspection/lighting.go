package inspection

import "strings"

// lightingPrefix begins a Judgement.LightingNote. It must not change, because the record keeps only Detail.
const lightingPrefix = "lighting differs: "

// StoredLightingNote returns the LightingNote of a stored judgement, which it takes from the end of the Detail.
func StoredLightingNote(detail string) string {
	if at := strings.LastIndex(detail, lightingPrefix); at >= 0 {
		return detail[at:]
	}
	return ""
}
