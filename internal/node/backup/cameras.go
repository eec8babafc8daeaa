package backup

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
	"github.com/assay-vision/assay/internal/datadir"
)

// CamerasFile is the configuration file in the folder of a node's own camera agent.
const CamerasFile = "cameras.yaml"

// originalSettings matches the files in which the agent saves a camera's own settings while a recipe overrides them.
// Without these files, a new PC would mistake the last product's exposure for the camera's own.
const originalSettings = "original-settings/*.json"

// agentFiles lists the files of an agent's folder that belong in a backup, relative to that folder. CamerasFile comes
// last, so that a copy that has this file is complete.
func agentFiles(dir string) []string {
	names, _ := fs.Glob(os.DirFS(dir), originalSettings) // Glob fails only for a malformed pattern.
	return append(names, CamerasFile)
}

// copyAgentFiles copies the agentFiles. Only their owner may read the copies, because an IP camera's address can contain
// a password.
func copyAgentFiles(from, to string) error {
	for _, name := range agentFiles(from) {
		text, err := os.ReadFile(filepath.Join(from, name))
		if err != nil {
			return err
		}
		target := filepath.Join(to, name)
		if err := os.MkdirAll(filepath.Dir(target), 0o750); err != nil {
			return err
		}
		if err := atomicfile.Write(target, text, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// camerasConfig is the part of CamerasFile that a restore needs. Package agent has the whole format, but importing it
// would link the camera drivers into the node.
type camerasConfig struct {
	Cameras map[string]struct {
		Watch struct {
			Dir string `yaml:"dir"`
		} `yaml:"watch"`
	} `yaml:"cameras"`
}

func parseCameras(text []byte) (c camerasConfig, ok bool) {
	err := yaml.Unmarshal(inspection.PlainText(text), &c)
	return c, err == nil
}

func restoredCameras(dataDir string) string {
	return filepath.Join(dataDir, datadir.RestoredCamerasDir, CamerasFile)
}

// HasCameras reports whether a data directory contains restored cameras that no agent has received yet.
func HasCameras(dataDir string) bool { return exists(restoredCameras(dataDir)) }

// InstallCameras moves any restored cameras from a data directory to the folder of the node's own agent, which must not
// be running. If the agent already has other cameras, InstallCameras changes nothing, because the agent's file may be
// newer than the backup. The node's status then warns of the unused file.
func InstallCameras(dataDir, agentDir string) error {
	if !HasCameras(dataDir) {
		return nil
	}
	restored, err := os.ReadFile(restoredCameras(dataDir))
	if err != nil {
		return err
	}
	present, err := os.ReadFile(filepath.Join(agentDir, CamerasFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	from := filepath.Dir(restoredCameras(dataDir))
	if !bytes.Equal(present, restored) {
		if c, ok := parseCameras(present); !ok || len(c.Cameras) > 0 {
			return nil
		}
		if err := copyAgentFiles(from, agentDir); err != nil {
			return err
		}
	}
	if err := makeWatchedFolders(absolute(agentDir), restored); err != nil {
		return err
	}
	return os.RemoveAll(from)
}

// makeWatchedFolders creates the watched folders that lie inside agentDir, as the page did when they were added. It
// creates no folder elsewhere, because an empty folder would hide a network share that is not mounted.
func makeWatchedFolders(agentDir string, text []byte) error {
	config, _ := parseCameras(text) // The agent reports any mistakes in the file.
	for _, camera := range config.Cameras {
		dir := camera.Watch.Dir
		if filepath.IsAbs(dir) {
			dir, _ = filepath.Rel(agentDir, dir)
		}
		if !filepath.IsLocal(dir) {
			continue
		}
		if err := os.MkdirAll(filepath.Join(agentDir, dir), 0o755); err != nil {
			return err
		}
	}
	return nil
}

// unusedCamerasWarning explains why the restored cameras are not running. agentDir is "" if the node has no agent.
func unusedCamerasWarning(dataDir, agentDir string) inspection.Problem {
	file := restoredCameras(dataDir)
	if agentDir == "" {
		return inspection.Problemf("RESTORED_CAMERAS_WITHOUT_AGENT",
			"the backup's cameras are not running, because this node has no camera agent: "+
				"start assayd with --cameras FOLDER, or move %s to another agent", file)
	}
	return inspection.Problemf("RESTORED_CAMERAS_NOT_INSTALLED",
		"the backup's cameras were not installed, because %s has other cameras or cannot be written: "+
			"copy the entries that you need from %s, and then delete that file",
		filepath.Join(agentDir, CamerasFile), file).
		With("file", file)
}
