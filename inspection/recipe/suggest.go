package recipe

import (
	"strings"

	"github.com/assay-vision/assay/inspection/spelling"
)

// suggest returns a hint for the error message about an unknown word. The hint names the most similar allowed word, or
// lists all allowed words if none is similar.
func suggest(word string, allowed []string) string {
	if similar := spelling.Similar(word, allowed); len(similar) > 0 {
		return "did you mean " + similar[0] + "?"
	}
	return "use one of " + strings.Join(allowed, ", ")
}
