// Package cudalibs names the files that CUDA and OpenVINO need, and checks an installation of them. It neither downloads
// nor loads them.
//
// An installation lies in the folder of libonnxruntime, because ONNX Runtime looks for its providers only there:
//
//	libonnxruntime.so.1
//	libonnxruntime_providers_shared.so -> cuda-1.31.1-0a1b2c3d/libonnxruntime_providers_shared.so
//	libonnxruntime_providers_cuda.so   -> cuda-1.31.1-0a1b2c3d/libonnxruntime_providers_cuda.so
//	cuda-1.31.1-0a1b2c3d/              all libraries and licences
//
// OpenVINO has a folder beside these, such as openvino-2026.5.1-0a1b2c3d, and no links. See docs/adr/0054.
package cudalibs

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// These libraries need a symlink in ONNX Runtime's own directory. The symlink to Provider shows that an installation is
// complete, so it is created last and removed first.
const (
	Bridge   = "libonnxruntime_providers_shared.so"
	Provider = "libonnxruntime_providers_cuda.so"
)

// Remedy says how to get a usable installation of CUDA.
const Remedy = "run `sudo assayd runtime install cuda`, then restart the node"

// ErrNotInstalled means that Assay has not installed a runtime in a folder. Someone may still have put ONNX Runtime's
// CUDA libraries there by other means.
var ErrNotInstalled = errors.New("not installed")

// Release is a set of compatible libraries of CUDA or of OpenVINO, packaged as Python wheels.
type Release struct {
	// OpenVINO is OpenVINO's version. It is empty in a release of CUDA.
	OpenVINO string
	// ONNXRuntime is the version of ONNX Runtime that the CUDA provider needs. The version must match exactly, because
	// the provider uses a private interface of the runtime.
	ONNXRuntime string
	Wheels      []Wheel
}

// Name returns the word that selects the release in `assayd runtime`: cuda or openvino.
func (r Release) Name() string { return strings.ToLower(r.Title()) }

// Title returns the release's name for a sentence.
func (r Release) Title() string {
	if r.OpenVINO != "" {
		return "OpenVINO"
	}
	return "CUDA"
}

// Remedy says how to get a usable installation.
func (r Release) Remedy() string { return strings.Replace(Remedy, "cuda", r.Name(), 1) }

// Links returns the libraries that need a symlink, in the order in which the links are created.
func (r Release) Links() []string {
	if r.OpenVINO != "" {
		return nil
	}
	return []string{Bridge, Provider}
}

// Wheel is a ZIP archive on PyPI.
type Wheel struct {
	URL    string
	SHA256 string // hexadecimal
	Size   int64  // bytes
	Files  []File // the files to extract
}

// File is a library or a licence in a wheel.
type File struct {
	Path string // path within the archive
	Size int64  // bytes, unpacked
}

// Name returns the wheel's file name.
func (w Wheel) Name() string { return path.Base(w.URL) }

// Project returns the wheel's project name on PyPI, such as nvidia-cublas.
func (w Wheel) Project() string {
	project, _, _ := strings.Cut(w.Name(), "-")
	return strings.ReplaceAll(project, "_", "-")
}

// InstalledName returns the file name under which f is installed. A licence file gets the project's name as a prefix.
func (w Wheel) InstalledName(f File) string {
	if f.isLibrary() || path.Ext(f.Path) == ".json" {
		return path.Base(f.Path)
	}
	return w.Project() + "." + path.Base(f.Path)
}

func (f File) isLibrary() bool { return strings.Contains(path.Base(f.Path), ".so") }

// Folder returns the name of the release's folder. Releases with different files have different folders.
func (r Release) Folder() string {
	digest := sha256.New()
	for _, w := range r.Wheels {
		fmt.Fprintln(digest, w.SHA256, w.Files)
	}
	return fmt.Sprintf("%s-%s-%x", r.Name(), cmp.Or(r.OpenVINO, r.ONNXRuntime), digest.Sum(nil)[:4])
}

var folderPattern = regexp.MustCompile(`^(cuda|openvino)-[0-9.]+-[0-9a-f]{8}$`)

// IsFolder reports whether name has the format returned by Release.Folder.
func IsFolder(name string) bool { return folderPattern.MatchString(name) }

// HasKindOf reports whether the named folder belongs to some version of this runtime.
func (r Release) HasKindOf(folder string) bool {
	return IsFolder(folder) && strings.HasPrefix(folder, r.Name()+"-")
}

// LinkedFolder returns the release folder that the symlink dir/name points into, or "" if there is no such symlink.
func LinkedFolder(dir, name string) string {
	target, err := os.Readlink(filepath.Join(dir, name))
	if err != nil || !IsFolder(filepath.Dir(target)) {
		return ""
	}
	return filepath.Dir(target)
}

// Dependencies returns the paths of NVIDIA's libraries under dir, in an order in which they can be loaded.
func (r Release) Dependencies(dir string) []string {
	folder := filepath.Join(dir, r.Folder())
	var paths []string
	for _, w := range r.Wheels {
		for _, f := range w.Files {
			if name := w.InstalledName(f); f.isLibrary() && name != Bridge && name != Provider {
				paths = append(paths, filepath.Join(folder, name))
			}
		}
	}
	return paths
}

// Check verifies that this release is completely installed in dir, and is compatible with the given version of ONNX
// Runtime. If nothing is installed, it returns ErrNotInstalled. Every error includes a remedy.
func (r Release) Check(dir, onnxRuntime string) error {
	if r.OpenVINO != "" {
		return r.checkOpenVINO(dir)
	}
	installed := LinkedFolder(dir, Provider)
	if installed == "" {
		return fmt.Errorf("CUDA is %w in %s: %s", ErrNotInstalled, dir, Remedy)
	}
	if err := r.CheckRuntime(onnxRuntime); err != nil {
		return err
	}
	if installed != r.Folder() {
		return fmt.Errorf("%s is for another version of Assay: %s", filepath.Join(dir, installed), Remedy)
	}
	if LinkedFolder(dir, Bridge) != installed {
		return fmt.Errorf("%s does not lead into %s: %s", filepath.Join(dir, Bridge), installed, Remedy)
	}
	return r.CheckFiles(dir)
}

// CheckRuntime returns an error if the given version of ONNX Runtime is incompatible with this release's CUDA provider.
func (r Release) CheckRuntime(version string) error {
	if version == r.ONNXRuntime || r.OpenVINO != "" {
		return nil
	}
	return fmt.Errorf(
		"the CUDA provider needs ONNX Runtime %s, and the node has %s: use the library that comes with Assay "+
			"(unset models.onnxruntime and ASSAY_ONNXRUNTIME_LIB)",
		r.ONNXRuntime,
		version,
	)
}

// CheckFiles checks that every file of the release exists under dir with the right size, because the dynamic loader
// does not detect truncated files.
func (r Release) CheckFiles(dir string) error {
	folder := filepath.Join(dir, r.Folder())
	for _, w := range r.Wheels {
		for _, f := range w.Files {
			file := filepath.Join(folder, w.InstalledName(f))
			info, err := os.Stat(file)
			if err != nil {
				return fmt.Errorf("%w: %s", err, r.Remedy())
			}
			if info.Size() != f.Size {
				return fmt.Errorf("%s has %d bytes instead of %d: %s", file, info.Size(), f.Size, r.Remedy())
			}
		}
	}
	return nil
}
