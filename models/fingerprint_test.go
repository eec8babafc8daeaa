package models

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models/onnx"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

func TestKnownChecksumIsNeverGivenToOtherBytes(t *testing.T) {
	const size = 5 * fingerprintBlock
	for _, length := range []int{size, size + 1} {
		for _, at := range []int{0, 0, fingerprintBlock - 1, fingerprintBlock, length - 1} {
			data := make([]byte, length)
			data[at] = 1
			if got := Describe("", data).SHA256; got != shaOf(data) {
				t.Errorf("byte %d of %d: got %s, want %s", at, length, got, shaOf(data))
			}
			streamed, err := fingerprintFile(fstest.MapFS{"f": {Data: data}}, "f")
			if _, known := checksums.get(streamed); err != nil || !known {
				t.Errorf("byte %d of %d: the file is not recognised (%v)", at, length, err)
			}
		}
	}
}

func TestStoredBackboneIsWrittenAgainOnlyIfItIsDamaged(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s := newTestRepo(t)
	var ref inspection.ModelRef
	add := func(version string) (path string, backbone fs.FileInfo) {
		ends := []onnx.Tensor{{Name: "output0", Type: "float32", Shape: []int64{-1, 1}}}
		mark := onnx.Backbone{Inputs: ends, Outputs: ends, Weights: 1}.String()
		plain := onnxtest.YOLO(0).File(t)
		file, err := onnx.Read(plain)
		check(err)
		all := goodFiles("")
		all[GraphFile], err = onnx.Extend(plain, onnx.Extension{
			Inputs:   file.Inputs,
			Outputs:  file.Outputs,
			Metadata: map[string]string{"version": version, onnx.BackboneKey: mark},
		})
		check(err)
		u, err := s.BeginUpload("pair", version)
		check(err)
		for name, data := range all {
			check(u.addWhole(name, data))
		}
		ref, err = u.Check()
		check(errors.Join(err, u.Keep(ref.Digest), u.Close()))
		m, err := s.Load(ref)
		check(err)
		if graph, err := m.Graph(); !bytes.Equal(graph, all[GraphFile]) {
			t.Fatalf("version %s is read back with another graph (%v)", version, err)
		}
		shared, _ := filepath.Glob(filepath.Join(s.dir, sharedDir, "*"))
		if strays, _ := filepath.Glob(filepath.Join(s.dir, "*", sharedDir, "*")); len(shared) != 1 || strays != nil {
			t.Fatalf("got the backbones %q and %q, want one", shared, strays)
		}
		backbone, err = os.Stat(shared[0])
		check(err)
		return shared[0], backbone
	}
	path, first := add("1")
	if _, second := add("2"); !os.SameFile(first, second) {
		t.Error("the backbone was written again")
	}
	check(os.WriteFile(path, make([]byte, first.Size()), 0o600))
	if _, err := s.Load(ref); !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("with a damaged backbone: got %v, want ErrInvalid", err)
	}
	add("3")
}
