package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/taught"
)

func (t teachFlags) chooseGrade(out io.Writer, modelsDir string) (taught.Grade, []byte, error) {
	grade := taught.Grade(t.grade)
	if grade != "" && grade != taught.Standard && grade != taught.Fine {
		return "", nil, fmt.Errorf("%w: --grade %q: want standard or fine", usage.Err, grade)
	}
	if grade != taught.Fine {
		return taught.Standard, nil, nil
	}
	backbone, err := teach.FindBackbone(modelsDir, t.models)
	if errors.Is(err, fs.ErrNotExist) {
		fmt.Fprintf(out, "Warning: the model gets grade standard (%v). %s\n", err, teach.FineHint)
		return taught.Standard, nil, nil
	}
	return taught.Fine, backbone, err
}
