package backup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestRestoredCamerasNeverReplaceOtherCameras(t *testing.T) {
	const (
		restored = "cameras: {top: {watch: {dir: samples}}, side: {watch: {dir: ../share}}}"
		newer    = "cameras: {bottom: {genicam: {device: '17'}}}"
		broken   = "cameras: [oops"
		original = "original-settings/camera-17.json"
	)
	write := func(path, text string) {
		if err := errors.Join(
			os.MkdirAll(filepath.Dir(path), 0o700),
			os.WriteFile(path, []byte(text), 0o600),
		); err != nil {
			t.Fatal(err)
		}
	}
	for present, want := range map[string]string{
		"": restored, "cameras: {}": restored, restored: restored, newer: newer, broken: broken,
	} {
		dataDir := t.TempDir()
		agentDir := filepath.Join(t.TempDir(), "agent")
		write(restoredCameras(dataDir), restored)
		write(filepath.Join(filepath.Dir(restoredCameras(dataDir)), original), "[]")
		if present != "" {
			write(filepath.Join(agentDir, CamerasFile), present)
		}
		err := InstallCameras(dataDir, agentDir)
		if got, _ := os.ReadFile(filepath.Join(agentDir, CamerasFile)); err != nil || string(got) != want {
			t.Errorf("over %q: got %q (%v), want %q", present, got, err, want)
		}
		for path, wanted := range map[string]bool{
			restoredCameras(dataDir):            want != restored,
			filepath.Join(agentDir, original):   want != present,
			filepath.Join(agentDir, "samples"):  want == restored,
			filepath.Join(agentDir, "../share"): false,
		} {
			if exists(path) != wanted {
				t.Errorf("over %q: %s exists: got %t, want %t", present, path, !wanted, wanted)
			}
		}
	}
}
