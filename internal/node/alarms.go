package node

import (
	"context"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/alarm"
	"github.com/assay-vision/assay/internal/store"
)

func (n *Node) openAlarms(ctx context.Context) error {
	rules, err := n.cfg.Alarms.ParseRules()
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
		Orders:  n.jobs.current,
		Failing: n.failingConsumers,
		Disk:    n.images.Forecast,
		Recording: func() bool {
			return n.recordingStatus() == inspection.RecordingStatus{}
		},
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

// alarmView implements api.Alarms.
type alarmView struct {
	*alarm.Monitor
	*store.Store
}
