package ort

/*
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

// assay_preload loads a library for good. It returns NULL, or why not, which the caller frees.
static char *assay_preload(const char *path) {
	return dlopen(path, RTLD_LAZY | RTLD_LOCAL) ? NULL : strdup(dlerror());
}
*/
import "C"

import (
	"errors"
	"fmt"
	"path/filepath"
	"unsafe"

	"github.com/assay-vision/assay/inference/ort/cudalibs"
)

// Locate loads ONNX Runtime in the same way as Load, and returns the library's folder and version. Providers such as
// CUDA must be installed in that folder. The argument `configured` is the path for Load, and may be empty.
func Locate(configured string) (dir, version string, err error) {
	path, version, err := loadEnvironment(configured)
	if err != nil {
		return "", "", err
	}
	dir, err = filepath.Abs(filepath.Dir(path))
	return dir, version, err
}

// errCUDARefused means that CUDA is installed but cannot be used safely. The wrapping error gives the remedy.
var errCUDARefused = errors.New("the installed CUDA is refused")

// preloadCUDA loads the libraries installed by `assayd runtime install cuda`. It must be called before each use of the
// provider, and is cheap after the first success. It returns nil if nothing is installed, because ONNX Runtime may come
// with its own provider.
func preloadCUDA() error {
	dir, version, err := Locate("")
	if err != nil {
		return err
	}
	return preloadRelease(cudalibs.Pinned(), dir, version)
}

// preloadRelease loads NVIDIA's libraries by path, so that LD_LIBRARY_PATH is not needed. When the provider later
// requests them by name, the dynamic loader finds them already loaded.
//
// It also loads the libraries that cuDNN opens on demand. This prevents mixing with another CUDA installation, and lets
// an upgrade delete the files while the node is running.
func preloadRelease(release cudalibs.Release, dir, version string) error {
	err := release.Check(dir, version)
	if errors.Is(err, cudalibs.ErrNotInstalled) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errCUDARefused, err)
	}
	for _, path := range release.Dependencies(dir) {
		if err := preload(path); err != nil {
			const remedy = "run `sudo assayd runtime remove cuda`, and install it again"
			return fmt.Errorf("%w: %w: %s", errCUDARefused, err, remedy)
		}
	}
	return nil
}

func preload(path string) error {
	c := C.CString(path)
	defer C.free(unsafe.Pointer(c))
	why := C.assay_preload(c)
	if why == nil {
		return nil
	}
	defer C.free(unsafe.Pointer(why))
	return errors.New(C.GoString(why))
}
