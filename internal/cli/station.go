package cli

import (
	"fmt"
	"strings"

	"github.com/assay-vision/assay/internal/cli/usage"
)

// ParseStation reads the optional argument LINE/STATION.
func ParseStation(args []string) (line, station string, _ error) {
	if len(args) == 0 {
		return "", "", nil
	}
	line, station, _ = strings.Cut(args[0], "/")
	if line == "" || station == "" {
		return "", "", fmt.Errorf("%w: %q is no station: write LINE/STATION", usage.Err, args[0])
	}
	return line, station, nil
}
