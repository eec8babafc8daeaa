package models

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/assay-vision/assay/inspection"
)

// The standard file names in a repository.
const (
	GraphFile    = "model.onnx"
	ManifestFile = "model.yaml"
	// ActiveFile contains the number of a model's active version. The file is next to the model's version folders.
	ActiveFile = "active"
)

// ErrFetching means that this node has not yet received a version's files. It wraps inspection.ErrNotReady.
var ErrFetching = fmt.Errorf("%w: the model is being fetched", inspection.ErrNotReady)

// Root is a source of models: a file system laid out as <name>/<version>/{model.onnx, model.yaml}. Name identifies the
// root in errors and listings.
type Root struct {
	Name string
	FS   fs.FS
}

// Dir returns a Root that reads from the folder dir.
func Dir(dir string) Root { return Root{Name: dir, FS: os.DirFS(dir)} }

// Entry describes one model version in a repository, whether or not it could be loaded.
type Entry struct {
	Name    string
	Version string
	Digest  string // empty if it is not known
	Root    string // Root names the model source in which the version was found, and may be empty.
	Active  bool   // this is the version that Get(Name, "") returns
	Note    string // a message for the user, such as why the version's files are not used
	Model   *Model // Model is nil if Err is set.
	Err     error  // Err says why the version is broken. It is ErrFetching if the files have not arrived yet.
}

// Ref returns the entry's name, version and digest.
func (e Entry) Ref() inspection.ModelRef {
	return inspection.ModelRef{
		Name:    e.Name,
		Version: e.Version,
		Digest:  e.Digest,
	}
}

// Repository is a set of model versions. Each model has at most one active version. A Repository is safe for concurrent
// use, because readers see immutable snapshots. Create one with Open; the zero value is not usable.
type Repository struct {
	roots   []Root
	current atomic.Pointer[snapshot]
}

// Open scans roots for model versions. It validates their manifests and computes their digests, but does not load their
// graphs. If several roots contain the same version, the first wins. A broken version is listed with its error, and
// does not affect other versions. Open fails only if a root cannot be listed, with an error that wraps
// inspection.ErrInvalid.
func Open(roots ...Root) (*Repository, error) {
	s := &snapshot{broken: map[string]error{}}
	for _, root := range roots {
		if err := s.scan(root); err != nil {
			return nil, err
		}
	}
	s.sort()
	for _, name := range s.names() {
		s.resolveActive(name, roots)
	}
	r := &Repository{roots: roots}
	r.current.Store(s)
	return r, nil
}

// Replace atomically replaces the repository's contents with entries.
func (r *Repository) Replace(entries []Entry) {
	s := &snapshot{entries: slices.Clone(entries)}
	s.sort()
	r.current.Store(s)
}

// List returns all versions, including broken ones, sorted by name and version.
func (r *Repository) List() []Entry { return slices.Clone(r.current.Load().entries) }

// Names returns the names of all models, sorted.
func (r *Repository) Names() []string { return r.current.Load().names() }

// Get returns a model version, or the active version if version is "". If the version is missing or broken, the error
// wraps inspection.ErrUnknownModel. If its files have not arrived yet, the error wraps ErrFetching.
func (r *Repository) Get(name, version string) (*Model, error) {
	s := r.current.Load()
	for _, e := range s.entries {
		if e.Name != name || version != e.Version && (version != "" || !e.Active) {
			continue
		}
		if errors.Is(e.Err, ErrFetching) {
			return nil, fmt.Errorf("%w (%s@%s)", e.Err, name, e.Version)
		}
		if e.Err != nil {
			return nil, fmt.Errorf("%w: %s@%s is broken: %w", inspection.ErrUnknownModel, name, e.Version, e.Err)
		}
		return e.Model, nil
	}
	if err := s.broken[name]; err != nil && version == "" {
		return nil, fmt.Errorf("%w: %s: %w", inspection.ErrUnknownModel, name, err)
	}
	return nil, s.unknownModelError(name, version, r.roots)
}

// snapshot is an immutable state of the repository.
type snapshot struct {
	entries []Entry // sorted by name, then by version
	// broken maps a model's name to an error that concerns the whole model, rather than one version.
	broken map[string]error
}

func (s *snapshot) sort() {
	slices.SortFunc(s.entries, func(a, b Entry) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), versionNumber(a.Version)-versionNumber(b.Version))
	})
}

// scan adds a root's versions, except those already found in an earlier root.
func (s *snapshot) scan(root Root) error {
	names, err := fs.ReadDir(root.FS, ".")
	if err != nil {
		return fmt.Errorf(
			"%w: model repository %s: %w: name an existing folder of models, or omit it to use the built-in models",
			inspection.ErrInvalid,
			root.Name,
			err,
		)
	}
	for _, n := range names {
		if !isDir(root.FS, n.Name()) || strings.HasPrefix(n.Name(), ".") || inspection.IsSystemFile(n.Name()) {
			continue
		}
		if err := s.scanModel(root, n.Name()); err != nil && s.broken[n.Name()] == nil {
			s.broken[n.Name()] = err
		}
	}
	return nil
}

// scanModel adds the versions in one model's folder. It skips subfolders without model files, such as documentation. An
// invalid name or version number is recorded as an error, so that the model does not go missing silently.
func (s *snapshot) scanModel(root Root, name string) error {
	dirs, err := fs.ReadDir(root.FS, name)
	if err != nil {
		return fmt.Errorf("model %s in %s: %w", name, root.Name, err)
	}
	for _, d := range dirs {
		dir := path.Join(name, d.Name())
		if !isDir(root.FS, dir) || !isVersionDir(root.FS, dir) || s.find(name, d.Name()) >= 0 {
			continue
		}
		s.entries = append(s.entries, loadEntry(root, name, d.Name()))
	}
	return nil
}

// loadEntry loads one version from a root. A failure is stored in the entry.
func loadEntry(root Root, name, version string) Entry {
	e := Entry{Name: name, Version: version, Root: root.Name}
	switch {
	case !validName(name):
		e.Err = fmt.Errorf("%w: model folder %s/%s: name %q: use a-z, 0-9, _ and -, and begin with a letter or digit",
			inspection.ErrInvalid, root.Name, name, name)
	case versionNumber(version) < 1:
		e.Err = fmt.Errorf("%w: model folder %s/%s/%s: version %q: use a whole number from 1 on, without leading zeros",
			inspection.ErrInvalid, root.Name, name, version, version)
	default:
		e.Model, e.Err = loadFolder(root, path.Join(name, version), name, version)
	}
	if e.Err == nil {
		e.Digest = e.Model.Ref.Digest
	}
	return e
}

// resolveActive marks one version of a model as active: the version named in the first ActiveFile in roots or, without
// such a file, the highest version. It does so even if that version is broken, so that a node never silently falls back
// to an older model.
func (s *snapshot) resolveActive(name string, roots []Root) {
	want, from, err := readActiveFile(name, roots)
	if err != nil {
		s.broken[name] = err
		return
	}
	best := -1
	for i, e := range s.entries {
		if e.Name == name && (e.Version == want || from == "" && versionNumber(e.Version) > 0) {
			best = i // entries are sorted, so the last match is the highest
		}
	}
	switch {
	case best >= 0:
		s.entries[best].Active = true
	case from != "":
		s.broken[name] = fmt.Errorf("%w: %s says %q, and there is no such version: write one of %s",
			inspection.ErrInvalid, from, want, strings.Join(s.versions(name), ", "))
	}
}

// readActiveFile finds the model's first ActiveFile in roots, and returns its content and path. Both are "" if there is
// no such file.
func readActiveFile(name string, roots []Root) (version, file string, err error) {
	for _, root := range roots {
		b, err := fs.ReadFile(root.FS, path.Join(name, ActiveFile))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		file = path.Join(root.Name, name, ActiveFile)
		if err != nil {
			return "", file, fmt.Errorf("read %s: %w", file, err)
		}
		return strings.TrimSpace(string(b)), file, nil
	}
	return "", "", nil
}

func (s *snapshot) names() []string {
	var names []string
	for _, e := range s.entries {
		if len(names) == 0 || names[len(names)-1] != e.Name {
			names = append(names, e.Name)
		}
	}
	return names
}

// unknownModelError is the error for a version that is not there.
func (s *snapshot) unknownModelError(name, version string, roots []Root) error {
	vs := s.versions(name)
	if len(vs) > 0 && version == "" {
		return fmt.Errorf("%w: %s: no version is active: activate one of %s",
			inspection.ErrUnknownModel, name, strings.Join(vs, ", "))
	}
	if len(vs) > 0 {
		return fmt.Errorf("%w: %s has no version %q; it has %s",
			inspection.ErrUnknownModel, name, version, strings.Join(vs, ", "))
	}
	names := strings.Join(s.names(), ", ")
	if names == "" {
		names = "none"
	}
	if len(roots) == 0 {
		return fmt.Errorf("%w: %q; the models are: %s", inspection.ErrUnknownModel, name, names)
	}
	var in []string
	for _, root := range roots {
		in = append(in, root.Name)
	}
	return fmt.Errorf("%w: %q; the models in %s are: %s",
		inspection.ErrUnknownModel, name, strings.Join(in, ", "), names)
}

func (s *snapshot) find(name, version string) int {
	return slices.IndexFunc(s.entries, func(e Entry) bool {
		return e.Name == name && e.Version == version
	})
}

func (s *snapshot) versions(name string) []string {
	var vs []string
	for _, e := range s.entries {
		if e.Name == name {
			vs = append(vs, e.Version)
		}
	}
	return vs
}

// isDir reports whether name is a directory. It follows symlinks, which a repository may use to share large graphs.
func isDir(fsys fs.FS, name string) bool {
	info, err := fs.Stat(fsys, name)
	return err == nil && info.IsDir()
}

// isVersionDir reports whether dir contains a graph or a manifest.
func isVersionDir(fsys fs.FS, dir string) bool {
	for _, f := range []string{GraphFile, ManifestFile} {
		if _, err := fs.Stat(fsys, path.Join(dir, f)); err == nil {
			return true
		}
	}
	return false
}

func validName(s string) bool {
	for i, c := range []byte(s) {
		alnum := 'a' <= c && c <= 'z' || '0' <= c && c <= '9'
		if !alnum && (i == 0 || c != '_' && c != '-') {
			return false
		}
	}
	return s != ""
}

// versionNumber parses a version number. It returns 0 if the version is invalid.
func versionNumber(version string) int {
	n, err := strconv.Atoi(version)
	if err != nil || n < 1 || strconv.Itoa(n) != version {
		return 0
	}
	return n
}
