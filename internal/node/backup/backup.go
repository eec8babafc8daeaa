// Package backup saves a standalone node to a single archive, and restores it. The archive contains the data directory,
// the node's settings, the files that they refer to, and the cameras of the node's own agent.
package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/dustin/go-humanize"
	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection/atomicfile"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/scratch"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/train"
)

// inventoryFile names the file that tells a backup what to include: the node's settings, and the node's files outside
// the data directory. The running node writes this file, because the backup command does not know the node's flags or
// environment.
const inventoryFile = "inventory.json"

// inventory is the content of inventoryFile. All its paths are absolute.
type inventory struct {
	// Settings contains the node's settings, as returned by config.Config.Portable.
	Settings map[string]any `json:"settings"`
	// Files maps the name of a setting to the file that the setting refers to.
	Files map[string]string `json:"files"`
	// Pinned lists the files that cannot be restored to a different path, because the database refers to them by path.
	Pinned []string `json:"pinned"`
	// Reserve is the setting images.min_free, in bytes.
	Reserve int64 `json:"reserve"`
	// Cameras is the folder of the node's own camera agent. It is empty if the node has no agent.
	Cameras string `json:"cameras"`
}

// backboneKey is the key in inventory.Files for the pretrained base model (the backbone). The backbone is the only file
// in models.dir that is backed up, because the data directory has copies of the other models.
const backboneKey = "models.dir"

func absolute(path string) string {
	// Abs fails only if there is no working directory. A relative path is unusable then anyway.
	full, _ := filepath.Abs(path)
	return full
}

func newInventory(cfg config.Config) (v inventory, err error) {
	v.Files = cfg.Files()
	v.Reserve = int64(cfg.Images.MinFree)
	if cfg.Models.Dir != "" {
		v.Files[backboneKey] = filepath.Join(cfg.Models.Dir, train.BackboneFile)
	}
	for key, path := range v.Files {
		v.Files[key] = absolute(path)
	}
	v.Settings, err = cfg.Portable()
	return v, err
}

// save writes the inventory, with the paths in `pinned` added, to dataDir. It skips the write if the file is already up
// to date.
func (v inventory) save(dataDir string, pinned []string) error {
	for _, path := range pinned {
		v.Pinned = append(v.Pinned, absolute(path))
	}
	slices.Sort(v.Pinned)
	v.Pinned = slices.Compact(v.Pinned)
	text, err := json.MarshalIndent(v, "", "  ")
	path := filepath.Join(dataDir, inventoryFile)
	if old, _ := os.ReadFile(path); err != nil || bytes.Equal(old, text) {
		return err
	}
	return atomicfile.Write(path, text, 0o600)
}

// readInventory reads the inventory file in dataDir. It returns the zero value if the file does not exist, because no
// node has run there yet.
func readInventory(dataDir string) (v inventory, _ error) {
	v.Reserve = int64(config.Default().Images.MinFree) // The file is missing if the node could not write it.
	text, err := os.ReadFile(filepath.Join(dataDir, inventoryFile))
	if err == nil {
		err = yaml.Unmarshal(text, &v) // parse the JSON as YAML, so that integers do not become floats
	}
	if errors.Is(err, fs.ErrNotExist) {
		return v, nil
	}
	return v, err
}

func (v inventory) options(withoutImages bool) datadir.BackupOptions {
	outside := slices.AppendSeq(v.Pinned, maps.Values(v.Files))
	if v.Cameras != "" {
		for _, name := range agentFiles(v.Cameras) {
			outside = append(outside, filepath.Join(v.Cameras, name))
		}
	}
	return datadir.BackupOptions{
		WithoutImages: withoutImages,
		Outside:       outside,
		CheckOutside: func(path string) error {
			// Only the backbone model can be verified, because the other files have no checksum.
			if path != v.Files[backboneKey] {
				return nil
			}
			file, err := os.ReadFile(path)
			if err == nil {
				_, err = graph.ReadDINO(file)
			}
			return err
		},
	}
}

// Write streams a backup to out. The node may be running. If some of the node's files are damaged, Write still finishes
// the backup, and returns a *datadir.DamageError.
func Write(ctx context.Context, dataDir string, out io.Writer, withoutImages bool) error {
	v, err := readInventory(dataDir)
	if err != nil {
		return err
	}
	return datadir.Backup(ctx, dataDir, out, v.options(withoutImages))
}

// checkTarget checks that there is room for a backup in folder, but only if folder is on the node's image disk. A
// backup there has to leave images.min_free bytes free, or the node would start deleting images.
func checkTarget(ctx context.Context, dataDir, folder string, withoutImages bool) error {
	target, targetErr := scratch.Measure(folder)
	images, imagesErr := scratch.Measure(filepath.Join(dataDir, datadir.ImagesDir))
	// SameAs mistakes two disks of equal size for the same disk, so compare their free space too.
	const drift = 64 << 20
	if targetErr != nil || imagesErr != nil || !target.SameAs(images) || target.Free > images.Free+drift {
		return nil
	}
	v, err := readInventory(dataDir)
	if err != nil {
		return err
	}
	size, err := datadir.BackupBytes(ctx, dataDir, v.options(withoutImages))
	if room := max(0, target.Free-v.Reserve); err == nil && size > room {
		return fmt.Errorf("%s is on the node's own disk, which has %s above images.min_free, so a backup of up to %s "+
			"would displace images: name a file on another disk, download the backup under System > Backup, "+
			"or stream it with 'assayd backup - | ssh HOST \"cat > FILE\"'",
			folder, humanize.IBytes(uint64(room)), humanize.IBytes(uint64(size)))
	}
	return err
}

// WriteFile writes a backup of dataDir to a new file at path. The file appears only once it is complete. The node may
// be running.
//
// A *datadir.DamageError does not mean that writing failed: the backup exists and can be restored.
func WriteFile(ctx context.Context, dataDir, path string, withoutImages bool) error {
	if _, err := os.Lstat(path); err == nil {
		return fmt.Errorf("%s exists, and nothing is overwritten: name a new file", path)
	}
	if within, _ := filepath.Rel(absolute(dataDir), absolute(path)); filepath.IsLocal(within) {
		return fmt.Errorf("%s is inside %s: name a file on another disk", path, dataDir)
	}
	if err := datadir.CheckBackup(dataDir); err != nil {
		return err
	}
	if err := checkTarget(ctx, dataDir, filepath.Dir(absolute(path)), withoutImages); err != nil {
		return err
	}
	file, err := atomicfile.Create(path, 0o600)
	if err != nil {
		return err
	}
	defer file.Discard()
	err = Write(ctx, dataDir, file, withoutImages)
	if _, complete := errors.AsType[*datadir.DamageError](err); err != nil && !complete {
		return err
	}
	return cmp.Or(file.Commit(), err)
}

// Restore unpacks a backup into a new or empty data directory, and points the node's settings at the restored files.
//
// It never writes outside dataDir. Files that belong elsewhere are returned in toCopy, as a map from destination to
// source, for the user to copy. Unless takeOver is true, the restored node waits for its [Takeover].
func Restore(ctx context.Context, path, dataDir string, takeOver bool) (toCopy map[string]string, _ error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	err = datadir.Restore(ctx, file, dataDir, func() (err error) {
		if toCopy, err = restoreInventory(dataDir); err != nil || takeOver {
			return err
		}
		return atomicfile.Write(filepath.Join(dataDir, datadir.TakeoverFile), nil, 0o640)
	})
	return toCopy, err
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// restoreInventory makes the unpacked copies of the inventory's files available to the node. See Restore for toCopy.
func restoreInventory(dataDir string) (toCopy map[string]string, _ error) {
	v, err := readInventory(dataDir)
	if err != nil || v.Settings == nil {
		return nil, err
	}
	copyOf := func(path string) string { return filepath.Join(absolute(dataDir), datadir.OutsideDir, absolute(path)) }
	for key, path := range v.Files {
		v.Files[key] = copyOf(path)
		if key != backboneKey {
			v.Settings[key] = copyOf(path)
		} else if exists(copyOf(path)) {
			v.Settings[key] = filepath.Dir(copyOf(path))
		}
	}
	toCopy = map[string]string{}
	for _, path := range v.Pinned {
		if !exists(path) && exists(copyOf(path)) {
			toCopy[path] = copyOf(path)
		}
	}
	if v.Cameras != "" && exists(filepath.Join(copyOf(v.Cameras), CamerasFile)) {
		if err := copyAgentFiles(copyOf(v.Cameras), filepath.Join(dataDir, datadir.RestoredCamerasDir)); err != nil {
			return nil, err
		}
	}
	v.Cameras = ""
	return toCopy, cmp.Or(v.save(dataDir, nil), config.WriteRestored(dataDir, v.Settings))
}
