package models

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inspection/atomicfile"
	"github.com/assay-vision/assay/models/onnx"
)

// sharedDir is the folder for backbone weights, which many model versions share. Its files are deduplicated by SHA-256.
//
// The name is chosen to sort after the model versions' folders. A backup thus copies the weights last, and cannot end
// up with a version whose weights are missing.
const sharedDir = "shared-weights"

// IsShared reports whether the file contains the weights of a pretrained backbone network, which several model versions
// may share.
func (f FileInfo) IsShared() bool {
	return f.Name == path.Join(sharedDir, f.SHA256) && isDigest(f.SHA256)
}

// Chunks splits a model file into named pieces for storage and for transfer between nodes. Most files stay in one
// piece.
// A graph that contains a pretrained network is split in two, so that model versions can share that network:
//   - shared-weights/SHA256 contains the pretrained weights.
//   - NAME.OFFSET.SHA256 contains the rest of the graph.
func Chunks(name string, data []byte) map[string][]byte {
	var from, to int
	if path.Ext(name) == ".onnx" {
		from, to = onnx.BackboneWeights(data)
	}
	if from == to {
		return map[string][]byte{name: data}
	}
	sum := Describe("", data[from:to]).SHA256
	return map[string][]byte{
		fmt.Sprintf("%s.%d.%s", name, from, sum): slices.Concat(data[:from], data[to:]),
		path.Join(sharedDir, sum):                data[from:to],
	}
}

// Chunks returns the chunks of all of the version's files, keyed by name. It returns the same errors as Contents.
func (m *Model) Chunks() (map[string][]byte, error) {
	contents, err := m.Contents()
	all := map[string][]byte{}
	for name, data := range contents {
		maps.Copy(all, Chunks(name, data))
	}
	return all, err
}

// Chunk reads a single chunk by name. The caller must verify its checksum.
func (m *Model) Chunk(name string) ([]byte, error) {
	data, err := fs.ReadFile(m.root.FS, path.Join(m.dir, name))
	if !errors.Is(err, fs.ErrNotExist) {
		return data, err
	}
	// Models outside a Store are kept as whole files, so the chunk may not exist on disk. Split the files in memory and
	// look again.
	if all, _ := m.Chunks(); all[name] != nil {
		return all[name], nil
	}
	return nil, err
}

// storedFolder is the folder of one model version in a Store. It can open a single chunk, or
// reassemble a whole file from chunks.
type storedFolder struct {
	own   fs.FS
	store fs.FS
}

func (s *Store) folder(digest string) storedFolder {
	return storedFolder{os.DirFS(s.dir(digest)), os.DirFS(s.cfg.Dir)}
}

// Open implements fs.FS.
func (f storedFolder) Open(name string) (fs.File, error) {
	whole, err := f.own.Open(name)
	if !errors.Is(err, fs.ErrNotExist) {
		return whole, err
	}
	if path.Dir(name) == sharedDir {
		return f.store.Open(name)
	}
	chunks, _ := fs.Glob(f.own, name+".*.*") // valid file names contain no glob metacharacters
	for _, chunk := range chunks {
		number, sum, _ := strings.Cut(strings.TrimPrefix(chunk, name+"."), ".")
		offset, notNumber := strconv.Atoi(number)
		if notNumber != nil || !isDigest(sum) {
			continue
		}
		own, err := fs.ReadFile(f.own, chunk)
		if err != nil {
			return nil, err
		}
		shared, err := f.store.Open(path.Join(sharedDir, sum))
		if err != nil {
			return nil, err
		}
		offset = min(max(offset, 0), len(own)) // clamp a corrupt offset; the digest check will report the damage
		content := io.MultiReader(bytes.NewReader(own[:offset]), shared, bytes.NewReader(own[offset:]))
		return joinedFile{content, shared, int64(len(own))}, nil
	}
	return nil, err
}

// joinedFile is a graph that is read from its two chunks.
type joinedFile struct {
	io.Reader
	shared   fs.File
	ownBytes int64
}

func (f joinedFile) Close() error { return f.shared.Close() }

func (f joinedFile) Stat() (fs.FileInfo, error) {
	info, err := f.shared.Stat()
	return joinedInfo{info, f.ownBytes}, err
}

type joinedInfo struct {
	fs.FileInfo
	ownBytes int64
}

func (i joinedInfo) Size() int64 { return i.FileInfo.Size() + i.ownBytes }

// splitGraph replaces an uploaded ONNX file that contains a pretrained backbone with two files: the backbone's weights,
// which versions share, and the rest.
func (u *Upload) splitGraph(name string, data []byte) error {
	if !u.has(name) { // addWhole has split the file already.
		return nil
	}
	chunks := Chunks(name, data)
	if len(chunks) == 1 {
		return nil
	}
	if err := os.Remove(filepath.Join(u.dir, filepath.FromSlash(name))); err != nil {
		return writeError("split "+name, err)
	}
	u.files = slices.DeleteFunc(u.files, func(f FileInfo) bool { return f.Name == name })
	u.remaining += int64(len(data))
	return u.addChunks(chunks)
}

func (u *Upload) addChunks(chunks map[string][]byte) error {
	for _, name := range slices.Sorted(maps.Keys(chunks)) {
		f := Describe(name, chunks[name])
		if f.IsShared() && slices.Contains(u.files, f) { // Another graph in this upload has the same backbone.
			continue
		}
		if err := u.add(f, chunks[name]); err != nil {
			return err
		}
	}
	return u.finish()
}

// linkShared gives the upload a hard link to the store's copy of a backbone, so that the backbone is not written again.
// It returns false if the store has no intact copy, or the file system has no hard links.
func (u *Upload) linkShared(f FileInfo, data []byte) bool {
	at := filepath.Join(u.dir, sharedDir, f.SHA256)
	stored := filepath.Join(u.store.cfg.Dir, sharedDir, f.SHA256)
	if os.MkdirAll(filepath.Dir(at), 0o750) != nil || os.Link(stored, at) != nil {
		return false
	}
	if got, err := fingerprintFile(os.DirFS(u.dir), f.Name); err != nil || got != FingerprintOf(data) {
		_ = os.Remove(at) // If this fails, writing the file reports the error.
		return false
	}
	u.files = append(u.files, f)
	u.remaining -= f.Size
	return true
}

// moveShared moves uploaded backbone weights into the folder that all model versions share. It overwrites any existing
// copy, in case that copy is damaged.
func (u *Upload) moveShared() error {
	dir := filepath.Join(u.store.cfg.Dir, sharedDir)
	for _, f := range u.files {
		if !f.IsShared() {
			continue
		}
		err := errors.Join(
			os.MkdirAll(dir, 0o750),
			os.Rename(filepath.Join(u.dir, sharedDir, f.SHA256), filepath.Join(dir, f.SHA256)),
			os.RemoveAll(filepath.Join(u.dir, sharedDir, f.SHA256)), // Renaming a hard link onto its twin leaves both.
			atomicfile.SyncDir(dir),
		)
		if err != nil {
			return err
		}
	}
	return nil
}

// removeUnusedWeights deletes the shared weights that no version refers to. The caller must hold s.mu.
func (s *Store) removeUnusedWeights() error {
	used := map[string]bool{}
	var shared []string
	err := fs.WalkDir(os.DirFS(s.cfg.Dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if path.Dir(name) == sharedDir {
			shared = append(shared, entry.Name())
		}
		used[path.Ext(name)] = true
		if strings.HasPrefix(name, uploadPrefix) { // an upload in progress has its own copy of the weights
			return fs.SkipDir
		}
		return err
	})
	for _, sum := range shared {
		if err == nil && !used["."+sum] {
			err = os.Remove(filepath.Join(s.cfg.Dir, sharedDir, sum))
		}
	}
	return err
}
