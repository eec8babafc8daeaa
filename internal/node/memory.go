package node

import (
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/prometheus/procfs"

	"github.com/assay-vision/assay/inference/ort"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/catalog"
)

// defaultMemoryShare is the default memory limit as a fraction of the available memory. The rest is left for teaching
// models, the page cache and other programs.
const defaultMemoryShare = 0.7

func (n *Node) catalogMemory() catalog.Memory {
	n.memoryLimit = int64(n.cfg.Models.MemoryLimit)
	if n.memoryLimit == 0 {
		available, _ := memlimit.FromSystem() // 0 if it is unknown
		if ofCgroup, err := memlimit.FromCgroup(); err == nil {
			available = min(available, ofCgroup)
		}
		n.memoryLimit = int64(defaultMemoryShare * float64(available))
	}
	trim := func() {
		debug.FreeOSMemory()
		ort.TrimMemory()
	}
	return catalog.Memory{Limit: n.memoryLimit, Used: residentBytes, Trim: trim, Demand: n.demand}
}

// residentBytes returns the resident memory of the process, or 0 if it is unknown.
func residentBytes() int64 {
	self, err := procfs.Self()
	if err != nil {
		return 0
	}
	stat, _ := self.Stat()
	return int64(stat.ResidentMemory())
}

func (n *Node) memoryStatus() inspection.MemoryStatus {
	s := inspection.MemoryStatus{Resident: residentBytes(), Limit: n.memoryLimit}
	s.Loaded = map[string]inspection.MemoryCost{}
	for _, r := range n.catalog.Recipes() {
		if r.Unloaded {
			s.Unloaded = append(s.Unloaded, r.Recipe.Name)
		} else if r.Ready {
			s.Loaded[r.Recipe.Name] = n.engine.Memory(r.Recipe, r.Model)
		}
	}
	return s
}
