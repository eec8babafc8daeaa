package models

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
)

// Upload stages a new version in a hidden folder until Keep moves it into the store. The caller must call Close to
// clean up. It is not safe for concurrent use.
type Upload struct {
	store         *Store
	name, version string
	dir           string
	loan          Loan
	files         []FileInfo
	sent          []string // sent names the files as they were sent, before any was split into chunks.
	remaining     int64    // bytes left before the upload's size limit
	file          *incomingFile
	release       func() // release frees this upload's slot in the Store.uploads semaphore. It is nil after Close.
}

// maxFiles is the maximum number of files in one upload. Each self-test (golden) image may need three files, in the
// version's set and in those of two variants. Each training image needs one. The other 16 are for the manifest and the
// graphs.
const maxFiles = 3*3*MaxGoldenImages + MaxTrainingImages + 16

// incomingFile is the file that is being received.
type incomingFile struct {
	name      string
	out       *os.File
	sum       hash.Hash // sum is nil if the bytes were verified before they were written.
	want      string    // the expected SHA-256, in hexadecimal
	remaining int64     // bytes that are still to come
}

// BeginUpload starts uploading a model version. The error wraps inspection.ErrInvalid (invalid name or version),
// ErrRefused (the folder is read-only), ErrOverloaded (too many concurrent uploads) or ErrDiskFull.
func (s *Store) BeginUpload(name, version string) (*Upload, error) {
	switch {
	case !validName(name) || len(name) > inspection.MaxName:
		return nil, fmt.Errorf("%w: name %.80q: use a-z, 0-9, _ and -, and begin with a letter or digit",
			inspection.ErrInvalid, name)
	case versionNumber(version) < 1:
		return nil, fmt.Errorf("%w: version %.40q: use a whole number from 1 on, without leading zeros",
			inspection.ErrInvalid, version)
	}
	select {
	case s.uploads <- struct{}{}:
	default:
		return nil, fmt.Errorf("%w: %d versions are being uploaded: wait for one to end",
			inspection.ErrOverloaded, maxUploads)
	}
	u := &Upload{
		store:     s,
		loan:      s.cfg.NewLoan(),
		name:      name,
		version:   version,
		remaining: s.cfg.MaxBytes,
		release:   func() { <-s.uploads },
	}
	var err error
	if u.dir, err = os.MkdirTemp(s.cfg.Dir, uploadPrefix); err != nil {
		return nil, errors.Join(writeError("begin the upload", err), u.Close())
	}
	return u, nil
}

// Files lists the files received so far, including any file in progress. If Check has split a graph into chunks, the
// list has those chunks in place of the graph.
func (u *Upload) Files() []FileInfo { return slices.Clone(u.files) }

func (u *Upload) has(name string) bool {
	return slices.ContainsFunc(u.files, func(f FileInfo) bool { return f.Name == name })
}

// File starts the next file, given its path within the version's folder, its size in bytes and its hexadecimal SHA-256.
// The previous file must be complete. Errors wrap inspection.ErrInvalid or ErrDiskFull.
func (u *Upload) File(name string, size int64, sha string) error {
	err := u.create(name, size, sha)
	if err == nil {
		u.sent = append(u.sent, name)
	}
	return err
}

func (u *Upload) create(name string, size int64, sha string) error {
	if err := u.finish(); err != nil {
		return err
	}
	switch {
	case !ValidFile(name):
		return fmt.Errorf(
			"%w: file %.80q: want a path within the version's folder, at most one folder deep, of letters, digits, "+
				"dots, _ and -",
			inspection.ErrInvalid,
			name,
		)
	case u.has(name) || slices.Contains(u.sent, name):
		return fmt.Errorf("%w: file %s is sent twice", inspection.ErrInvalid, name)
	case size < 1 || size > u.remaining:
		return fmt.Errorf("%w: file %s has %d bytes: want 1 to %d, as a version is limited to %d (models.upload_bytes)",
			inspection.ErrInvalid, name, size, u.remaining, u.store.cfg.MaxBytes)
	case len(u.files) >= maxFiles:
		return fmt.Errorf("%w: file %s is one too many: send fewer files", inspection.ErrInvalid, name)
	}
	if path.Ext(name) == ".onnx" {
		if err := CheckGraphSize(size); err != nil {
			return fmt.Errorf("file %s: %w", name, err)
		}
	}
	// Reserve one extra disk block, because a file's size on disk is rounded up to whole blocks.
	const blockBytes = 4096
	if err := cmp.Or(u.loan.Check(size), u.loan.Grow(blockBytes)); err != nil {
		return err
	}
	at := filepath.Join(u.dir, filepath.FromSlash(name))
	if err := os.MkdirAll(filepath.Dir(at), 0o750); err != nil {
		return writeError("write "+name, err)
	}
	out, err := os.OpenFile(at, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o640)
	if err != nil {
		return writeError("write "+name, err)
	}
	u.files = append(u.files, FileInfo{Name: name, Size: size, SHA256: strings.ToLower(sha)})
	u.remaining = u.remaining - size
	u.file = &incomingFile{
		name:      name,
		out:       out,
		sum:       sha256.New(),
		want:      strings.ToLower(sha),
		remaining: size,
	}
	return nil
}

// Write appends b to the current file. Errors wrap inspection.ErrInvalid or ErrDiskFull.
func (u *Upload) Write(b []byte) (int, error) {
	f := u.file
	switch {
	case f == nil:
		return 0, fmt.Errorf("%w: bytes that belong to no file: name the file first", inspection.ErrInvalid)
	case int64(len(b)) > f.remaining:
		return 0, fmt.Errorf("%w: file %s: more bytes came than its size says", inspection.ErrInvalid, f.name)
	}
	if err := u.loan.Grow(int64(len(b))); err != nil {
		return 0, err
	}
	n, err := f.out.Write(b)
	if f.sum != nil {
		f.sum.Write(b[:n])
	}
	f.remaining -= int64(n)
	if err != nil {
		return n, writeError("write "+f.name, err)
	}
	return n, nil
}

// add writes a file or chunk that is in memory. If the data do not match f, Write or finish reports that.
func (u *Upload) add(f FileInfo, data []byte) error {
	verified := Describe(f.Name, data) == f
	if verified && f.IsShared() && f.Size <= u.remaining && u.linkShared(f, data) {
		return nil
	}
	if err := u.create(f.Name, f.Size, f.SHA256); err != nil {
		return err
	}
	if verified {
		u.file.sum = nil
	}
	_, err := u.Write(data)
	return err
}

// addWhole adds a file that is in memory. A graph is split first, so that a known backbone is not hashed or written.
func (u *Upload) addWhole(name string, data []byte) error {
	chunks := Chunks(name, data)
	if len(chunks) == 1 || slices.Contains(u.sent, name) || CheckGraphSize(int64(len(data))) != nil {
		return streamFile(u, name, data)
	}
	u.sent = append(u.sent, name)
	return u.addChunks(chunks)
}

// finish syncs and closes the current file, and verifies its size and checksum.
func (u *Upload) finish() error {
	f := u.file
	if f == nil {
		return nil
	}
	u.file = nil
	err := f.out.Sync()
	if cerr := f.out.Close(); err == nil {
		err = cerr
	}
	got := f.want
	if f.sum != nil {
		got = hex.EncodeToString(f.sum.Sum(nil))
	}
	switch {
	case err != nil:
		return writeError("write "+f.name, err)
	case f.remaining > 0:
		return fmt.Errorf("%w: file %s: %d bytes are missing: send it again",
			inspection.ErrInvalid, f.name, f.remaining)
	case got != f.want:
		return fmt.Errorf("%w: file %s: SHA-256 is %s, want %.64q: it was damaged in transit: send it again",
			inspection.ErrInvalid, f.name, got, f.want)
	}
	return nil
}

// Check validates the uploaded version, and returns its digest. Errors wrap inspection.ErrInvalid or ErrDiskFull.
func (u *Upload) Check() (inspection.ModelRef, error) {
	if err := u.finish(); err != nil {
		return inspection.ModelRef{}, err
	}
	m, err := u.check()
	if err != nil {
		return inspection.ModelRef{}, err
	}
	return m.Ref, nil
}

// check verifies that the uploaded files are exactly those that the manifest lists, and loads them as a model.
func (u *Upload) check() (*Model, error) {
	for _, name := range []string{ManifestFile, GraphFile} {
		if !slices.Contains(u.sent, name) {
			return nil, fmt.Errorf("%w: %s was not sent: a version needs %s and %s",
				inspection.ErrInvalid, name, GraphFile, ManifestFile)
		}
	}
	text, err := os.ReadFile(filepath.Join(u.dir, ManifestFile))
	if err != nil {
		return nil, writeError("read the uploaded file", err)
	}
	manifest, err := ParseManifest(ManifestFile, text)
	if err != nil {
		return nil, err
	}
	listed := manifest.Files()
	for _, name := range listed {
		if !slices.Contains(u.sent, name) {
			return nil, fmt.Errorf("%w: %s was not sent, but the manifest lists it", inspection.ErrInvalid, name)
		}
	}
	for _, name := range u.sent {
		if !slices.Contains(listed, name) {
			return nil, fmt.Errorf("%w: the manifest does not list %s: leave it out", inspection.ErrInvalid, name)
		}
	}
	staged := os.DirFS(u.dir)
	m, err := loadFolder(Root{Name: "upload", FS: storedFolder{staged, staged}}, ".", u.name, u.version)
	if err != nil {
		return nil, err
	}
	return m, u.checkGraphs(m)
}

// checkGraphs rejects unsupported graphs before they reach ONNX Runtime, and splits the others into chunks.
func (u *Upload) checkGraphs(m *Model) error {
	for _, name := range m.Manifest.Files() {
		if path.Ext(name) != ".onnx" {
			continue
		}
		read, err := m.checkedFiles(name)
		if err != nil {
			return err
		}
		file, err := CheckGraph(read[name])
		if err == nil {
			err = m.Manifest.Output.CheckScoreStep(file)
		}
		if err != nil {
			return fmt.Errorf("file %s: %w", name, err)
		}
		if err := u.splitGraph(name, read[name]); err != nil {
			return err
		}
	}
	return nil
}

// Keep durably moves the files into the store, under the digest that Check returned. It does nothing if the store
// already has an intact copy. Errors wrap inspection.ErrInvalid, ErrRefused or ErrDiskFull.
func (u *Upload) Keep(digest string) error {
	if err := u.finish(); err != nil {
		return err
	}
	s := u.store
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Has(digest) && s.Intact(digest, u.files) {
		return nil
	}
	if err := s.remove(digest); err != nil {
		return err
	}
	if err := u.moveTo(s.dir(digest)); err != nil {
		return writeError("move the version into the store", err)
	}
	return nil
}

// moveTo renames the upload's folder to target, and syncs the directories. The files must already be synced.
func (u *Upload) moveTo(target string) error {
	if err := u.moveShared(); err != nil {
		return err
	}
	dirs := []string{u.dir}
	for _, f := range u.files {
		if d := filepath.Dir(filepath.Join(u.dir, filepath.FromSlash(f.Name))); !slices.Contains(dirs, d) {
			dirs = append(dirs, d)
		}
	}
	for _, d := range dirs {
		if err := atomicfile.SyncDir(d); err != nil {
			return err
		}
	}
	if err := os.Rename(u.dir, target); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(target))
}

// Close removes any files that are still staged, and frees the upload slot. It is idempotent.
func (u *Upload) Close() error {
	if u.release == nil {
		return nil
	}
	var errs []error
	if u.file != nil {
		errs = append(errs, u.file.out.Close())
	}
	if u.dir != "" {
		errs = append(errs, os.RemoveAll(u.dir))
	}
	u.loan.Close()
	u.release()
	u.release = nil
	return errors.Join(errs...)
}

// WriteFile adds a complete file to an upload.
func WriteFile(up inspection.ModelUpload, name string, data []byte) error {
	if local, ok := up.(interface{ addWhole(string, []byte) error }); ok {
		return local.addWhole(name, data)
	}
	return streamFile(up, name, data)
}

type fileReceiver interface {
	io.Writer
	File(name string, size int64, sha string) error
}

func streamFile(up fileReceiver, name string, data []byte) error {
	f := Describe(name, data)
	if err := up.File(f.Name, f.Size, f.SHA256); err != nil {
		return err
	}
	_, err := up.Write(data)
	return err
}
