package device

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
)

// trust is what a node remembers about a model version on an accelerator, so that a restart forgets neither that the
// device has judged frames nor a disagreement.
type trust struct {
	// Driver names the device, its driver and the runtime with which the record was written.
	Driver string `json:"driver"`
	// Proven is true if the device has reproduced a defect.
	Proven bool `json:"proven,omitempty"`
	// Sizes lists the batch sizes with which the device has been in service.
	Sizes []int `json:"sizes,omitempty"`
	// Reason is empty while the device agrees with the CPU. Otherwise it says how the device disagreed at the time At.
	Reason string    `json:"reason,omitempty"`
	At     time.Time `json:"at,omitzero"`
	// IsHarmless is true if the device has judged no frame that the disagreement casts doubt on.
	IsHarmless bool `json:"harmless,omitempty"`
}

// isOpenToDoubt reports whether wrong outputs make the frames suspect that the record stands for. If a proven device is
// wrong when a model is opened on it, it has probably gone wrong since, as after a fault or with a new driver.
func (t trust) isOpenToDoubt() bool { return t.Reason == "" && !t.Proven }

func (p *Pool) driverOf(d *accelerator) string {
	return d.Name + ", " + d.Driver + ", " + p.config.Planning.Library
}

// trustFile returns the path of a record, or "" if nothing is kept.
func (p *Pool) trustFile(m *Model, d *accelerator) string {
	if p.config.Planning.Dir == "" {
		return ""
	}
	name := m.Source.Ref.Digest + "-" + strings.ReplaceAll(d.ID, ":", "-") + ".json"
	return filepath.Join(p.config.Planning.Dir, "trust", name)
}

// readTrust returns the record of a model on a device. A record that cannot be read counts as one of unchecked parts.
func (p *Pool) readTrust(m *Model, d *accelerator) (t trust, found bool) {
	if written, ok := m.trusts.Load(d); ok {
		return written.(trust), true
	}
	data, err := os.ReadFile(p.trustFile(m, d))
	if errors.Is(err, fs.ErrNotExist) {
		return t, false
	}
	if err := cmp.Or(err, json.Unmarshal(data, &t)); err != nil {
		m.logOn(&d.device).Warn("cannot read whether the device has agreed with the CPU", "error", err)
	}
	return t, true
}

func (p *Pool) writeTrust(m *Model, d *accelerator, t trust) {
	m.trusts.Store(d, t)
	file := p.trustFile(m, d)
	if file == "" {
		return
	}
	data, err := json.Marshal(t)
	if err := cmp.Or(err, os.MkdirAll(filepath.Dir(file), 0o750), atomicfile.Write(file, data, 0o640)); err != nil {
		m.logOn(&d.device).Error("cannot store whether the device has agreed with the CPU", "error", err)
	}
}

// noteInService updates the record of a replica that gets frames. Clients of raw tensors judge no parts.
func (p *Pool) noteInService(m *Model, r *laneReplica) {
	if m.forTensors {
		return
	}
	d := r.accelerator
	t, _ := p.readTrust(m, d)
	next := trust{Driver: p.driverOf(d), Proven: r.proven.Load()}
	if t.Driver == next.Driver {
		next.Sizes = slices.Clone(t.Sizes)
	}
	for _, l := range r.all {
		next.Sizes = append(next.Sizes, l.Size())
	}
	slices.Sort(next.Sizes)
	next.Sizes = slices.Compact(next.Sizes)
	if !reflect.DeepEqual(t, next) {
		p.writeTrust(m, d, next)
	}
}

// withdrawProof is called before distrust if a replica in service disagrees. The defect that it has reproduced then says
// nothing about its other frames, because a device can be blind to only some defects.
func (p *Pool) withdrawProof(m *Model, d *accelerator) {
	if t, _ := p.readTrust(m, d); t.Proven {
		t.Proven = false
		p.writeTrust(m, d, t)
	}
}

// distrust acts on wrong outputs. A device that disagrees with the CPU loses the model until its driver changes, and the
// parts that it has passed become suspect. A device that only fails a golden set is checked again at the next start.
func (p *Pool) distrust(m *Model, d *accelerator, wrong *golden.MismatchError) {
	before, found := p.readTrust(m, d)
	t := trust{Driver: p.driverOf(d), Reason: wrong.Summary(), At: time.Now().UTC()}
	t.IsHarmless = !found || !before.isOpenToDoubt()
	if wrong.Expected == cpuOutputs {
		m.refusals[d] = disagreementError(t.Reason)
	} else if t.IsHarmless {
		return
	}
	if before.Reason != "" {
		return // The earlier disagreement must stay, because it is reported again at each start.
	}
	p.writeTrust(m, d, t)
	if !t.IsHarmless {
		m.logOn(&d.device).
			Error("the device disagrees with the CPU; the parts that it passed are suspect", "reason", t.Reason)
	}
	p.report(m, d, t)
}

// refuseDistrusted reports whether the device has disagreed with the CPU under its present driver, and refuses the
// model if so. It reports any recorded disagreement again, because the node may have stopped before it had acted.
func (p *Pool) refuseDistrusted(m *Model, d *accelerator) bool {
	t, _ := p.readTrust(m, d)
	if t.Reason == "" {
		return false
	}
	p.report(m, d, t)
	if t.Driver != p.driverOf(d) {
		return false
	}
	m.refusals[d] = disagreementError(t.Reason)
	return true
}

func (p *Pool) report(m *Model, d *accelerator, t trust) {
	if p.config.OnDisagreement != nil && !t.IsHarmless {
		p.config.OnDisagreement(inspection.Disagreement{Device: d.ID, Model: m.Source.Ref, Reason: t.Reason, At: t.At})
	}
}

// disagreementError says how a device's outputs differ from the CPU's. It wraps inspection.ErrGolden.
type disagreementError string

func (e disagreementError) Error() string {
	return "it disagrees with the CPU on " + string(e) + ": update the driver, or use another provider"
}

func (disagreementError) Unwrap() error { return inspection.ErrGolden }
