package node

import (
	"log/slog"

	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/internal/config"
)

// OpenRuntime loads ONNX Runtime with the library path and options that a node would take from c.
func OpenRuntime(c config.Config, log *slog.Logger) (*runtimes.Runtime, error) {
	return runtimes.New(runtimes.Config{
		Library:         c.Models.OnnxRuntime,
		AllowSoftware:   c.Models.AllowSoftwareAdapters,
		ProviderOptions: c.Models.ProviderOptions.ByProvider(),
	}, log)
}

// deviceConfig returns the devices that the settings select on this machine.
func (n *Node) deviceConfig() device.Selection {
	c := n.cfg.Models
	return device.Selection{
		List:       n.runtime.Select(c.Providers),
		CPU:        n.runtime.CPU(),
		Auto:       provider.IsAuto(c.Providers),
		RunTimeout: c.RunTimeout,
	}
}
