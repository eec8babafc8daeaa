package ort

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"golang.org/x/sys/cpu"

	"github.com/assay-vision/assay/inference/openvino"
	"github.com/assay-vision/assay/inference/ort/cudalibs"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
	graphs "github.com/assay-vision/assay/models/onnx"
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
		dir := filepath.Dir(r.path)
		if err := release.Check(dir, r.version); err != nil {
			return nil, err
		}
		library = filepath.Join(dir, release.Folder(), cudalibs.OpenVINOLibrary)
		remedy = "run `sudo assayd runtime remove openvino`, and install it again"
	}
	if !mayGenerateCode() {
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
func (r *Runtime) withOpenVINO(d device) inspection.Device {
	if d.ID != provider.CPU && d.selector != openvino.CPU {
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
	return []inspection.Device{unusableProvider(provider.OpenVINO, err.Error()).Device}
}

// forVariant returns the target on which a variant runs if the caller asks for t. The error wraps
// inspection.ErrUnavailable.
func (r *Runtime) forVariant(t target, v models.Variant) (_ target, err error) {
	if v.Runtime == models.OpenVINO {
		if err := v.RunsOn(r.withOpenVINO(t.device)); err != nil {
			return t, err
		}
		t.Provider = provider.OpenVINO
		t.selector = openvino.CPU
		t.options = r.options[provider.OpenVINO]
		t.precision = v.Precision
	}
	if t.Provider == provider.OpenVINO {
		if t.openVINO, err = r.openVINO(); err != nil {
			return t, fmt.Errorf("%w: %w", inspection.ErrUnavailable, err)
		}
	}
	return t, nil
}

// isOpenVINOOnCPU reports whether OpenVINO runs the session on the caller's thread.
func (t target) isOpenVINOOnCPU() bool {
	return t.openVINO != nil && (t.ID == provider.CPU || t.ID == provider.OpenVINO+":"+openvino.CPU)
}

// checkForOpenVINO returns an error for a graph that OpenVINO 2026.5 is known to compute incorrectly. The model's golden
// set may not catch this, because only some defects are affected: very fine ones (see
// test/upstream/openvino-fine-scratch.sh), those at the image's edge, or those beside a better box.
func checkForOpenVINO(graph models.GraphInfo) error {
	switch {
	case graph.File.Antialiases():
		return errors.New("OpenVINO ignores antialias in Resize, which loses fine defects: " +
			"resize in the manifest instead of the graph, or leave it to ONNX Runtime")
	case graph.File.HasPaddedInt8Pool():
		return errors.New(
			"OpenVINO computes the border of a padded 8-bit AveragePool wrongly, which loses defects at " +
				"the edge: leave that node and the one before it out of the quantisation, " +
				"or leave it to ONNX Runtime",
		)
	case graph.File.MaySuppressAtZeroOverlap():
		return errors.New("OpenVINO keeps only one box in a NonMaxSuppression whose iou_threshold is 0, which loses " +
			"defects: export the model with a constant threshold above 0, such as 0.01, " +
			"or leave it to ONNX Runtime")
	}
	return nil
}

// checkForSaturation returns an error if the processor would compute the graph's int8 operators wrongly in OpenVINO,
// which has no exact kernels for x86 without VNNI. Only some images suffer, so a golden set may not notice.
func checkForSaturation(g loadedGraph) error {
	isExact := runtime.GOARCH != "amd64" || cpu.X86.HasAVX512VNNI || cpu.X86.HasAVXVNNI
	if isExact || graphs.HasSevenBitWeights(g.bytes, g.info.File) {
		return nil
	}
	return errors.New("weights of 8 bits saturate on a processor without VNNI: quantise them to 7 bits")
}

// openVINODevices lists OpenVINO's devices.
func (r *Runtime) openVINODevices() (devices []device) {
	core, err := r.openVINO()
	var found []openvino.Device
	if err == nil {
		found, err = core.Devices()
	}
	if err != nil {
		return []device{unusableProvider(provider.OpenVINO, err.Error())}
	}
	for _, d := range found {
		devices = append(devices, device{
			selector: d.Type,
			Device: inspection.Device{
				ID:       provider.OpenVINO + ":" + d.Type,
				Provider: provider.OpenVINO,
				Name:     d.Name,
				Driver:   "OpenVINO " + core.Version,
			},
		})
	}
	isAccelerator := func(d device) bool { return d.selector != openvino.CPU }
	if !slices.ContainsFunc(devices, isAccelerator) {
		problem := cmp.Or(r.host.accessProblem(), "OpenVINO finds no Intel GPU or NPU: for a GPU, install "+
			"intel-opencl-icd; the processor needs no setting")
		devices = append(devices, unusableProvider(provider.OpenVINO, problem))
	}
	return devices
}
