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

// Files of a repository, as docs and errors name them.
const (
	GraphFile    = "model.onnx"
	ManifestFile = "model.yaml"
	ActiveFile   = "active" // beside the versions; holds the number of the active one
)

// ErrFetching means that the files of a version are not here yet. It wraps inspection.ErrNotReady.
var ErrFetching = fmt.Errorf("%w: the model is being fetched", inspection.ErrNotReady)

// Root is one place that holds models: a file system laid out as <name>/<version>/{model.onnx, model.yaml}, and the
// name under which errors and lists speak of it.
type Root struct {
	Name string
	FS   fs.FS
}

// Dir is the root that is in the folder dir.
func Dir(dir string) Root { return Root{Name: dir, FS: os.DirFS(dir)} }

// Entry is one version of one model as it was found, good or broken.
type Entry struct {
	Name    string
	Version string
	Digest  string // empty if it is not known
	Root    string // name of the root in which it was found; may be empty
	Active  bool   // it is what Get(Name, "") answers with
	Note    string // for people, such as why its files are not used
	Model   *Model // nil where Err is set
	Err     error  // why the version is broken, or ErrFetching
}

// Ref returns the entry's name, version and digest.
func (e Entry) Ref() inspection.ModelRef {
	return inspection.ModelRef{
		Name:    e.Name,
		Version: e.Version,
		Digest:  e.Digest,
	}
}

// Repository is a set of model versions, of which at most one of each model is active. The zero value is not usable:
// see Open. It is safe for concurrent use: readers see immutable snapshots.
type Repository struct {
	roots   []Root
	current atomic.Pointer[snapshot]
}

// Open reads every model version in roots: it checks the manifests and takes the digests, but does not load a graph. A
// version that two roots hold is taken from the first of them. A broken version is kept with its error and hides no
// other; only a root that cannot be listed fails Open. The error wraps inspection.ErrInvalid.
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

// Replace makes entries the repository's whole content, at once.
func (r *Repository) Replace(entries []Entry) {
	s := &snapshot{entries: slices.Clone(entries)}
	s.sort()
	r.current.Store(s)
}

// List returns every version found, good or broken, by name and version.
func (r *Repository) List() []Entry { return slices.Clone(r.current.Load().entries) }

// Names returns the names of all models, sorted.
func (r *Repository) Names() []string { return r.current.Load().names() }

// Get returns a model version; the version "" means the active one. The error wraps inspection.ErrUnknownModel and says
// what there is instead, or what is wrong with the version asked for. It wraps ErrFetching instead if
// the files are not here yet.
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
	entries []Entry          // by name, then version
	broken  map[string]error // by model name: what is wrong with the model as a whole
}

func (s *snapshot) sort() {
	slices.SortFunc(s.entries, func(a, b Entry) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), versionNumber(a.Version)-versionNumber(b.Version))
	})
}

// scan adds the versions of one root that no root before it holds.
func (s *snapshot) scan(root Root) error {
	names, err := fs.ReadDir(root.FS, ".")
	if err != nil {
		return fmt.Errorf(
			"%w: model repository %s: %w: name an existing folder of models, or leave it out to use the models that ship",
			inspection.ErrInvalid,
			root.Name,
			err,
		)
	}
	for _, n := range names {
		if !isDir(root.FS, n.Name()) || strings.HasPrefix(n.Name(), ".") {
			continue
		}
		if err := s.scanModel(root, n.Name()); err != nil && s.broken[n.Name()] == nil {
			s.broken[n.Name()] = err
		}
	}
	return nil
}

// scanModel adds the versions of one model folder. Folders that hold no version folder at all (examples, documents) are
// passed over; a name or a version that breaks the rules is reported, for it would otherwise be a model that is
// silently not there.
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

// resolveActive marks the active version of a model: the one in the first active file, else the highest. A broken
// version can be active, so that a node never silently falls back to an older model.
func (s *snapshot) resolveActive(name string, roots []Root) {
	want, from, err := readActiveFile(name, roots)
	if err != nil {
		s.broken[name] = err
		return
	}
	best := -1
	for i, e := range s.entries {
		if e.Name == name && (e.Version == want || from == "" && versionNumber(e.Version) > 0) {
			best = i // versions ascend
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

// readActiveFile returns the version in the first root's active file, and that file's path. Both are "" if there is
// none.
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

// isDir follows links, which a repository may use to share large graphs.
func isDir(fsys fs.FS, name string) bool {
	info, err := fs.Stat(fsys, name)
	return err == nil && info.IsDir()
}

// isVersionDir reports whether a folder has either file of a model version.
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

// versionNumber returns a version's number, and 0 for what is no version.
func versionNumber(version string) int {
	n, err := strconv.Atoi(version)
	if err != nil || n < 1 || strconv.Itoa(n) != version {
		return 0
	}
	return n
}
