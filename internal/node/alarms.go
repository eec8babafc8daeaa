package node

import (
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/alarm"
	"github.com/assay-vision/assay/internal/store"
)

func (n *Node) openAlarms(ctx context.Context) error {
	c := n.settings.Current().Alarms
	rules, err := c.ParseRules()
	if err != nil {
		return err
	}
	cfg := alarm.Config{
		Node:       n.cfg.Name(),
		Shared:     n.journal != nil,
		Rules:      rules,
		ClearAfter: c.ClearAfter,
	}
	n.alarms, err = alarm.New(ctx, cfg, n.store, alarm.Sources{
		Orders:  n.jobs.current,
		Failing: n.failingConsumers,
		Disk:    n.images.Forecast,
		Recording: func() bool {
			return n.recordingStatus() == inspection.RecordingStatus{}
		},
	}, n.log, n.reg)
	return err
}

// failingConsumers returns the plant's consumers that fail at any node. One that was removed fails no longer.
func (n *Node) failingConsumers(ctx context.Context) (names []string, err error) {
	cursors, err := n.store.FailingConsumers(ctx)
	for _, d := range n.outbox.Failing() {
		cursors = append(cursors, d.Name)
	}
	for _, s := range n.settings.Current().Delivery.Subscriptions() {
		if slices.ContainsFunc(s.CursorNames(), func(name string) bool {
			return slices.Contains(cursors, name)
		}) {
			names = append(names, s.Name)
		}
	}
	return names, err
}

// alarmBits returns a station's active alarms for the PLC's alarm register.
func (n *Node) alarmBits(line, station string) uint16 {
	return n.alarms.Bits(line, station)
}

// alarmView implements api.Alarms.
type alarmView struct {
	*alarm.Monitor
	*store.Store
}
