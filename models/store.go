package models

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
)

// FileInfo describes one file of a version.
type FileInfo struct {
	Name   string `json:"name"`   // slash-separated path within the version's folder
	Size   int64  `json:"size"`   // bytes
	SHA256 string `json:"sha256"` // hexadecimal
}

// Describe returns the FileInfo of a file with this content.
func Describe(name string, data []byte) FileInfo {
	sum := checksum(data)
	return FileInfo{
		Name:   name,
		Size:   int64(len(data)),
		SHA256: hex.EncodeToString(sum[:]),
	}
}

// StoreConfig configures a Store.
type StoreConfig struct {
	Dir      string // created if it does not exist
	MaxBytes int64  // limit on the total size of one upload
	// NewLoan starts a reservation of disk space for an incoming model version. If NewLoan is nil, the store may fill
	// the disk.
	NewLoan func() Loan
}

// Loan reserves disk space for a model version while its files are being received. Sizes are in bytes, and errors wrap
// inspection.ErrDiskFull.
type Loan interface {
	Check(size int64) error // Check returns an error if there is no room for another `size` bytes.
	Grow(size int64) error  // Grow reserves another `size` bytes. Call it before writing them.
	Close()                 // Close ends the reservation, once the files have been stored or discarded.
}

type unlimitedLoan struct{}

func (unlimitedLoan) Check(int64) error { return nil }
func (unlimitedLoan) Grow(int64) error  { return nil }
func (unlimitedLoan) Close()            {}

// Store keeps model versions on disk, each in a folder named after its digest. Versions are added and removed
// atomically. It is safe for concurrent use.
type Store struct {
	cfg     StoreConfig
	uploads chan struct{} // semaphore of the uploads in flight
	mu      sync.Mutex    // mu is held while a version's folder is replaced or removed.
}

// maxUploads is how many versions may be uploaded at the same time.
const maxUploads = 4

// Prefixes of temporary folders.
const (
	uploadPrefix  = ".upload-"
	removedPrefix = ".removed-"
)

// OpenStore opens a store, and removes the leftovers of interrupted transfers and removals.
func OpenStore(cfg StoreConfig) (*Store, error) {
	if err := os.MkdirAll(cfg.Dir, 0o750); err != nil {
		return nil, writeError("make the folder of models", err)
	}
	entries, err := os.ReadDir(cfg.Dir)
	if err != nil {
		return nil, fmt.Errorf("read the folder of models: %w", err)
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), uploadPrefix) && !strings.HasPrefix(e.Name(), removedPrefix) {
			continue
		}
		if err := os.RemoveAll(filepath.Join(cfg.Dir, e.Name())); err != nil {
			return nil, writeError("remove an interrupted upload", err)
		}
	}
	if cfg.NewLoan == nil {
		cfg.NewLoan = func() Loan { return unlimitedLoan{} }
	}
	return &Store{cfg: cfg, uploads: make(chan struct{}, maxUploads)}, nil
}

// dir returns the folder of the version with the given digest. A malformed digest maps to the folder "invalid", to
// prevent path traversal.
func (s *Store) dir(digest string) string {
	if !isDigest(digest) {
		digest = "invalid"
	}
	return filepath.Join(s.cfg.Dir, digest)
}

func isDigest(text string) bool {
	sum, err := hex.DecodeString(text)
	return err == nil && len(sum) == sha256.Size
}

// Has reports whether the store has a folder for a digest, intact or not.
func (s *Store) Has(digest string) bool {
	_, err := os.Stat(s.dir(digest))
	return err == nil
}

// Load reads a model version from the store. The error wraps inspection.ErrInvalid if files are missing, if they do not
// match ref.Digest, or if the manifest cannot be parsed.
func (s *Store) Load(ref inspection.ModelRef) (*Model, error) {
	m, err := loadFolder(Root{Name: s.dir(ref.Digest), FS: s.folder(ref.Digest)}, ".", ref.Name, ref.Version)
	if err != nil {
		return nil, err
	}
	if m.Ref != ref {
		return nil, fmt.Errorf("%w: the files in %s are damaged", inspection.ErrInvalid, s.dir(ref.Digest))
	}
	return m, nil
}

// Files returns the files of the version with the given digest. The caller must verify their checksums.
func (s *Store) Files(digest string) fs.FS { return s.folder(digest) }

// Intact reports whether all of the given files are stored under digest, with the expected sizes and checksums.
func (s *Store) Intact(digest string, files []FileInfo) bool {
	folder := s.folder(digest)
	for _, f := range files {
		if data, err := fs.ReadFile(folder, f.Name); err != nil || Describe(f.Name, data) != f {
			return false
		}
	}
	return len(files) > 0
}

// Put stores a model version under its digest, replacing any damaged copy. `files` lists the version's pieces, as split
// by Chunks. Put calls read for each one, except for shared weights that are already stored. If it fails, it leaves no
// files behind.
//
// An error from read is returned unchanged. Other errors wrap inspection.ErrInvalid (for a checksum mismatch),
// ErrDiskFull or ErrRefused.
func (s *Store) Put(digest string, files []FileInfo, read func(FileInfo) ([]byte, error)) (err error) {
	var size int64
	for _, f := range files {
		size += f.Size
	}
	u := &Upload{store: s, loan: s.cfg.NewLoan(), remaining: math.MaxInt64, release: func() {}}
	defer func() { err = errors.Join(err, u.Close()) }()
	if err := u.loan.Check(size); err != nil {
		return err
	}
	if u.dir, err = os.MkdirTemp(s.cfg.Dir, uploadPrefix); err != nil {
		return writeError("make a folder", err)
	}
	for _, f := range files {
		data, err := fs.ReadFile(s.folder(digest), f.Name)
		if err != nil || !f.IsShared() || Describe(f.Name, data) != f {
			data, err = read(f)
		}
		if err == nil {
			err = u.add(f, data)
		}
		if err != nil {
			return err
		}
	}
	return u.Keep(digest)
}

// Remove deletes a version's files. A missing version is no error.
func (s *Store) Remove(digest string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return errors.Join(s.remove(digest), s.removeUnusedWeights())
}

func (s *Store) remove(digest string) error {
	dir := s.dir(digest)
	trash := filepath.Join(s.cfg.Dir, removedPrefix+filepath.Base(dir))
	err := os.RemoveAll(trash)
	if err == nil {
		err = os.Rename(dir, trash)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = errors.Join(atomicfile.SyncDir(s.cfg.Dir), os.RemoveAll(trash))
	}
	if err != nil {
		return writeError("remove a version's files", err)
	}
	return nil
}

// writeError classifies a file system error and adds the remedy.
func writeError(doing string, err error) error {
	switch {
	case errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf("%s: %w: %w: free some space", doing, inspection.ErrDiskFull, err)
	case errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%s: %w: the node may not write there: let its user write into the data directory",
			doing, inspection.ErrRefused)
	}
	return fmt.Errorf("%s: %w", doing, err)
}
