package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyThePackagedServiceMayGenerateCodeWhileOpenVINOIsInstalled(t *testing.T) {
	s := packagedService{root: t.TempDir()}
	packaged := filepath.Join(s.root, packagedLibraries)
	var out strings.Builder
	check := func(step string, err error, wantAllowed bool) {
		t.Helper()
		text, _ := os.ReadFile(s.dropIn())
		if allowed := strings.Contains(
			string(text),
			"\nMemoryDenyWriteExecute=no\n",
		); err != nil ||
			allowed != wantAllowed {
			t.Errorf("%s: got %v and the drop-in %q", step, err, text)
		}
	}
	check("installed elsewhere", s.allowOpenVINO(&out, t.TempDir()), false)
	check("installed", s.allowOpenVINO(&out, packaged), true)
	if !strings.Contains(out.String(), "daemon-reload") {
		t.Errorf("the output %q does not say how to apply the change", out.String())
	}
	check("removed elsewhere", s.forbidOpenVINO(&out, t.TempDir()), true)
	check("removed", s.forbidOpenVINO(&out, packaged), false)
	check("removed again", s.forbidOpenVINO(&out, packaged), false)
}
