package store

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAStoreKeepsItsID(t *testing.T) {
	dir := t.TempDir()
	seen := map[string]bool{}
	for range 2 {
		s, err := openHere(t, dir)
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			id, err := s.ID()
			if err != nil || id == "" {
				t.Fatalf("got %q, %v", id, err)
			}
			seen[id] = true
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if len(seen) != 1 {
		t.Errorf("got the IDs %v, want one", seen)
	}
	if err := os.Remove(filepath.Join(dir, idFile)); err != nil {
		t.Fatal(err)
	}
	s, err := openHere(t, dir)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	if id, err := s.ID(); err != nil || seen[id] {
		t.Errorf("without its file: got %q, %v, want another ID", id, err)
	}
}
