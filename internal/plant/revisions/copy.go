package revisions

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
)

const (
	revisionSuffix = ".revision.json"
	fileRecords    = "files.json"
)

// diskCopy is the folder with a node's copy of one plant's revisions.
type diskCopy struct{ dir string }

func (c diskCopy) write(name string, data []byte) error {
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return err
	}
	return atomicfile.Write(filepath.Join(c.dir, name), data, 0o600)
}

func (c diskCopy) writeJSON(name string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return c.write(name, text)
}

// fileName returns the file name for a revision. The revision's name is hashed, because it may contain any character.
func fileName(r inspection.ConfigRevision) string {
	sum := sha256.Sum256([]byte(r.Name))
	return fmt.Sprintf("%s-%x-%d%s", r.Kind, sum[:8], r.Number, revisionSuffix)
}

func (c diskCopy) writeRevision(r inspection.ConfigRevision) error {
	return c.writeJSON(fileName(r), r)
}

// setAside backs up revision r, which is about to be overwritten by another with the same number. It returns text to
// log: the backup's path, or an error message.
func (c diskCopy) setAside(r inspection.ConfigRevision) string {
	name := fmt.Sprintf("%s.replaced-%d", fileName(r), r.At.Unix())
	if err := c.writeJSON(name, r); err != nil {
		return err.Error()
	}
	return filepath.Join(c.dir, name)
}

// readRevisions reads all revisions from the node's disk. It skips unreadable files and reports them in the result
// `damaged`. Such files are not fatal, because the database has the same revisions.
func (c diskCopy) readRevisions() (all []inspection.ConfigRevision, damaged, err error) {
	entries, err := os.ReadDir(c.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, fmt.Errorf("read the node's copy of the configuration: %w", err)
	}
	for _, e := range entries {
		if ok, _ := filepath.Match("[^.]*"+revisionSuffix, e.Name()); !ok {
			continue
		}
		path := filepath.Join(c.dir, e.Name())
		var r inspection.ConfigRevision
		text, err := os.ReadFile(path)
		if err == nil {
			err = json.Unmarshal(text, &r)
		}
		if err == nil && fileName(r) != e.Name() {
			err = errors.New("its content does not fit its name")
		}
		if err != nil {
			damaged = errors.Join(damaged, fmt.Errorf("%s: %w", path, err))
			continue
		}
		all = append(all, r)
	}
	return all, damaged, nil
}

func (c diskCopy) writeAttachment(a inspection.Attachment) error {
	return c.write(filepath.Base(a.Digest), a.Data)
}

// readAttachment reads an attachment from disk and verifies its digest.
func (c diskCopy) readAttachment(digest string) ([]byte, error) {
	data, err := os.ReadFile(filepath.Join(c.dir, filepath.Base(digest)))
	if err != nil {
		return nil, err
	}
	if sum := sha256.Sum256(data); hex.EncodeToString(sum[:]) != digest {
		return nil, fmt.Errorf("the copy of attachment %s is damaged", digest)
	}
	return data, nil
}

func (c diskCopy) readFileRecords() (map[string]fileRecord, error) {
	records := map[string]fileRecord{}
	path := filepath.Join(c.dir, fileRecords)
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &records)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s: %w: remove it; the node then treats its recipe and settings files as new",
			path, err)
	}
	return records, nil
}
