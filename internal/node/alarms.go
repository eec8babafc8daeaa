package node

import (
	"context"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/alarm"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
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
		Disk:    n.diskForecaster(),
		Version: func() string { return n.store.Version(store.TopicAlarms) },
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

// forecastAge is how long a node of a cluster keeps a forecast of its disk. Each one reads the shared database.
const forecastAge = 5 * time.Second

// diskForecaster returns the alarms' source for the disk. It must not be called concurrently.
func (n *Node) diskForecaster() func(context.Context) (images.DiskForecast, error) {
	if n.journal == nil {
		return n.images.Forecast
	}
	var last images.DiskForecast
	var madeAt time.Time
	return func(ctx context.Context) (_ images.DiskForecast, err error) {
		if time.Since(madeAt) > forecastAge {
			if last, err = n.images.Forecast(ctx); err == nil {
				madeAt = time.Now()
			}
		}
		return last, err
	}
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
