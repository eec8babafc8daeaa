package ort

import (
	"errors"
	"strings"
	"testing"
)

func TestCardsWithoutKernelsAreKnown(t *testing.T) {
	for capability, want := range map[int]bool{72: false, 75: true, 87: true, 90: true, 100: false, 120: true, 121: false} {
		if got := hasCUDAKernels(capability/10, capability%10); got != want {
			t.Errorf("compute capability %d: got %v", capability, got)
		}
	}
}

func TestCUDAProviderProblem(t *testing.T) {
	const prefix = "Failed to load library libonnxruntime_providers_cuda.so with error: "
	for text, want := range map[string]string{
		"Failed to load library libonnxruntime_providers_shared.so":  "the CUDA provider is not installed",
		prefix + "libcublasLt.so.13: cannot open shared object file": "NVIDIA's CUDA libraries are not installed",
		prefix + "libcuda.so.1: cannot open shared object file":      noNVIDIADriver,
		"CUDA failure 100: no CUDA-capable device is detected":       noNVIDIACard,
		"something new\nand more":                                    "the CUDA provider does not load (something new):",
	} {
		if got := cudaProviderProblem(errors.New(text)); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
