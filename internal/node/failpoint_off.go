//go:build !assay_failpoint

package node

import (
	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/internal/pipeline"
)

// withFailpoint is a no-op in production builds. Test builds use it to crash the process; see docs/adr/0001.
func withFailpoint(s pipeline.Store) pipeline.Store { return s }

// withSleep returns r unchanged in production builds. Test builds use this hook to slow models down.
func withSleep(r backend.Runtime) backend.Runtime { return r }

// withSimulatedGPU returns r unchanged in production builds. Test builds use this hook to simulate a GPU.
func withSimulatedGPU(r backend.Runtime, _ *device.Selection) backend.Runtime {
	return r
}
