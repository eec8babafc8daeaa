package ort

import (
	"fmt"
	"os"
	"sync"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inspection"
)

// Library is the loaded ONNX Runtime.
type Library struct {
	Path    string // Path is where the library was found.
	Version string
}

// Load finds, checks and loads the shared library. It loads no GPU driver. If path is empty, Load takes
// $ASSAY_ONNXRUNTIME_LIB or, if that is unset, searches the executable's directory and then the system's library path.
// A process has only one ONNX Runtime, so later calls return the library that was loaded first. The error wraps
// inspection.ErrUnavailable, and includes a remedy.
func Load(path string) (Library, error) {
	path, version, err := loadEnvironment(path)
	return Library{Path: path, Version: version}, err
}

// environment is ONNX Runtime's process-wide state. It is never unloaded: unloading a library that owns threads and
// devices can crash.
var environment struct {
	mu      sync.Mutex
	path    string
	version string
}

func loadEnvironment(configured string) (path, version string, err error) {
	environment.mu.Lock()
	defer environment.mu.Unlock()
	if environment.path != "" {
		if configured != "" && configured != environment.path {
			return "", "", fmt.Errorf(
				"%w: ONNX Runtime %s is loaded from %s in this process already, %s cannot be loaded too: name one library",
				inspection.ErrUnavailable,
				environment.version,
				environment.path,
				configured,
			)
		}
		return environment.path, environment.version, nil
	}
	// Disable telemetry, because official builds upload usage events to Microsoft and store a device ID. Use the
	// environment variable, because the equivalent API call takes effect only after the first event.
	if err := os.Setenv("ORT_DISABLE_TELEMETRY", "1"); err != nil {
		return "", "", fmt.Errorf("%w: disable the telemetry of ONNX Runtime: %w", inspection.ErrUnavailable, err)
	}
	if path, version, err = findLibrary(configured); err != nil {
		return "", "", err
	}
	onnx.SetSharedLibraryPath(path)
	if err = onnx.InitializeEnvironment(onnx.WithLogLevelError()); err == nil {
		err = registerArena()
	}
	if err != nil {
		return "", "", fmt.Errorf("%w: ONNX Runtime %s in %s does not start: %w: %s",
			inspection.ErrUnavailable, version, path, err, installRemedy)
	}
	environment.path = path
	environment.version = version
	return path, version, nil
}
