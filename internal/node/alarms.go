package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/report/alarm/monitor"
	"github.com/assay-vision/assay/internal/report/delivery"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
)

func (n *Node) openAlarms(ctx context.Context) error {
	c := n.settings.Current().Alarms
	rules, err := c.ParseRules()
	if err != nil {
		return err
	}
	cfg := monitor.Config{
		Node:       n.cfg.Name(),
		Shared:     n.journal != nil,
		Rules:      rules.Effective(),
		ClearAfter: c.ClearAfter,
	}
	n.alarms, err = monitor.New(ctx, cfg, monitor.SQLStore{Store: n.store}, monitor.Sources{
		Orders:  n.productionOrders,
		Failing: n.failingConsumers,
		Disk:    n.diskForecaster(),
		Cameras: n.liveCameras,
		Version: func() string { return n.store.Version(store.TopicAlarms) },
		Recording: func() bool {
			return n.recordingStatus() == readiness.RecordingStatus{}
		},
	}, n.log, n.reg)
	return err
}

func (n *Node) liveCameras() monitor.Cameras {
	connected, ended := n.cameras.Live()
	local, remote := n.cameras.Senders()
	return monitor.Cameras{
		Senders:         append(local, remote...),
		Connected:       connected,
		Ended:           ended,
		InSetup:         func(line, name string) bool { return n.store.InSetup(line, name) || n.isRetired(line, name) },
		TakeoverPending: n.takeover.Pending(),
	}
}

// failingConsumers returns the names of the webhooks, brokers and folders to which some node is failing to deliver
// results.
func (n *Node) failingConsumers(ctx context.Context) (names []string, err error) {
	consumers := n.settings.Current().Delivery.Subscriptions()
	if len(consumers) == 0 {
		return nil, nil
	}
	cursors, err := delivery.SQLStore{Store: n.store}.FailingConsumers(ctx)
	for _, d := range n.outbox.Failing() {
		cursors = append(cursors, d.Name)
	}
	for _, s := range consumers {
		isListed := func(name string) bool { return slices.Contains(cursors, name) }
		if slices.ContainsFunc(s.CursorNames(), isListed) {
			names = append(names, s.Name)
		}
	}
	return names, err
}

// forecastAge is how long a cluster node caches its disk usage forecast, because computing it queries the shared
// database.
const forecastAge = 5 * time.Second

// diskForecaster returns the function that supplies disk usage forecasts to the alarm monitor. The function must not be
// called concurrently.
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

// alarmRules implements monitor.RuleStore.
type alarmRules struct{ n *Node }

func (v alarmRules) Rules() (alarm.Settings, error) {
	now := v.n.settings.Current()
	s := alarm.Settings{ClearAfter: now.Alarms.ClearAfter, Revision: now.Revisions[config.SectionAlarms]}
	rules, err := now.Alarms.ParseRules()
	s.Rules = rules
	return s, err
}

func (v alarmRules) SetRules(
	ctx context.Context,
	req inspection.SettingsRequest,
	s alarm.Settings,
) (int, error) {
	text, _, err := config.Plant{Alarms: config.NewAlarms(s)}.EncodeSection(config.SectionAlarms)
	if err != nil {
		// Encoding fails for invalid input, such as a limit that is NaN.
		return 0, fmt.Errorf("%w: %w", inspection.ErrInvalid, err)
	}
	change := inspection.SettingsText{YAML: text, Base: s.Revision}
	active, _, err := plantSettings{v.n.settings, v.n}.Apply(ctx, req, change)
	if err != nil {
		return 0, err
	}
	return active[0].Number, nil
}
