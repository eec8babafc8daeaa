package models

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
)

// activationLog is the append-only JSON Lines file of all activations. Repository.mu guards it. A nil log is empty.
type activationLog struct {
	path string
	size int64 // length of the complete lines; a torn write may follow
	list []inspection.Activation
}

// openActivationLog reads the log, which may not exist yet. It ignores a torn last line, which never took effect. The
// error wraps inspection.ErrInvalid if another line is corrupt.
func openActivationLog(path string) (*activationLog, error) {
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the record of activations: %w", err)
	}
	r := &activationLog{path: path}
	for number := 1; ; number++ {
		line, rest, whole := bytes.Cut(data, []byte("\n"))
		if !whole {
			return r, nil
		}
		var a inspection.Activation
		if err := json.Unmarshal(line, &a); err != nil || a.Model == "" {
			return nil, fmt.Errorf(
				"%w: %s:%d: it is no activation: restore the file from a backup, or remove it and activate again",
				inspection.ErrInvalid,
				path,
				number,
			)
		}
		r.list = append(r.list, a)
		r.size = r.size + int64(len(line)) + 1
		data = rest
	}
}

// add appends an activation durably.
func (r *activationLog) add(a inspection.Activation) error {
	line, err := json.Marshal(a)
	if err != nil {
		return err
	}
	line = append(line, '\n')
	created := r.size == 0
	f, err := os.OpenFile(r.path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return writeError("record the activation", err)
	}
	err = errors.Join(r.writeLine(f, line), f.Close())
	if err == nil && created {
		err = atomicfile.SyncDir(filepath.Dir(r.path))
	}
	if err != nil {
		return writeError("record the activation", err)
	}
	r.list = append(r.list, a)
	r.size = r.size + int64(len(line))
	return nil
}

// writeLine writes and syncs a line after the complete ones, and truncates it on failure.
func (r *activationLog) writeLine(f *os.File, line []byte) error {
	if err := f.Truncate(r.size); err != nil {
		return err
	}
	_, err := f.WriteAt(line, r.size)
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		err = errors.Join(err, f.Truncate(r.size))
	}
	return err
}

// last returns the latest activation of a model.
func (r *activationLog) last(name string) (inspection.Activation, bool) {
	if r == nil {
		return inspection.Activation{}, false
	}
	for _, a := range slices.Backward(r.list) {
		if a.Model == name {
			return a, true
		}
	}
	return inspection.Activation{}, false
}

// previous returns the version that was active before the current one, and its digest then. Either is "" if unknown.
func (r *activationLog) previous(name string) (version, digest string) {
	last, _ := r.last(name)
	if r == nil {
		return "", ""
	}
	for _, a := range slices.Backward(r.list) {
		switch {
		case a.Model != name:
		case version != "": // what made it active
			return version, a.Digest
		case a.To == last.To && a.From != a.To:
			if a.From == "" || a.FromDigest != "" {
				return a.From, a.FromDigest
			}
			version = a.From
		}
	}
	return version, ""
}
