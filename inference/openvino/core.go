package openvino

// #include "api.h"
import "C"

import (
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"unsafe"
)

// CPU is OpenVINO's name for the processor.
const CPU = "CPU"

// Core is a loaded OpenVINO. It is safe for concurrent use, and is never freed, because unloading the CPU plugin would
// replace a thread's signal stack again.
type Core struct {
	Version string // such as 2026.5.1
	// BFloat16 is true if the processor has instructions for bfloat16. Without them OpenVINO would emulate bfloat16, or
	// silently compute in float32.
	BFloat16 bool

	api    *C.assay_ov
	handle unsafe.Pointer
}

var cores struct {
	mu     sync.Mutex
	byPath map[string]*Core
}

// Load loads libopenvino_c from a path, together with its CPU plugin. A second call returns the same Core.
func Load(path string) (*Core, error) {
	cores.mu.Lock()
	defer cores.mu.Unlock()
	if c := cores.byPath[path]; c != nil {
		return c, nil
	}
	c := &Core{api: new(C.assay_ov)}
	if err := keepSignalStack(func() error { return c.start(path) }); err != nil {
		return nil, err
	}
	if cores.byPath == nil {
		cores.byPath = map[string]*Core{}
	}
	cores.byPath[path] = c
	return c, nil
}

func (c *Core) start(path string) error {
	var texts cStrings
	defer texts.free()
	if why := C.assay_ov_load(texts.add(path), c.api); why != nil {
		defer C.free(unsafe.Pointer(why))
		return errors.New(C.GoString(why))
	}
	var version C.ov_version
	if err := c.check(C.assay_ov_get_openvino_version(c.api, &version)); err != nil {
		return err
	}
	c.Version, _, _ = strings.Cut(C.GoString(version.build), "-")
	C.assay_ov_version_free(c.api, &version)
	var handle unsafe.Pointer
	if err := c.check(C.assay_ov_core_create(c.api, &handle)); err != nil {
		return err
	}
	c.handle = handle
	capabilities, err := c.property(CPU, "OPTIMIZATION_CAPABILITIES") // This loads the plugin.
	c.BFloat16 = slices.Contains(strings.Fields(capabilities), "BF16")
	return err
}

// keepSignalStack runs f, and then restores the thread's signal stack. OpenVINO's CPU plugin replaces that stack when
// it loads, which would crash Go's signal handlers.
func keepSignalStack(f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	saved := (*C.assay_signals)(C.malloc(C.sizeof_assay_signals))
	defer C.free(unsafe.Pointer(saved))
	C.assay_save_signals(saved)
	defer C.assay_restore_signals(saved)
	return f()
}

// Device is a device that OpenVINO can use.
type Device struct {
	Type string // such as CPU, GPU.1 or NPU
	Name string // as the driver reports it
}

// Devices lists the devices. It loads the plugins and drivers of GPUs and NPUs.
func (c *Core) Devices() (devices []Device, _ error) {
	var found C.ov_devices
	if err := c.check(C.assay_ov_core_get_available_devices(c.api, c.handle, &found)); err != nil {
		return nil, err
	}
	defer C.assay_ov_available_devices_free(c.api, &found)
	for _, deviceType := range unsafe.Slice(found.names, found.n) {
		d := Device{Type: C.GoString(deviceType)}
		d.Name, _ = c.property(d.Type, "FULL_DEVICE_NAME") // A device works without its name.
		devices = append(devices, d)
	}
	return devices, nil
}

func (c *Core) property(device, key string) (string, error) {
	var texts cStrings
	defer texts.free()
	var value *C.char
	status := C.assay_ov_core_get_property(c.api, c.handle, texts.add(device), texts.add(key), &value)
	if err := c.check(status); err != nil {
		return "", err
	}
	defer C.assay_ov_free(c.api, value)
	return strings.TrimSpace(C.GoString(value)), nil
}

// sourceLocation matches the lines of an error that only name a place in OpenVINO's source.
var sourceLocation = regexp.MustCompile(`(?m)^(Exception from|Check '.*' failed at) \S+:\d+:$`)

// check turns a status into an error of one line. OpenVINO keeps one message for the whole process, so two calls that
// fail at the same moment may report the same one.
func (c *Core) check(status C.int) error {
	if status == 0 {
		return nil
	}
	message := C.assay_ov_last_error(c.api)
	if message == nil {
		return fmt.Errorf("OpenVINO's status is %d", status)
	}
	defer C.assay_ov_free(c.api, message)
	words := strings.Fields(sourceLocation.ReplaceAllString(C.GoString(message), ""))
	return errors.New(strings.Join(words, " "))
}

// cStrings collects C strings, so that they can be freed together.
type cStrings []*C.char

func (s *cStrings) add(text string) *C.char {
	c := C.CString(text)
	*s = append(*s, c)
	return c
}

func (s *cStrings) free() {
	for _, c := range *s {
		C.free(unsafe.Pointer(c))
	}
}
