package ort

/*
#include <stdlib.h>
#ifdef __GLIBC__
#include <malloc.h>
#endif

static void assay_trim(void) {
#ifdef __GLIBC__
	malloc_trim(0);
#endif
}
*/
import "C"

import onnx "github.com/yalue/onnxruntime_go"

// TrimMemory gives the system the C memory that loading or closing sessions has freed.
func TrimMemory() { C.assay_trim() }

// registerArena makes the one arena from which all sessions on the CPU take their activations. By default each session
// has its own, and keeps it at the size of its largest batch.
func registerArena() error {
	cpu, err := onnx.GetMemoryInfo()
	if err != nil {
		return err
	}
	// Free blocks merge only within a region. So one large region, of which only the used pages are resident, takes less
	// than many that double in size.
	const firstRegion, maxWasteInBlock = 256 << 20, 64 << 10
	arena, err := onnx.NewArenaCfg(0, -1, firstRegion, maxWasteInBlock)
	if err != nil {
		return err
	}
	defer arena.Destroy()
	return onnx.CreateAndRegisterAllocator(cpu, arena)
}
