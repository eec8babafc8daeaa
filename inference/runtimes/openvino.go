package runtimes

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/assay-vision/assay/inference/hardware"
	"github.com/assay-vision/assay/inference/openvino"
	"github.com/assay-vision/assay/inference/ort/cudalibs"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inspection"
)

// OpenVINOEnv is the environment variable that contains the path of libopenvino_c.
const OpenVINOEnv = "ASSAY_OPENVINO_LIB"

// loadOpenVINO loads the named OpenVINO, or else the one that is installed beside ONNX Runtime. The error includes a
// remedy, and wraps cudalibs.ErrNotInstalled if there is none.
func (r *Runtime) loadOpenVINO() (*openvino.Core, error) {
	library := cmp.Or(r.config.OpenVINO, os.Getenv(OpenVINOEnv))
	remedy := "correct or unset " + OpenVINOEnv
	if library == "" {
		release, _ := cudalibs.PinnedOpenVINO(runtime.GOARCH)
		dir := filepath.Dir(r.library.Path)
		if err := release.Check(dir, r.library.Version); err != nil {
			return nil, err
		}
		library = filepath.Join(dir, release.Folder(), cudalibs.OpenVINOLibrary)
		remedy = "run `sudo assayd runtime remove openvino`, and install it again"
	}
	if !hardware.MayGenerateCode() {
		return nil, errors.New("OpenVINO generates code, which this process may not: set MemoryDenyWriteExecute=no " +
			"in the service, run `sudo systemctl daemon-reload`, and restart the node")
	}
	core, err := openvino.Load(library)
	if err != nil {
		return nil, fmt.Errorf("OpenVINO does not load: %w: %s", err, remedy)
	}
	r.log.Info("OpenVINO is loaded", "version", core.Version, "library", library, "bfloat16", core.BFloat16)
	return core, nil
}

// withOpenVINO returns the device's description. For the processor, it adds what OpenVINO offers there.
func (r *Runtime) withOpenVINO(d hardware.Device) inspection.Device {
	if d.ID != provider.CPU && d.Selector != openvino.CPU {
		return d.Device
	}
	if core, err := r.openVINO(); err == nil {
		d.Driver = "OpenVINO " + core.Version
		d.OpenVINO = true
		d.BFloat16 = core.BFloat16
	}
	return d.Device
}

// brokenOpenVINO returns an unusable device if OpenVINO is installed but cannot be used, so that the node warns of it.
// It returns nothing if one of the selected devices already gives the reason.
func (r *Runtime) brokenOpenVINO(selected []inspection.Device) []inspection.Device {
	_, err := r.openVINO()
	isReported := slices.ContainsFunc(
		selected,
		func(d inspection.Device) bool { return d.Provider == provider.OpenVINO },
	)
	if err == nil || errors.Is(err, cudalibs.ErrNotInstalled) || isReported {
		return nil
	}
	return []inspection.Device{hardware.Unusable(provider.OpenVINO, err.Error()).Device}
}

// openVINODevices lists OpenVINO's devices.
func (r *Runtime) openVINODevices() (devices []hardware.Device) {
	core, err := r.openVINO()
	var found []openvino.Device
	if err == nil {
		found, err = core.Devices()
	}
	if err != nil {
		return []hardware.Device{hardware.Unusable(provider.OpenVINO, err.Error())}
	}
	for _, d := range found {
		devices = append(devices, hardware.Device{
			Selector: d.Type,
			Device: inspection.Device{
				ID:       provider.OpenVINO + ":" + d.Type,
				Provider: provider.OpenVINO,
				Name:     d.Name,
				Driver:   "OpenVINO " + core.Version,
			},
		})
	}
	isAccelerator := func(d hardware.Device) bool { return d.Selector != openvino.CPU }
	if !slices.ContainsFunc(devices, isAccelerator) {
		problem := cmp.Or(r.host.AccessProblem(), "OpenVINO finds no Intel GPU or NPU: for a GPU, install "+
			"intel-opencl-icd; the processor needs no setting")
		devices = append(devices, hardware.Unusable(provider.OpenVINO, problem))
	}
	return devices
}
