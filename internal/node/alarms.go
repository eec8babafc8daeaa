package node

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/alarm"
	"github.com/assay-vision/assay/internal/store"
)

// AlarmsConfig configures alarms.
type AlarmsConfig struct {
	Rules      List[AlarmRule] `koanf:"rules" doc:"The alarms to raise, the same on every node: [{kind: consecutive_defects, count: 5}, {kind: no_frames, line: line-1, for: 2m}]. Kinds, with their default limits: consecutive_defects (count 3), repeated_location (count 3, of 10, radius_px 20), late_answers (count 5, of 100), no_frames (for 5m), frozen_camera (count 3), disk_space (days 7), consumer_failing (for 5m). line and station narrow a rule, and disabled: true exempts them. Empty: none."`
	ClearAfter time.Duration   `koanf:"clear_after" doc:"How long the trouble must be over before its alarm is cleared. 0: no delay."`
}

// AlarmRule is an alarm.Rule as it is written.
type AlarmRule struct {
	Kind     string  `koanf:"kind" json:"kind"`
	Line     string  `koanf:"line" json:"line,omitempty"`
	Station  string  `koanf:"station" json:"station,omitempty"`
	Disabled bool    `koanf:"disabled" json:"disabled,omitempty"`
	Count    int     `koanf:"count" json:"count,omitempty"`
	Of       int     `koanf:"of" json:"of,omitempty"`
	Radius   float64 `koanf:"radius_px" json:"radius_px,omitempty"`
	For      string  `koanf:"for" json:"for,omitempty"`
	Days     float64 `koanf:"days" json:"days,omitempty"`
}

func (c AlarmsConfig) rules() (rules alarm.Rules, err error) {
	for i, r := range c.Rules {
		rule := alarm.Rule{
			Kind:     inspection.AlarmKind(r.Kind),
			Line:     r.Line,
			Station:  r.Station,
			Disabled: r.Disabled,
			Count:    r.Count,
			Of:       r.Of,
			Radius:   r.Radius,
			Days:     r.Days,
		}
		if r.For != "" {
			if rule.For, err = time.ParseDuration(r.For); err != nil {
				return nil, fmt.Errorf(
					"rule %d (%s): for %q is not a duration: write it with its unit, such as 90s or 5m",
					i+1,
					r.Kind,
					r.For,
				)
			}
		}
		rules = append(rules, rule)
	}
	return rules, rules.Validate()
}

func (c Config) validateAlarms(p *problems) {
	_, err := c.Alarms.rules()
	p.require(err == nil, "alarms.rules", "%v", err)
	p.require(c.Alarms.ClearAfter >= 0, "alarms.clear_after", "is negative: give 0 or more")
}

func (n *Node) openAlarms(ctx context.Context) error {
	rules, err := n.cfg.Alarms.rules()
	if err != nil {
		return err
	}
	cfg := alarm.Config{
		Node:       n.cfg.Name(),
		Shared:     n.journal != nil,
		Rules:      rules,
		ClearAfter: n.cfg.Alarms.ClearAfter,
	}
	n.alarms, err = alarm.New(ctx, cfg, n.store, alarm.Sources{
		Orders:    n.jobs.current,
		Failing:   n.failingConsumers,
		Disk:      n.images.Forecast,
		Recording: func() bool { return n.recording() == inspection.RecordingStatus{} },
	}, n.log, n.reg)
	return err
}

// failingConsumers includes those that only another node is configured for.
func (n *Node) failingConsumers(ctx context.Context) ([]string, error) {
	names, err := n.store.FailingConsumers(ctx)
	for _, d := range n.outbox.Failing() {
		names = append(names, d.Name)
	}
	for i := range names { // a consumer has a second cursor for its alarms
		names[i] = strings.TrimSuffix(names[i], "/alarms")
	}
	return names, err
}

// alarmBits returns a station's active alarms for the PLC's alarm register.
func (n *Node) alarmBits(line, station string) uint16 {
	return n.alarms.Bits(line, station)
}

// alarmView implements server.Alarms.
type alarmView struct {
	*alarm.Monitor
	*store.Store
}
