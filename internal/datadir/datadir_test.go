package datadir

import (
	"os"
	"path/filepath"
	"testing"
)

func TestIDIsStableUntilItsFileIsRemoved(t *testing.T) {
	dir := t.TempDir()
	read := func() string {
		t.Helper()
		id, err := ID(dir)
		if err != nil || id == "" {
			t.Fatalf("got %q, %v; want an ID", id, err)
		}
		return id
	}

	first := read()
	if second := read(); second != first {
		t.Errorf("got %q, then %q; want one ID", first, second)
	}

	if err := os.Remove(filepath.Join(dir, idFile)); err != nil {
		t.Fatal(err)
	}
	if read() == first {
		t.Error("the ID outlives its file")
	}
}
