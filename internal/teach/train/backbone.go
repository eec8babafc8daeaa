package train

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// BackboneFile is the file name of the pretrained feature extractor for the more accurate ("fine") models. The command
// `make fine` creates the file. Assay's packages install it next to the executable.
const BackboneFile = "dinov2-small.onnx"

// FindBackbone reads the file at BackbonePath.
func FindBackbone(dirs ...string) ([]byte, error) {
	path, err := BackbonePath(dirs...)
	if err != nil {
		return nil, err
	}
	return os.ReadFile(path)
}

// BackbonePath searches dirs in order, and then the executable's directory, for BackboneFile. It skips empty entries.
// The error wraps fs.ErrNotExist if the file is not found.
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
