package device

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
)

// trust is what a node remembers about a model version on an accelerator, so that a restart forgets neither unchecked
// parts nor a disagreement. There is no record while the device has reproduced a defect, or has judged nothing.
type trust struct {
	// Driver names the device, its driver and the runtime with which the record was written.
	Driver string `json:"driver"`
	// Reason is empty while the device judges frames without having reproduced a defect. Otherwise it says how the
	// device disagreed with the CPU at the time At.
	Reason string    `json:"reason,omitempty"`
	At     time.Time `json:"at,omitzero"`
}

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
	if t, found = m.trusts[d]; found {
		return t, true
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
	m.trusts[d] = t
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
	d := r.accelerator
	switch t, found := p.readTrust(m, d); {
	case m.forTensors:
	case !r.proven.Load() && t != (trust{Driver: p.driverOf(d)}):
		p.writeTrust(m, d, trust{Driver: p.driverOf(d)})
	case r.proven.Load() && found:
		delete(m.trusts, d)
		_ = os.Remove(p.trustFile(m, d)) // A record that stays only makes a later disagreement hold more parts.
	}
}

// distrust acts on a disagreement with the CPU, if the device has judged frames without having reproduced a defect. A
// device that is refused before its first frame has passed no part, and the next start will check it in the same way.
func (p *Pool) distrust(m *Model, d *accelerator, wrong *golden.MismatchError) {
	m.refusals[d] = disagreementError(wrong.Summary())
	if t, found := p.readTrust(m, d); !found || t.Reason != "" {
		return
	}
	t := trust{Driver: p.driverOf(d), Reason: wrong.Summary(), At: time.Now().UTC()}
	p.writeTrust(m, d, t)
	m.logOn(&d.device).
		Error("the device disagrees with the CPU; the parts that it passed are suspect", "reason", t.Reason)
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
	if p.config.OnDisagreement != nil {
		p.config.OnDisagreement(inspection.Disagreement{Device: d.ID, Model: m.Source.Ref, Reason: t.Reason, At: t.At})
	}
}

// disagreementError says how a device's outputs differ from the CPU's. It wraps inspection.ErrGolden.
type disagreementError string

func (e disagreementError) Error() string {
	return "it disagrees with the CPU on " + string(e) + ": update the driver, or use another provider"
}

func (disagreementError) Unwrap() error { return inspection.ErrGolden }
