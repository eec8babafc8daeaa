package ort

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/hardware"
	"github.com/assay-vision/assay/inference/ort/cudalibs"
	"github.com/assay-vision/assay/inference/provider"
)

// The pinned CUDA libraries must match the ONNX Runtime version in scripts/env.sh. This test fails if only one of the
// two is upgraded.
func TestPinnedProviderMatchesTheShippedLibrary(t *testing.T) {
	env, err := os.ReadFile("../../scripts/env.sh")
	if err != nil {
		t.Fatal(err)
	}
	pin := "ASSAY_ONNXRUNTIME_VERSION=" + cudalibs.Pinned().ONNXRuntime + "\n"
	if want := pin; !strings.Contains(string(env), want) {
		t.Errorf("scripts/env.sh lacks %q: pin the wheels of its version in cudalibs/pinned.go", want)
	}
}

func TestPreloadWithoutInstallationDoesNothing(t *testing.T) {
	if err := preloadRelease(cudalibs.Pinned(), t.TempDir(), "1.24.1"); err != nil {
		t.Errorf("got %v, want nil", err)
	}
}

// ONNX Runtime must never load an outdated CUDA provider library. The test puts a link to an old provider into ONNX
// Runtime's directory.
func TestCUDAProviderIsCheckedBeforeItLoads(t *testing.T) {
	library := load(t)
	dir := t.TempDir()
	if err := os.Symlink("cuda-1.0-0123abcd/"+cudalibs.Provider, filepath.Join(dir, cudalibs.Provider)); err != nil {
		t.Fatal(err)
	}
	setPath := func(path string) {
		environment.mu.Lock()
		defer environment.mu.Unlock()
		environment.path = path
	}
	setPath(filepath.Join(dir, "libonnxruntime.so.1"))
	defer setPath(library.Path)
	card := Target{Device: hardware.Unusable(provider.CUDA, "")}
	if err := card.probeCUDA(); !errors.Is(err, errCUDARefused) {
		t.Errorf("got %v, want the installation refused", err)
	}
}

func TestLibraryFoundByNameHasItsFolder(t *testing.T) {
	want, _, err := Locate("")
	if err != nil {
		t.Fatal(err)
	}
	found, _, err := libraryVersion("libonnxruntime.so.1")
	if err != nil || filepath.Dir(found) != want {
		t.Errorf("got %q, %v, want a file in %s", found, err, want)
	}
}

// Preloading must let the CUDA provider find its dependencies without a library search path. Like the real provider,
// the fake one built here refers to its dependency by name only.
func TestIntegrationPreloadReplacesTheSearchPath(t *testing.T) {
	build := t.TempDir()
	// Use a unique name, because libraries from an earlier run of this test stay loaded.
	dependency := "lib" + filepath.Base(filepath.Dir(build)) + ".so"
	wheel := cudalibs.Wheel{URL: "stand_in-1.whl"}
	for _, args := range [][]string{
		{dependency, "-Wl,-soname," + dependency},
		{cudalibs.Bridge},
		{cudalibs.Provider, "-Wl,--no-as-needed", dependency},
	} {
		gcc := exec.CommandContext(t.Context(), "gcc", append([]string{"-shared", "-nostdlib", "-o"}, args...)...)
		gcc.Args = append(gcc.Args, "-xc", os.DevNull)
		gcc.Dir = build
		if out, err := gcc.CombinedOutput(); err != nil {
			t.Fatalf("gcc: %v\n%s", err, out)
		}
		info, err := os.Stat(filepath.Join(build, args[0]))
		if err != nil {
			t.Fatal(err)
		}
		wheel.Files = append(wheel.Files, cudalibs.File{Path: args[0], Size: info.Size()})
	}
	release := cudalibs.Release{ONNXRuntime: "1.0", Wheels: []cudalibs.Wheel{wheel}}
	dir := t.TempDir()
	if err := os.Rename(build, filepath.Join(dir, release.Folder())); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{cudalibs.Bridge, cudalibs.Provider} {
		if err := os.Symlink(filepath.Join(release.Folder(), name), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}

	problem := cudaProviderProblem(preloadRelease(release, dir, "2.0"))
	if !strings.HasPrefix(problem, "the installed CUDA is refused: the CUDA provider needs ONNX Runtime 1.0") {
		t.Errorf("with another ONNX Runtime: got %q, want a refusal", problem)
	}
	provider := filepath.Join(dir, cudalibs.Provider)
	if err := preload(provider); err == nil || !strings.Contains(err.Error(), dependency) {
		t.Fatalf("before the preload: got %v, want %s missing", err, dependency)
	}
	if err := preloadRelease(release, dir, "1.0"); err != nil {
		t.Fatal(err)
	}
	if err := preload(provider); err != nil {
		t.Errorf("after the preload: got %v, want the provider loaded", err)
	}
}
