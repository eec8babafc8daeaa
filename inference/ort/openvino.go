package ort

/*
#include <dlfcn.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

typedef struct { stack_t stack; sigset_t mask; } assay_signals;

// assay_save_signals saves the thread's signal stack, and blocks the signals that other threads can take.
static void assay_save_signals(assay_signals *saved) {
	sigset_t blocked;
	sigfillset(&blocked);
	int faults[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT};
	for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) sigdelset(&blocked, faults[i]);
	pthread_sigmask(SIG_BLOCK, &blocked, &saved->mask);
	sigaltstack(NULL, &saved->stack);
}

static void assay_restore_signals(const assay_signals *saved) {
	sigaltstack(&saved->stack, NULL);
	pthread_sigmask(SIG_SETMASK, &saved->mask, NULL);
}

typedef struct { char **names; size_t n; } ov_devices;
typedef struct { const char *build, *description; } ov_version;
typedef struct { char type[32], name[256], build[64]; } assay_ov_device;

enum { assay_max_ov_devices = 32 };

// assay_ov_devices fills out through OpenVINO's C API. It returns the number of devices, or -1 if the library does not
// load. The core is never freed: unloading the CPU plugin would replace a signal stack again.
static int assay_ov_devices(const char *path, assay_ov_device *out) {
	void *library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
	if (!library) return -1;
	int (*create)(void **) = dlsym(library, "ov_core_create");
	int (*list)(void *, ov_devices *) = dlsym(library, "ov_core_get_available_devices");
	void (*free_list)(ov_devices *) = dlsym(library, "ov_available_devices_free");
	int (*property)(void *, const char *, const char *, char **) = dlsym(library, "ov_core_get_property");
	void (*free_text)(const char *) = dlsym(library, "ov_free");
	int (*get_version)(ov_version *) = dlsym(library, "ov_get_openvino_version");
	void (*free_version)(ov_version *) = dlsym(library, "ov_version_free");
	if (!create || !list || !free_list || !property || !free_text || !get_version || !free_version) return -1;

	void *core;
	ov_devices devices;
	ov_version version;
	if (create(&core) || list(core, &devices) || get_version(&version)) return -1;
	size_t n = devices.n < assay_max_ov_devices ? devices.n : assay_max_ov_devices;
	for (size_t i = 0; i < n; i++) {
		snprintf(out[i].type, sizeof out[i].type, "%s", devices.names[i]);
		snprintf(out[i].build, sizeof out[i].build, "%s", version.build);
		char *name;
		if (property(core, devices.names[i], "FULL_DEVICE_NAME", &name)) continue;
		snprintf(out[i].name, sizeof out[i].name, "%s", name);
		free_text(name);
	}
	free_version(&version);
	free_list(&devices);
	return n;
}
*/
import "C"

import (
	"cmp"
	"errors"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"unsafe"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

const openVINOCPU = "CPU"

// keepSignalStack runs f, and then restores the thread's signal stack. OpenVINO's CPU plugin replaces that stack when
// it loads, which would crash Go's signal handlers.
func keepSignalStack(f func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	saved := (*C.assay_signals)(C.malloc(C.sizeof_assay_signals))
	defer C.free(unsafe.Pointer(saved))
	C.assay_save_signals(saved)
	defer C.assay_restore_signals(saved)
	f()
}

// appendOpenVINO adds the OpenVINO provider for a device. It disables CPU fallback, so that no part of a graph silently
// runs elsewhere.
func appendOpenVINO(o *onnx.SessionOptions, deviceType string, options map[string]string) error {
	options["device_type"] = deviceType
	return errors.Join(o.AddSessionConfigEntry("session.disable_cpu_ep_fallback", "1"),
		o.AppendExecutionProviderOpenVINO(options))
}

// checkForOpenVINO returns an error for a graph that OpenVINO 2026.5 is known to compute incorrectly. The model's golden
// set may not catch this, because only some defects are affected: very fine ones (see
// findings/openvino-fine-scratch.sh), those at the image's edge, or those beside a better box.
func checkForOpenVINO(graph models.GraphInfo) error {
	switch {
	case graph.File.Antialiases():
		return errors.New("OpenVINO ignores antialias in Resize, which loses fine defects: " +
			"resize in the manifest instead of the graph, or use another provider")
	case graph.File.HasPaddedInt8Pool():
		return errors.New(
			"OpenVINO computes the border of a padded 8-bit AveragePool wrongly, which loses defects at " +
				"the edge: leave that node and the one before it out of the quantisation, or use another provider",
		)
	case graph.File.MaySuppressAtZeroOverlap():
		return errors.New("OpenVINO keeps only one box in a NonMaxSuppression whose iou_threshold is 0, which loses " +
			"defects: export the model with a constant threshold above 0, such as 0.01, or use another provider")
	}
	return nil
}

// openVINODevices lists OpenVINO's devices. It queries OpenVINO directly, because ONNX Runtime misreports a missing
// device as a library that fails to load.
func (r *Runtime) openVINODevices() []device {
	const remedy = "name the library of PyPI's onnxruntime-openvino in models.onnxruntime"
	dir := filepath.Dir(r.path)
	if !isFile(filepath.Join(dir, "libonnxruntime_providers_openvino.so")) {
		return []device{unusableProvider(provider.OpenVINO, "this ONNX Runtime has no OpenVINO: "+remedy)}
	}
	library := "libopenvino_c.so"
	if beside := filepath.Join(dir, library); isFile(beside) {
		library = beside
	}
	devices, ok := queryOpenVINO(library)
	if !ok {
		return []device{unusableProvider(provider.OpenVINO, library+" does not load: "+remedy)}
	}
	isAccelerator := func(d device) bool { return d.selector != openVINOCPU }
	if !slices.ContainsFunc(devices, isAccelerator) {
		problem := cmp.Or(r.host.accessProblem(), "OpenVINO finds no Intel GPU or NPU: for a GPU, install "+
			"intel-opencl-icd; for the processor, list openvino:CPU")
		devices = append(devices, unusableProvider(provider.OpenVINO, problem))
	}
	return devices
}

func queryOpenVINO(library string) (devices []device, ok bool) {
	path := C.CString(library)
	defer C.free(unsafe.Pointer(path))
	found := make([]C.assay_ov_device, C.assay_max_ov_devices)
	var n int
	keepSignalStack(func() { n = int(C.assay_ov_devices(path, &found[0])) })
	for i := range n {
		deviceType := C.GoString(&found[i]._type[0])
		version, _, _ := strings.Cut(C.GoString(&found[i].build[0]), "-")
		devices = append(devices, device{
			selector: deviceType,
			Device: inspection.Device{
				ID:       provider.OpenVINO + ":" + deviceType,
				Provider: provider.OpenVINO,
				Name:     strings.TrimSpace(C.GoString(&found[i].name[0])),
				Driver:   "OpenVINO " + version,
			},
		})
	}
	return devices, n >= 0
}
