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

// record is the list of all activations, one JSON object a line of a file that only grows. It belongs to Repository.mu;
// nil is one without entries.
type record struct {
	path string
	size int64 // bytes of the file that are whole lines; beyond it lies what a write left that never ended
	list []inspection.Activation
}

// openRecord reads the record, which may not exist yet. What a write left at the end that was cut off was never in
// force and is passed over. The error wraps inspection.ErrInvalid where the file was damaged.
func openRecord(path string) (*record, error) {
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the record of activations: %w", err)
	}
	r := &record{path: path}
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

// add puts an activation on disk. Without an error it is there to stay.
func (r *record) add(a inspection.Activation) error {
	line, err := json.Marshal(a)
	if err != nil {
		return err
	}
	line = append(line, '\n')
	created := r.size == 0
	f, err := os.OpenFile(r.path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return unwritable("record the activation", err)
	}
	err = errors.Join(r.put(f, line), f.Close())
	if err == nil && created {
		err = atomicfile.SyncDir(filepath.Dir(r.path))
	}
	if err != nil {
		return unwritable("record the activation", err)
	}
	r.list = append(r.list, a)
	r.size = r.size + int64(len(line))
	return nil
}

// put writes a line after the whole ones, and takes it back where it cannot be made durable.
func (r *record) put(f *os.File, line []byte) error {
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
func (r *record) last(name string) (inspection.Activation, bool) {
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

// before returns the version that was active before the present one, and the digest that it had then; "" where none
// was, or where its digest is not known.
func (r *record) before(name string) (version, digest string) {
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
