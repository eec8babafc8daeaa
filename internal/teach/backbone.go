package teach

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// BackboneFile is the name of the file that `make fine` writes. The packages have it beside the program.
const BackboneFile = "dinov2-small.onnx"

// FineHint is for users whose model gets grade standard because BackboneFile is missing.
const FineHint = "To get fine on a node, run `assay models install backbone`. " +
	"For `assayd teach` in a source checkout, run `make fine`. Then teach again."

// FindBackbone reads the file at BackbonePath.
func FindBackbone(dirs ...string) ([]byte, error) {
	path, err := BackbonePath(dirs...)
	if err != nil {
		return nil, err
	}
	return os.ReadFile(path)
}

// BackbonePath finds BackboneFile in the first folder that has it, or else beside the program. Empty names are
// skipped. The error wraps fs.ErrNotExist if none has it.
func BackbonePath(dirs ...string) (string, error) {
	if program, err := os.Executable(); err == nil {
		dirs = append(slices.Clip(dirs), filepath.Dir(program))
	}
	var tried []string
	for _, dir := range dirs {
		if dir == "" {
			continue
		}
		path := filepath.Join(dir, BackboneFile)
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			return path, err
		}
		tried = append(tried, dir)
	}
	return "", fmt.Errorf("%s in [%s]: %w", BackboneFile, strings.Join(tried, ", "), fs.ErrNotExist)
}
