package settings

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/plant/revisions"
)

// Values is an immutable snapshot of the settings that are in effect.
type Values struct {
	config.Plant
	Calendar  stats.Calendar // derived from the Stats section
	Revisions map[string]int // the revision number in effect for each section
	// Unreadable contains an error for each section whose active revision this node cannot use. For example, a later
	// version of Assay may have written the revision. The node then uses the section's latest usable revision.
	Unreadable map[string]error

	digests map[string]string // the digest of the revision in effect for each section
	// replaced is closed when the plant's configuration gets a new revision. This snapshot may then be out of date.
	replaced <-chan struct{}
}

// Service reads and changes the plant's settings. It is safe for concurrent use.
type Service struct {
	plant  *revisions.Log
	shared bool // the database is PostgreSQL
	log    *slog.Logger
	file   nodeFile

	countExpiring ExpiryCounter

	reading sync.Mutex // reading is locked while a new snapshot is built and stored in `values`.
	values  atomic.Pointer[Values]
}

// Open returns the settings service, after storing the settings in cfg as revisions. On an empty database, it stores
// every section, with defaults for unset values. On later starts, it stores only the sections that have been edited
// (see revisions.Log.SubmitFile).
func Open(
	ctx context.Context,
	plant *revisions.Log,
	cfg config.Config,
	countExpiring ExpiryCounter,
	log *slog.Logger,
) (*Service, error) {
	s := &Service{
		plant:  plant,
		shared: cfg.Record.URL != "",
		log:    log,
		file:   nodeFile{node: cfg.Name(), started: cfg.Source, cfg: cfg},

		countExpiring: countExpiring,
	}
	if err := s.seed(ctx, cfg); err != nil {
		return nil, fmt.Errorf("store the plant's first settings: %w", err)
	}
	s.read()
	s.submitFile(ctx)
	return s, nil
}

// seed stores the settings sections that the database lacks. It uses a single transaction, so that two nodes starting
// at once cannot store a mixture of their settings.
func (s *Service) seed(ctx context.Context, cfg config.Config) error {
	var changes []inspection.ConfigChange
	for _, section := range config.Sections() {
		if s.plant.Active(inspection.RevisionSettings, section).Number != 0 {
			continue
		}
		c, err := s.change(cfg.Plant, section, s.file.author(), "the settings of the first node")
		if err != nil {
			return err
		}
		changes = append(changes, c)
	}
	if len(changes) == 0 {
		return nil
	}
	_, err := s.plant.Submit(ctx, changes...)
	if errors.Is(err, inspection.ErrStale) {
		return s.plant.Sync(ctx) // Another node stored its settings first, so load those settings.
	}
	return err
}

// change builds a configuration change for one section, taking the section's values from the argument `plant`. The
// caller must set the change's Base.
func (s *Service) change(plant config.Plant, section, author, reason string) (inspection.ConfigChange, error) {
	if section == config.SectionStats && plant.Stats.TimeZone == "" {
		plant.Stats.TimeZone = s.defaultZone()
	}
	body, digest, err := plant.EncodeSection(section)
	return inspection.ConfigChange{
		Kind:   inspection.RevisionSettings,
		Name:   section,
		Digest: digest,
		Body:   body,
		Author: author,
		Reason: reason,
	}, err
}

// Parse parses and validates the single section in text. All other sections of the result have their defaults. The
// error wraps ErrInvalid.
func Parse(text []byte, shared bool) (plant config.Plant, section string, err error) {
	plant = config.DefaultPlant()
	if section, err = plant.SetSection(text); err == nil {
		err = plant.Validate(shared)
	}
	if err != nil {
		//nolint:errorlint // only the message is wanted
		return plant, "", fmt.Errorf("%w: %v", inspection.ErrInvalid, err)
	}
	return plant, section, nil
}

// Current returns the settings that are now in effect. It does not query the database, and is cheap enough to call for
// every frame.
func (s *Service) Current() *Values {
	v := s.values.Load()
	select {
	case <-v.replaced:
		return s.read()
	default:
		return v
	}
}

func (s *Service) read() *Values {
	s.reading.Lock()
	defer s.reading.Unlock()
	old := s.values.Load()
	replaced := s.plant.Changed()
	// If no settings have changed, reuse the old values. Parsing them again would delay inspections.
	if old != nil && s.isActive(old) {
		same := *old
		same.replaced = replaced
		s.values.Store(&same)
		return &same
	}
	v := &Values{
		Plant:      config.DefaultPlant(),
		Revisions:  map[string]int{},
		Unreadable: map[string]error{},
		digests:    map[string]string{},
		replaced:   replaced,
	}
	for _, section := range config.Sections() {
		r := s.readSection(v, section)
		if old != nil && old.Revisions[section] != r.Number {
			s.log.Info("the plant's settings have changed",
				"section", section, "revision", r.Number, "author", r.Author, "reason", r.Reason)
		}
	}
	v.Calendar, _ = v.Stats.Calendar() // Parse has validated the section
	s.values.Store(v)
	return v
}

// isActive reports whether v is still up to date, that is, whether every section in v comes from the active revision.
func (s *Service) isActive(v *Values) bool {
	return !slices.ContainsFunc(s.Active(), func(r inspection.ConfigRevision) bool {
		return r.Number != v.Revisions[r.Name] || r.Digest != v.digests[r.Name]
	})
}

// readSection puts the latest usable revision of a section into v, and returns it.
func (s *Service) readSection(v *Values, section string) inspection.ConfigRevision {
	for _, r := range slices.Backward(s.plant.History(inspection.RevisionSettings, section)) {
		parsed, name, err := Parse(r.Body, s.shared)
		if err == nil && name == section {
			v.CopySection(section, parsed)
			v.Revisions[section] = r.Number
			v.digests[section] = r.Digest
			return r
		}
		if v.Unreadable[section] == nil {
			v.Unreadable[section] = fmt.Errorf("this node cannot use %s (%v): upgrade the node, "+
				"or run 'assay settings rollback %s'", r.Key(), err, section)
		}
	}
	return inspection.ConfigRevision{}
}

// Active returns the active revision of each section.
func (s *Service) Active() (all []inspection.ConfigRevision) {
	for _, section := range config.Sections() {
		all = append(all, s.plant.Active(inspection.RevisionSettings, section))
	}
	return all
}

// History returns the revisions of a section, the oldest first, or ErrNotFound. The caller must not change the slice.
func (s *Service) History(section string) ([]inspection.ConfigRevision, error) {
	history := s.plant.History(inspection.RevisionSettings, section)
	if len(history) == 0 {
		return nil, fmt.Errorf("section %q: %w: name one of %s",
			section, inspection.ErrNotFound, strings.Join(config.Sections(), ", "))
	}
	return history, nil
}

// Warnings reports settings that are not in effect, and what to do about each. It covers both the node's file and the
// active revisions.
func (s *Service) Warnings() (warnings []inspection.Problem) {
	v := s.Current()
	for _, section := range config.Sections() {
		if err := v.Unreadable[section]; err != nil {
			warnings = append(warnings, inspection.Problemf("SETTINGS_UNREADABLE", "%v", err).With("section", section))
		}
	}
	return slices.Concat(warnings, zoneWarnings(v.Stats.TimeZone), s.file.report.Load().warnings)
}

// Notes returns a message for each section of the node's configuration file that is no longer in effect, because a
// newer revision has replaced it.
func (s *Service) Notes() []string { return slices.Clone(s.file.report.Load().notes) }
