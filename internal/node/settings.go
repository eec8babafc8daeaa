package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/plant/settings"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
)

// To read the plant-wide settings, use n.settings.Current(), not n.cfg.Plant, which has only what is in this node's
// configuration file. Most components call Current each time they need a value. A component that keeps its own copy
// needs a settingsFollower to update it.

// reconfigureEvery is the interval at which failed settings updates are retried and secret files are checked for
// changes.
const reconfigureEvery = 2 * time.Second

// settingsFollower applies changes in one settings section to one component.
type settingsFollower struct {
	section string
	// always forces a call to `configure` even if the settings are unchanged. It is for components that also depend on
	// files or ports.
	always    bool
	configure func(context.Context, *settings.Values) error

	mu       sync.Mutex // mu is held while `configure` runs, so that old settings cannot overwrite newer ones.
	revision int        // the section's revision that was last applied
}

func (f *settingsFollower) update(ctx context.Context, s *settings.Service) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	v := s.Current()
	if v.Revisions[f.section] == f.revision && !f.always {
		return nil
	}
	if err := f.configure(ctx, v); err != nil {
		return fmt.Errorf("section %s: %w", f.section, err)
	}
	f.revision = v.Revisions[f.section]
	return nil
}

// openSettings loads the settings that all nodes share. It must run before anything that records frames, lets parts
// pass or deletes data.
func (n *Node) openSettings(ctx context.Context) (err error) {
	if n.settings, err = settings.Open(ctx, n.plant, n.cfg, n.countExpiring, n.log); err != nil {
		return err
	}
	n.followers = []*settingsFollower{
		{section: config.SectionParts, configure: n.configureStore},
		{section: config.SectionArming, configure: n.configureArming, always: true},
		{section: config.SectionAlarms, configure: n.configureAlarms},
		{section: config.SectionDelivery, configure: n.configureDelivery, always: true},
	}
	n.plcPorts = n.newPLCPorts()
	n.ioModules = n.newIOModules()
	v := n.settings.Current()
	// The followers need no initial call to configure, because each component reads the current settings when it is
	// created.
	for _, f := range n.followers {
		f.revision = v.Revisions[f.section]
	}
	// This follower does run at the start, because the node may have stopped before it had deleted a secret.
	n.followers = append(n.followers,
		&settingsFollower{section: config.SectionDelivery, configure: n.deleteRemovedSecrets})
	return n.configureStore(ctx, v)
}

// startSettingsTasks starts the goroutines that watch the node's configuration file and apply changed settings to the
// components. They run until ctx ends.
func (n *Node) startSettingsTasks(ctx context.Context, work *sync.WaitGroup) {
	work.Go(func() { n.settings.Run(ctx) })
	for _, f := range n.followers { // one goroutine each, so that a slow component does not delay the others
		work.Go(func() { n.followSettings(ctx, f) })
	}
}

func (n *Node) followSettings(ctx context.Context, f *settingsFollower) {
	tick := time.NewTicker(reconfigureEvery)
	defer tick.Stop()
	for failing := false; ; {
		changed := n.plant.Changed()
		err := f.update(ctx, n.settings)
		if err != nil && !failing && ctx.Err() == nil {
			n.log.Error("a change of the plant's settings is not in effect yet; retrying", "error", err)
		}
		failing = err != nil
		select {
		case <-changed:
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (n *Node) configureStore(_ context.Context, v *settings.Values) error {
	n.store.SetPartRules(partRules(v.Parts, v.Revisions[config.SectionParts]))
	return nil
}

func (n *Node) configureAlarms(ctx context.Context, v *settings.Values) error {
	rules, err := v.Alarms.ParseRules()
	if err != nil {
		return err
	}
	return n.alarms.Configure(ctx, rules.Effective(), v.Alarms.ClearAfter)
}

func (n *Node) configureDelivery(ctx context.Context, v *settings.Values) error {
	return n.outbox.Configure(ctx, n.destinations(ctx, v.Delivery))
}

func partRules(c config.Parts, revision int) store.PartRules {
	return store.PartRules{
		Revision: revision,
		NoRead:   c.NoRead,
		MaxRuns:  c.MaxRuns,
		Findings: trace.FindingPolicy{
			MaxRetests:        c.MaxRetests,
			SerialsPerProduct: c.SerialsPerProduct,
			Independent:       c.IndependentStations,
		},
		Carriers:                c.CarrierStations,
		RepeatsCoverNewFailures: c.RepeatsCoverNewFailures,
	}
}

// parsePartRules implements store.Config.ParsePartRules.
func parsePartRules(r inspection.ConfigRevision) (store.PartRules, error) {
	plant, _, err := settings.Parse(r.Body, true)
	return partRules(plant.Parts, r.Number), err
}

func (n *Node) noReadTexts() []string { return n.settings.Current().Parts.NoRead }

func (n *Node) sharedStations() []string {
	return n.settings.Current().Parts.SharedStations
}

func (n *Node) calendar() stats.Calendar { return n.settings.Current().Calendar }

// retention returns how long images and results are kept. It first fetches the latest settings from the database.
// Otherwise a node that was offline might use outdated settings and delete data too early.
func (n *Node) retention(ctx context.Context) (images.Retention, error) {
	if err := n.plant.Sync(ctx); err != nil {
		return images.Retention{}, err
	}
	v := n.settings.Current()
	return retentionPeriods(v.Retention), v.Unreadable[config.SectionRetention]
}

func retentionPeriods(c config.Retention) images.Retention {
	return images.Retention{PassDays: c.PassImageDays, Days: c.ImageDays, ResultDays: c.Days}
}

// countExpiring implements settings.ExpiryCounter.
func (n *Node) countExpiring(ctx context.Context, c config.Retention) (results, files int64, err error) {
	return n.store.CountExpiring(ctx, retentionPeriods(c))
}

// settingsWarnings returns warnings about the settings, which include each station that unlistedProblem objects to.
func (n *Node) settingsWarnings() []inspection.Problem {
	warnings := n.settings.Warnings()
	var seen []arming.Name
	for _, name := range n.cfg.PLC.Stations() {
		if why := n.unlistedProblem(name); why != "" && !slices.Contains(seen, name) {
			seen = append(seen, name)
			warnings = append(warnings, inspection.Problemf("STATION_NOT_LISTED", "%s", why).With("station", name))
		}
	}
	return warnings
}

// plantSettings implements api.Settings. Its Apply and Rollback methods also update this node's components before they
// return.
type plantSettings struct {
	*settings.Service
	node *Node
}

func (p plantSettings) Apply(
	ctx context.Context,
	req inspection.SettingsRequest,
	texts ...inspection.SettingsText,
) ([]inspection.ConfigRevision, []bool, error) {
	active, added, err := p.Service.Apply(ctx, req, texts...)
	if err == nil {
		p.updateFollowers(ctx)
	}
	return active, added, err
}

func (p plantSettings) Rollback(
	ctx context.Context,
	req inspection.SettingsRequest,
	section string,
	to, base int,
) (inspection.ConfigRevision, bool, error) {
	active, added, err := p.Service.Rollback(ctx, req, section, to, base)
	if err == nil {
		p.updateFollowers(ctx)
	}
	return active, added, err
}

// updateFollowers applies the current settings to all components. It only logs failures, because the change is already
// committed and followSettings will retry.
func (p plantSettings) updateFollowers(ctx context.Context) {
	var err error
	for _, f := range p.node.followers {
		err = errors.Join(err, f.update(ctx, p.Service))
	}
	if err != nil {
		p.node.log.Warn("a change of the plant's settings is not in effect yet; retrying", "error", err)
	}
}
