package ort

/*
#include <dlfcn.h>
#include <stddef.h>

typedef struct { char name[256]; int major, minor; size_t memory; } assay_card;

enum { assay_max_cards = 64, assay_no_driver = -1 };

// assay_cuda_cards asks NVIDIA's driver for its cards and its CUDA version. It returns a CUresult, or assay_no_driver.
static int assay_cuda_cards(assay_card *cards, int *n, int *version) {
	void *driver = dlopen("libcuda.so.1", RTLD_NOW | RTLD_LOCAL);
	if (!driver) return assay_no_driver;
	int (*init)(unsigned) = dlsym(driver, "cuInit");
	int (*get_version)(int *) = dlsym(driver, "cuDriverGetVersion");
	int (*get_count)(int *) = dlsym(driver, "cuDeviceGetCount");
	int (*get)(int *, int) = dlsym(driver, "cuDeviceGet");
	int (*get_name)(char *, int, int) = dlsym(driver, "cuDeviceGetName");
	int (*get_attribute)(int *, int, int) = dlsym(driver, "cuDeviceGetAttribute");
	int (*get_memory)(size_t *, int) = dlsym(driver, "cuDeviceTotalMem_v2");
	if (!init || !get_version || !get_count || !get || !get_name || !get_attribute) return assay_no_driver;

	enum { capability_major = 75, capability_minor = 76 };
	int status = init(0);
	if (!status) status = get_version(version);
	if (!status) status = get_count(n);
	if (*n > assay_max_cards) *n = assay_max_cards;
	for (int i = 0; !status && i < *n; i++) {
		int card;
		status = get(&card, i);
		if (!status) status = get_name(cards[i].name, sizeof cards[i].name - 1, card);
		if (!status) status = get_attribute(&cards[i].major, capability_major, card);
		if (!status) status = get_attribute(&cards[i].minor, capability_minor, card);
		// A card works without this figure.
		if (!status && get_memory && get_memory(&cards[i].memory, card)) cards[i].memory = 0;
	}
	return status;
}
*/
import "C"

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/hardware"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inspection"
)

// These are the minimum requirements of the CUDA provider that `assayd runtime install cuda` installs.
const (
	minCUDAVersion = 13000 // CUDA 13.0, in the format of cuDriverGetVersion
)

const (
	noNVIDIADriver = "there is no NVIDIA driver (libcuda.so.1): for an NVIDIA card, install driver 580 or newer"
	noNVIDIACard   = "NVIDIA's driver finds no card: check nvidia-smi and CUDA_VISIBLE_DEVICES"
	installCUDA    = "run `assayd runtime install cuda`"
)

func appendCUDA(o *onnx.SessionOptions, id string, options map[string]string) error {
	if err := preloadCUDA(); err != nil {
		return err
	}
	c, err := onnx.NewCUDAProviderOptions()
	if err != nil {
		return err
	}
	defer func() { _ = c.Destroy() }()
	options["device_id"] = id
	if err := c.Update(options); err != nil {
		return err
	}
	return o.AppendExecutionProviderCUDA(c)
}

// CUDADevices lists NVIDIA's cards. If there is none, it returns a placeholder that says why. Each card is probed with
// the given provider options.
func (Library) CUDADevices(h hardware.Host, options map[string]string, log *slog.Logger) []hardware.Device {
	cards := make([]C.assay_card, C.assay_max_cards)
	var n, version C.int
	if status := C.assay_cuda_cards(&cards[0], &n, &version); status != 0 || n == 0 {
		return []hardware.Device{hardware.Unusable(provider.CUDA, cudaDriverProblem(h, int(status)))}
	}
	release := h.NVIDIARelease()
	devices := make([]hardware.Device, n)
	for i := range devices {
		d := &devices[i]
		d.Selector = strconv.Itoa(i)
		d.Device = inspection.Device{
			ID:       provider.CUDA + ":" + d.Selector,
			Provider: provider.CUDA,
			Name:     C.GoString(&cards[i].name[0]),
			Memory:   int64(cards[i].memory),
			Driver: fmt.Sprintf(
				"%s (CUDA %d.%d)",
				strings.TrimSpace("NVIDIA "+release),
				version/1000,
				version%1000/10,
			),
		}
		switch {
		case !hasCUDAKernels(int(cards[i].major), int(cards[i].minor)):
			d.Problem = fmt.Sprintf("the card has compute capability %d.%d, and the provider has kernels only for "+
				"7.5, 8.x, 9.0 and 12.0: use webgpu", cards[i].major, cards[i].minor)
		case version < minCUDAVersion:
			d.Problem = "the driver is too old for CUDA 13: install NVIDIA's driver 580 or newer, or use webgpu"
		default:
			err := Target{Device: *d, Options: options}.probeCUDA()
			d.Problem = cudaProviderProblem(err)
			// Warn if CUDA is installed but unusable, as can happen after an upgrade. Automatic device selection would
			// otherwise switch to WebGPU unnoticed.
			if errors.Is(err, errCUDARefused) {
				log.Warn("a card cannot be used with CUDA", "device", d.ID, "reason", d.Problem)
			}
		}
	}
	return devices
}

// hasCUDAKernels reports whether the pinned provider can run on a card of the given compute capability. The provider
// contains no PTX from which the driver could compile kernels, but only those for sm_75, 80, 86, 89, 90a and 120a, as
// `cuobjdump --list-elf` shows. A kernel also runs on a higher minor version, unless its name ends in "a".
func hasCUDAKernels(major, minor int) bool {
	switch major {
	case 7:
		return minor >= 5
	case 8:
		return true
	case 9, 12:
		return minor == 0
	}
	return false
}

// cudaDriverProblem returns a message that tells the user why no NVIDIA card was found. The argument `status` is the
// driver's result code (a CUresult).
func cudaDriverProblem(h hardware.Host, status int) string {
	const noDevice, driverMismatch = 100, 803
	switch status {
	case C.assay_no_driver:
		return noNVIDIADriver
	case 0, noDevice:
		return cmp.Or(h.AccessProblem(), noNVIDIACard)
	case driverMismatch:
		return "NVIDIA's kernel module and libcuda.so.1 differ in version: reboot after a driver update"
	}
	return cmp.Or(h.AccessProblem(), fmt.Sprintf("NVIDIA's driver fails with CUDA error %d: check nvidia-smi", status))
}

// probeCUDA tests whether ONNX Runtime can load its CUDA provider and NVIDIA's libraries. It loads no model.
func (t Target) probeCUDA() error {
	o, err := onnx.NewSessionOptions()
	if err != nil {
		return err
	}
	return errors.Join(t.appendProvider(o), o.Destroy())
}

// cudaProviderProblem explains why the provider failed to load, or returns "" if err is nil. It matches on the message,
// because ONNX Runtime's errors are only text.
func cudaProviderProblem(err error) string {
	switch {
	case err == nil:
		return ""
	case errors.Is(err, errCUDARefused):
		return err.Error()
	case mentions(err, "libcuda.so.1"):
		return noNVIDIADriver
	case mentions(err, "CUDA failure 100:"):
		return noNVIDIACard
	case mentions(err, "libcublas", "libcudart", "libcudnn", "libcurand", "libcufft", "libnvrtc"):
		return "NVIDIA's CUDA libraries are not installed: " + installCUDA
	case mentions(err, "libonnxruntime_providers_", "not enabled in this build"):
		return "the CUDA provider is not installed: " + installCUDA
	}
	return fmt.Sprintf("the CUDA provider does not load (%s): %s", firstLine(err), installCUDA)
}
