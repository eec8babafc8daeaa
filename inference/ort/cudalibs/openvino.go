package cudalibs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// OpenVINOLibrary is the file name of OpenVINO's C library. It finds the other libraries in its own folder.
const OpenVINOLibrary = "libopenvino_c.so.2651"

// PinnedOpenVINO returns the OpenVINO that this build of Assay was tested with, for Linux on the architecture amd64 or
// arm64. Its version must match the one in scripts/env.sh. It returns false for any other architecture.
//
// Only the libraries are taken from the wheel. Its Python package, which sends telemetry, is not installed.
func PinnedOpenVINO(architecture string) (Release, bool) {
	const licences = "openvino-2026.5.1.dist-info/licenses/"
	w, ok := map[string]Wheel{"amd64": openVINOForAMD64(), "arm64": openVINOForARM64()}[architecture]
	w.Files = append(w.Files,
		File{licences + "LICENSE", 11357},
		File{licences + "licensing/onednn_third-party-programs.txt", 28475},
		File{licences + "licensing/onetbb_third-party-programs.txt", 46979},
		File{licences + "licensing/runtime-third-party-programs.txt", 120451},
	)
	return Release{OpenVINO: "2026.5.1", Wheels: []Wheel{w}}, ok
}

func openVINOForAMD64() Wheel {
	return Wheel{
		URL: pypi + "da/1b/00c873440a7f4ff2f5b4ea660da005d2c4965d49d37861a1b0ed766981e6/" +
			"openvino-2026.5.1-23908-cp311-cp311-manylinux_2_28_x86_64.whl",
		SHA256: "edbdf0c106b3bd6c303efb890994cb3c9e5d603c0b694aa4b5e18f7205ac99e6",
		Size:   60598053,
		Files: []File{
			{"openvino/libs/cache.json", 8840377}, // tuned kernels for GPUs
			{"openvino/libs/libhwloc.so.15", 473321},
			{"openvino/libs/libopenvino.so.2651", 21222257},
			{"openvino/libs/libopenvino_c.so.2651", 377545},
			{"openvino/libs/libopenvino_intel_cpu_plugin.so", 66521233},
			{"openvino/libs/libopenvino_intel_gpu_plugin.so", 39652905},
			{"openvino/libs/libopenvino_intel_npu_plugin.so", 12127153},
			{"openvino/libs/libopenvino_ir_frontend.so.2651", 640353},
			{"openvino/libs/libopenvino_onnx_frontend.so.2651", 6938201},
			{"openvino/libs/libtbb.so.12", 369313},
			{"openvino/libs/libtbbbind_2_5.so.3", 33025},
			{"openvino/libs/libtbbmalloc.so.2", 159729},
		},
	}
}

func openVINOForARM64() Wheel {
	return Wheel{
		URL: pypi + "6d/42/2afe6f41037f527e2f9aa6d874022c1f665c74c161b70998fe9df289ff12/" +
			"openvino-2026.5.1-23908-cp311-cp311-manylinux_2_35_aarch64.whl",
		SHA256: "089ae7a6e2a0b934056e2ac89f447b667e07a328e9ba72a7671425794bbc9b4e",
		Size:   31506430,
		Files: []File{
			{"openvino/libs/libhwloc.so.15", 600441},
			{"openvino/libs/libopenvino.so.2651", 17679817},
			{"openvino/libs/libopenvino_arm_cpu_plugin.so", 45229065},
			{"openvino/libs/libopenvino_c.so.2651", 356849},
			{"openvino/libs/libopenvino_ir_frontend.so.2651", 554257},
			{"openvino/libs/libopenvino_onnx_frontend.so.2651", 5911233},
			{"openvino/libs/libtbb.so.12", 274601},
			{"openvino/libs/libtbbbind_2_5.so.3", 134961},
			{"openvino/libs/libtbbmalloc.so.2", 200449},
		},
	}
}

// checkOpenVINO is Check for a release of OpenVINO. Its folder appears by a rename, so it needs no symlinks.
func (r Release) checkOpenVINO(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, r.Folder())); err == nil {
		return r.CheckFiles(dir)
	}
	entries, _ := os.ReadDir(dir) // A folder that cannot be read has no usable installation.
	if i := slices.IndexFunc(entries, func(e os.DirEntry) bool { return r.HasKindOf(e.Name()) }); i >= 0 {
		return fmt.Errorf("%s is for another version of Assay: %s", filepath.Join(dir, entries[i].Name()), r.Remedy())
	}
	return fmt.Errorf("OpenVINO is %w in %s: %s", ErrNotInstalled, dir, r.Remedy())
}
