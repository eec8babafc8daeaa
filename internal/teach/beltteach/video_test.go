package beltteach

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/video/child"
)

func TestNodeWithoutADecoderNamesThePackage(t *testing.T) {
	t.Setenv(child.PathVariable, filepath.Join(t.TempDir(), "absent"))
	v := &video{}
	defer v.close()
	if err := v.receive(strings.NewReader("a video")); err != nil {
		t.Fatal(err)
	}
	err := v.index(t.Context())
	if !errors.Is(err, inspection.ErrRefused) || !strings.Contains(err.Error(), "install the package assay-video") {
		t.Errorf("got %v, want a refusal that names the package", err)
	}
}
