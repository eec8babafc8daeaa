package models

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models/onnx"
)

// Model is one version of a model: its manifest, and access to its graphs, which are read on demand. It is immutable,
// so goroutines may share it.
type Model struct {
	Ref      inspection.ModelRef
	Manifest Manifest

	root Root
	dir  string // dir is the version's folder, as a slash-separated path within root.
	text []byte
	// fingerprints identifies, by file name, the bytes from which the digest was computed.
	fingerprints map[string]Fingerprint
	structure    string
}

// identity contains the hashes of a version's files.
type identity struct{ digest, structure string }

// identities saves hashing a version again when it moves into the store, or is loaded from there.
var identities memo[identity]

// loadFolder reads a version from a folder, validates its manifest and computes its digest.
func loadFolder(root Root, dir, name, version string) (*Model, error) {
	m := &Model{root: root, dir: dir, fingerprints: map[string]Fingerprint{}}
	var err error
	if m.text, err = m.readFile(ManifestFile); err != nil {
		return nil, err
	}
	if m.Manifest, err = ParseManifest(path.Join(root.Name, m.dir, ManifestFile), m.text); err != nil {
		return nil, err
	}
	id, known := m.recognize()
	if !known {
		if id, err = m.identify(); err != nil {
			return nil, err
		}
	}
	if m.fingerprints[ManifestFile] != FingerprintOf(m.text) {
		return nil, fmt.Errorf("%w: %s changed while it was read: start again",
			inspection.ErrInvalid, path.Join(root.Name, m.dir, ManifestFile))
	}
	m.structure = id.structure
	m.Ref = inspection.ModelRef{
		Name:    name,
		Version: version,
		Digest:  id.digest,
	}
	return m, nil
}

// recognize sets m.fingerprints, and returns the version's hashes if this process has hashed the same files before.
func (m *Model) recognize() (_ identity, known bool) {
	for _, name := range m.Manifest.Files() {
		var err error
		if m.fingerprints[name], err = m.fingerprint(name); err != nil {
			return identity{}, false
		}
	}
	return identities.get(m.jointFingerprint())
}

// identify reads and hashes all files, and sets m.fingerprints from the very bytes that it has hashed.
func (m *Model) identify() (identity, error) {
	var files []file
	settings := fmt.Append(nil, m.Manifest.BatchSizes, m.Manifest.VariantNames(), m.Manifest.Constants)
	for _, v := range m.Manifest.Variants {
		if v.Runtime == OpenVINO {
			settings = fmt.Appendln(settings, v.Name, v.File, v.Runtime, v.Precision)
		}
	}
	for _, in := range m.Manifest.Inputs {
		settings = fmt.Appendln(settings, in.Name, in.Type, in.Width, in.Height, in.Channels())
	}
	structures := []file{{ManifestFile, settings}}
	for _, name := range m.Manifest.Files() {
		data, err := m.readFile(name)
		if err != nil {
			return identity{}, err
		}
		if len(data) == 0 {
			return identity{}, fmt.Errorf("%w: %s is empty: copy it again",
				inspection.ErrInvalid, path.Join(m.root.Name, m.dir, name))
		}
		m.fingerprints[name] = FingerprintOf(data)
		files = append(files, file{name, data})
		if path.Ext(name) != ".onnx" {
			continue
		}
		structure, err := onnx.Structure(data)
		if err != nil { // Loading will report the damage. Until then, the graph is like no other.
			structure = data
		}
		structures = append(structures, file{name, structure})
	}
	id := identity{digest(files), digest(structures)}
	identities.put(m.jointFingerprint(), id)
	return id, nil
}

// jointFingerprint identifies all files together. Their names and their order follow from the manifest.
func (m *Model) jointFingerprint() Fingerprint {
	all := slices.Clone(m.text)
	for _, name := range m.Manifest.Files() {
		one := m.fingerprints[name]
		all = append(all, one[:]...)
	}
	return FingerprintOf(all)
}

// Structure returns a hash that two versions share if they differ only in their weights or the size of their memory
// banks, and therefore run fastest with the same settings. See onnx.Structure.
func (m *Model) Structure() string { return m.structure }

// Text returns the original text of model.yaml. The caller must not modify the returned bytes.
func (m *Model) Text() []byte { return m.text }

// Graph returns the contents of model.onnx, after verifying the version's digest.
func (m *Model) Graph() ([]byte, error) { return m.VariantGraph(DefaultVariant) }

// VariantGraph returns the ONNX file of the named variant, or of DefaultVariant if the name is empty. The caller owns
// the returned bytes. The error wraps inspection.ErrInvalid if there is no such variant, or if the version's files no
// longer match its digest.
func (m *Model) VariantGraph(variant string) ([]byte, error) {
	v, ok := m.Manifest.Variant(variant)
	if !ok {
		return nil, fmt.Errorf("%w: model %s@%s has no variant %q; it has %s", inspection.ErrInvalid, m.Ref.Name,
			m.Ref.Version, variant, strings.Join(m.Manifest.VariantNames(), ", "))
	}
	return m.File(v.File)
}

// File reads one of the files listed by Manifest.Files, after verifying the version's digest. The caller owns the
// returned bytes.
func (m *Model) File(name string) ([]byte, error) {
	names := m.Manifest.Files()
	if !slices.Contains(names, name) {
		return nil, fmt.Errorf("%w: the manifest of model %s@%s lists no file %q",
			inspection.ErrInvalid, m.Ref.Name, m.Ref.Version, name)
	}
	for _, other := range names {
		if other == name {
			continue
		}
		got, err := m.fingerprint(other)
		if err = cmp.Or(err, m.verify(other, got)); err != nil {
			return nil, err
		}
	}
	files, err := m.checkedFiles(name)
	return files[name], err
}

// GoldenFiles reads and verifies the files of all golden sets, keyed by path.
func (m *Model) GoldenFiles() (map[string][]byte, error) {
	return m.checkedFiles(m.Manifest.goldenFiles()...)
}

// checkedFiles reads the named files, and fails if they are not those from which the version's digest was computed.
func (m *Model) checkedFiles(names ...string) (map[string][]byte, error) {
	files := map[string][]byte{}
	for _, name := range names {
		data, err := m.readFile(name)
		if err = cmp.Or(err, m.verify(name, FingerprintOf(data))); err != nil {
			return nil, err
		}
		files[name] = data
	}
	return files, nil
}

func (m *Model) verify(name string, got Fingerprint) error {
	if got == m.fingerprints[name] {
		return nil
	}
	return fmt.Errorf(
		"%w: model %s@%s in %s changed on disk: %s is not the file that it was when the repository was opened: "+
			"push the version again, or give the change a version of its own",
		inspection.ErrInvalid, m.Ref.Name, m.Ref.Version, path.Join(m.root.Name, m.dir), name,
	)
}

// file is one file of a version.
type file struct {
	name string
	data []byte
}

func (m *Model) readFile(name string) ([]byte, error) { return readWith(m, name, fs.ReadFile) }

func (m *Model) fingerprint(name string) (Fingerprint, error) {
	return readWith(m, name, fingerprintFile)
}

// readWith calls read for one of a version's files, unless that file is too large.
func readWith[T any](m *Model, name string, read func(fs.FS, string) (T, error)) (none T, _ error) {
	at := path.Join(m.dir, name)
	if !strings.HasSuffix(name, ".onnx") && name != ManifestFile {
		if info, err := fs.Stat(m.root.FS, at); err == nil && info.Size() > MaxGoldenFileBytes {
			return none, fmt.Errorf(
				"%w: %s has %d bytes, more than the %d that a file of a golden set may have: take a smaller image",
				inspection.ErrInvalid, path.Join(m.root.Name, at), info.Size(), MaxGoldenFileBytes,
			)
		}
	}
	value, err := read(m.root.FS, at)
	if err != nil {
		return none, fmt.Errorf(
			"%w: model folder %s: %w: it must contain %s, %s, and the variants and golden images in the manifest",
			inspection.ErrInvalid, path.Join(m.root.Name, m.dir), err, GraphFile, ManifestFile,
		)
	}
	return value, nil
}

// digest returns the SHA-256 of the names and contents of a version's files. Each is prefixed with its length (8 bytes,
// big endian), so that the encoding is unambiguous.
func digest(files []file) string {
	h := sha256.New()
	for _, f := range files {
		for _, b := range [][]byte{[]byte(f.name), f.data} {
			var n [8]byte
			binary.BigEndian.PutUint64(n[:], uint64(len(b)))
			h.Write(n[:])
			h.Write(b)
		}
	}
	return hex.EncodeToString(h.Sum(nil))
}
