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
const FineHint = "To get fine, install the package assayd, or run `make fine` and copy " + BackboneFile +
	" into models.dir. Then teach again."

// FindBackbone reads BackboneFile from the first folder that has it, or else from beside the program. Empty names are
// skipped. The error wraps fs.ErrNotExist if none has it.
func FindBackbone(dirs ...string) ([]byte, error) {
	if program, err := os.Executable(); err == nil {
		dirs = append(slices.Clip(dirs), filepath.Dir(program))
	}
	var tried []string
	for _, dir := range dirs {
		if dir == "" {
			continue
		}
		if file, err := os.ReadFile(filepath.Join(dir, BackboneFile)); !errors.Is(err, fs.ErrNotExist) {
			return file, err
		}
		tried = append(tried, dir)
	}
	return nil, fmt.Errorf("%s in [%s]: %w", BackboneFile, strings.Join(tried, ", "), fs.ErrNotExist)
}
