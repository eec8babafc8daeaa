package hardware

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// Host reads hardware information from the Linux kernel, without loading any driver.
type Host struct {
	Root string // the directory that contains dev, proc and sys
	// TryOpen tests whether a device file can be opened. Checking the file's permissions would not be enough, because a
	// cgroup can also deny access.
	TryOpen func(path string) error
}

// ThisHost returns the machine on which the process runs.
func ThisHost() Host {
	return Host{
		Root: "/",
		TryOpen: func(path string) error {
			f, err := os.OpenFile(path, os.O_RDWR, 0)
			if err != nil {
				return err
			}
			return f.Close()
		},
	}
}

func (h Host) glob(patterns ...string) []string {
	var paths []string
	for _, pattern := range patterns {
		// The error can be ignored, because Glob fails only on a malformed pattern.
		matches, _ := filepath.Glob(filepath.Join(h.Root, pattern))
		paths = append(paths, matches...)
	}
	return paths
}

// readText returns a file's contents without surrounding white space. It returns "" if the file cannot be read.
func readText(path string) string {
	text, _ := os.ReadFile(path)
	return strings.TrimSpace(string(text))
}

// deviceFiles returns the files in /dev that represent GPUs and NPUs. Under Windows Subsystem for Linux, the GPU is
// /dev/dxg. The file /dev/nvidiactl does not count, because NVIDIA's library creates it even without a card.
func (h Host) deviceFiles() []string {
	return h.glob("dev/dri/renderD*", "dev/nvidia[0-9]*", "dev/accel/accel*", "dev/dxg")
}

// gpuVendor returns the vendor of a GPU on the PCI bus, or "". It recognises only three vendors, in order to ignore the
// basic display chips of servers and virtual machines.
func (h Host) gpuVendor() string {
	const displayController = "0x03"
	vendors := map[string]string{
		"0x10de": "NVIDIA",
		"0x1002": "AMD",
		"0x8086": "Intel",
	}
	for _, dir := range h.glob("sys/bus/pci/devices/*") {
		if !strings.HasPrefix(readText(filepath.Join(dir, "class")), displayController) {
			continue
		}
		if vendor := vendors[readText(filepath.Join(dir, "vendor"))]; vendor != "" {
			return vendor
		}
	}
	return ""
}

// NVIDIARelease returns the version of NVIDIA's kernel module, or "" if the module is not loaded.
func (h Host) NVIDIARelease() string {
	return readText(filepath.Join(h.Root, "sys/module/nvidia/version"))
}

// HasGPU reports whether the machine has a GPU or an NPU, even one without a driver.
func (h Host) HasGPU() bool {
	return len(h.deviceFiles()) > 0 || h.gpuVendor() != ""
}

// AccessProblem returns a message for the user if a GPU's device file is missing, or if this process lacks permission
// to open it. Otherwise it returns "".
func (h Host) AccessProblem() string {
	files := h.deviceFiles()
	for _, path := range files {
		if err := h.TryOpen(path); errors.Is(err, fs.ErrPermission) {
			return fmt.Sprintf("no permission for %s: add this user to the group %s, and let the service or container "+
				"use the device", path, groupOf(path))
		}
	}
	if vendor := h.gpuVendor(); vendor != "" && len(files) == 0 {
		return fmt.Sprintf("the %s GPU has no device file in /dev: install its kernel driver, or pass the device "+
			"into the container", vendor)
	}
	return ""
}

// groupOf returns the name of the group that owns a file. If the group has no name, it returns the numeric group ID.
func groupOf(path string) string {
	var stat syscall.Stat_t
	if err := syscall.Stat(path, &stat); err != nil {
		return "render"
	}
	id := strconv.FormatUint(uint64(stat.Gid), 10)
	if group, err := user.LookupGroupId(id); err == nil {
		return group.Name
	}
	return id
}
