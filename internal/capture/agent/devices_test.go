package agent

import (
	"os"
	"path/filepath"
	"testing"
)

func TestConfinedAgentWatchesOnlyItsOwnFolders(t *testing.T) {
	home := t.TempDir()
	outside := t.TempDir()
	if err := os.Symlink(outside, filepath.Join(home, "link")); err != nil {
		t.Fatal(err)
	}
	a := &Agent{cfg: &Config{File: filepath.Join(home, "cameras.yaml")}, client: Client{ConfineFolders: true}}
	for _, dir := range []string{"", ".", "../new", outside, home + "-new", "link", "link/new"} {
		if err := a.prepareFolder(dir); err == nil {
			t.Errorf("%q is accepted", dir)
		}
	}
	for _, dir := range []string{"samples", filepath.Join(home, "full-path")} {
		if err := a.prepareFolder(dir); err != nil {
			t.Errorf("%q: %v", dir, err)
		}
	}
}
