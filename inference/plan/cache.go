package plan

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/assay-vision/assay/inspection/atomicfile"
)

// cacheFormat is the version of the cache files. Increase it when their content or the method of measurement changes.
const cacheFormat = 2

// contendedPlanTTL is how long cached profiling results stay valid if other programs were using the CPU during
// profiling.
const contendedPlanTTL = 24 * time.Hour

// cacheFile is a plan on disk.
type cacheFile struct {
	Format int `json:"format"`
	Plan
}

// Lookup returns the cached plan for key. An unreadable or mismatched file is logged and ignored, because profiling
// again takes only seconds.
func (p *Planner) Lookup(key Key) (Plan, bool) {
	if p.config.Dir == "" {
		return Plan{}, false
	}
	path := p.path(key)
	found, err := readCacheFile(path, key)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Plan{}, false
	case err != nil:
		p.log.Warn("cached plan is ignored; the model is profiled again", "file", path, "error", err)
		return Plan{}, false
	case found.Contended && time.Since(found.Measured) > contendedPlanTTL:
		p.log.Info("cached plan was measured while other programs were using the CPU; the model is profiled again",
			"measured", found.Measured)
		return Plan{}, false
	}
	return found, true
}

// Share offers a measured plan to all model versions with the given structure. A plan that lacks a variant is not
// shared, because that variant may work with other weights.
func (p *Planner) Share(measured Plan, structure Key) {
	if len(measured.Refused) > 0 {
		return
	}
	measured.Key = structure
	p.keep(measured)
	if !measured.Complete {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.incomplete[structure] = measured
	}
}

// Inherit returns the plan that was shared for a structure. It also caches that plan under the version's own key, so
// that the version keeps its graph when another version is measured again.
//
// A busy node also accepts an incomplete plan, because measuring again would hardly give a better one.
func (p *Planner) Inherit(own, structure Key, busy bool) (Plan, bool) {
	found, ok := p.Lookup(structure)
	if !ok && busy {
		p.mu.Lock()
		found, ok = p.incomplete[structure]
		p.mu.Unlock()
	}
	if ok {
		found.Key = own
		found.Inherited = true
		p.keep(found)
	}
	return found, ok
}

// keep caches a plan if it is complete.
func (p *Planner) keep(plan Plan) {
	if !plan.Complete || p.config.Dir == "" {
		return
	}
	if err := p.save(plan); err != nil {
		p.log.Warn("plan cannot be cached; the model is measured again at the next start",
			"dir", p.config.Dir, "error", err)
	}
}

func readCacheFile(path string, key Key) (Plan, error) {
	b, err := os.ReadFile(path) //nolint:gosec // the name is a hash of our own in our own directory
	if err != nil {
		return Plan{}, err
	}
	var f cacheFile
	if err := json.Unmarshal(b, &f); err != nil {
		return Plan{}, fmt.Errorf("not a plan: %w", err)
	}
	switch t := f.Choice.Throughput; {
	case f.Format != cacheFormat:
		return Plan{}, fmt.Errorf("format %d, this program writes %d", f.Format, cacheFormat)
	case f.Key != key:
		return Plan{}, fmt.Errorf("it is for %+v, wanted is %+v", f.Key, key)
	case t.Runs < 1 || t.Median <= 0 || t.Batch < 1 || t.Threads < 1 || t.Callers < 1:
		return Plan{}, errors.New("it chooses nothing")
	}
	f.Complete = true
	f.Cached = true
	return f.Plan, nil
}

// save writes a plan to the cache atomically.
func (p *Planner) save(plan Plan) error {
	if err := os.MkdirAll(p.config.Dir, 0o750); err != nil {
		return err
	}
	b, err := json.MarshalIndent(cacheFile{Format: cacheFormat, Plan: plan}, "", "  ")
	if err != nil {
		return err
	}
	return atomicfile.Write(p.path(plan.Key), append(b, '\n'), 0o640)
}

func (p *Planner) path(key Key) string {
	sum := sha256.Sum256(
		fmt.Appendf(nil, "%d %+q", cacheFormat, []string{
			key.Model,
			key.Device,
			key.Adapter,
			key.CPU,
			fmt.Sprint(key.Cores),
			fmt.Sprint(key.Threads),
			key.Library,
		}),
	)
	return filepath.Join(p.config.Dir, hex.EncodeToString(sum[:16])+".json")
}

// CPUName returns the processor's name from /proc/cpuinfo, or "" if it is unavailable.
func CPUName() string {
	b, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return ""
	}
	return cpuName(string(b))
}

// cpuName extracts the processor's name from the text of /proc/cpuinfo. On arm64 the file contains no name, so cpuName
// builds one from the implementer and part numbers of the cores.
func cpuName(cpuinfo string) string {
	var maker string
	var designs []string
	for line := range strings.Lines(cpuinfo) {
		key, value, _ := strings.Cut(line, ":")
		value = strings.TrimSpace(value)
		switch strings.TrimSpace(key) {
		case "model name":
			return value
		case "CPU implementer":
			maker = value
		case "CPU part":
			designs = append(designs, "Arm "+maker+" part "+value)
		}
	}
	slices.Sort(designs)
	return strings.Join(slices.Compact(designs), ", ")
}

// ProcessCPUTime returns the CPU time used by this process, or 0 if it is unavailable.
func ProcessCPUTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
