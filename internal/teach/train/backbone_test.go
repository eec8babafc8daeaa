package train

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestBackboneBesideTheProgramIsTheLastChoice(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	models := t.TempDir()
	if _, err := FindBackbone(models); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("without a file: got %v, want ErrNotExist", err)
	}
	for _, dir := range []string{filepath.Dir(program), models} {
		path := filepath.Join(dir, BackboneFile)
		if err := os.WriteFile(path, []byte(dir), 0o600); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = os.Remove(path) })
		if got, err := FindBackbone("", models); string(got) != dir {
			t.Errorf("got the file in %q, %v; want that in %q", got, err, dir)
		}
	}
}
