package settings

import (
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
)

// maxText limits the size of a settings section's YAML, in bytes, because every node keeps every revision in memory.
const maxText = 256 << 10

// Apply atomically replaces one or more sections of the settings. For each section, it returns the active revision and
// whether that revision is new. Applying values that are already active always succeeds and changes nothing.
//
// The error wraps:
//   - ErrInvalid, if a text is invalid
//   - ErrStale, if a text is not based on the active revision
//   - ErrRefused, if a text shortens a retention period and req.DeleteHistory is not set. The error says how many
//     results and images the change would delete.
func (s *Service) Apply(
	ctx context.Context,
	req inspection.SettingsRequest,
	texts ...inspection.SettingsText,
) (active []inspection.ConfigRevision, added []bool, err error) {
	return s.submit(ctx, req, false, texts...)
}

// submit implements Apply. If rollback is set, the new revisions are marked as rollbacks.
func (s *Service) submit(
	ctx context.Context,
	req inspection.SettingsRequest,
	rollback bool,
	texts ...inspection.SettingsText,
) (active []inspection.ConfigRevision, added []bool, err error) {
	if len(texts) == 0 {
		return nil, nil, fmt.Errorf("%w: there is nothing to apply: send at least one section", inspection.ErrInvalid)
	}
	if err := s.plant.Sync(ctx); err != nil {
		return nil, nil, err
	}
	var changes []inspection.ConfigChange
	for i, text := range texts {
		c, err := s.check(ctx, req, text)
		sameName := func(o inspection.ConfigChange) bool { return o.Name == c.Name }
		if err == nil && slices.ContainsFunc(changes, sameName) {
			err = fmt.Errorf("%w: section %s is given twice: leave one out", inspection.ErrInvalid, c.Name)
		}
		if err != nil && len(texts) > 1 {
			err = fmt.Errorf("file %d of %d: %w", i+1, len(texts), err)
		}
		if err != nil {
			return nil, nil, err
		}
		c.Rollback = rollback
		changes = append(changes, c)
		added = append(added, c.Digest != s.plant.Active(c.Kind, c.Name).Digest)
	}
	if active, err = s.plant.Submit(ctx, changes...); err != nil {
		return nil, nil, err
	}
	return active, added, nil
}

func (s *Service) check(
	ctx context.Context,
	req inspection.SettingsRequest,
	text inspection.SettingsText,
) (inspection.ConfigChange, error) {
	if len(text.YAML) > maxText {
		return inspection.ConfigChange{}, fmt.Errorf("%w: the section has %d bytes: at most %d are allowed",
			inspection.ErrInvalid, len(text.YAML), maxText)
	}
	plant, section, err := Parse(text.YAML, s.shared)
	if err != nil {
		return inspection.ConfigChange{}, err
	}
	c, err := s.change(plant, section, req.Author, req.Reason)
	c.Base = text.Base
	active := s.plant.Active(c.Kind, section)
	if err != nil || c.Digest == active.Digest {
		return c, err
	}
	// Refuse an edit of an outdated revision before comparing retention periods. If someone else has lengthened a
	// period since, this edit would wrongly appear to shorten it.
	if err := c.CheckBase(active); err != nil || section != config.SectionRetention {
		return c, err
	}
	was := s.Current().Retention
	cuts := shortened(was, plant.Retention)
	c.Override = cuts != ""
	c.Detail = cuts
	if cuts != "" && !req.DeleteHistory {
		return c, s.refuseShorterRetention(ctx, was, plant.Retention)
	}
	return c, nil
}

// Rollback restores a settings section to revision number `to`. If `to` is 0, it undoes the latest change, unless that
// change was itself a rollback. If `base` is not 0, it must be the number of the active revision.
//
// Rollback returns the revision that is active afterwards, and whether it added that revision. The errors are those of
// Apply, or ErrNotFound.
func (s *Service) Rollback(
	ctx context.Context,
	req inspection.SettingsRequest,
	section string,
	to, base int,
) (active inspection.ConfigRevision, added bool, err error) {
	if err := s.plant.Sync(ctx); err != nil {
		return active, false, err
	}
	history, err := s.History(section)
	if err != nil {
		return active, false, err
	}
	if active = s.plant.Active(inspection.RevisionSettings, section); to == 0 && active.Rollback {
		return active, false, nil
	}
	i := len(history) - 2
	if to != 0 {
		i = slices.IndexFunc(history, func(r inspection.ConfigRevision) bool {
			return r.Number == to
		})
	}
	if i < 0 {
		return active, false, fmt.Errorf(
			"the revision of %s to go back to: %w: 'assay settings history %[1]s' lists all",
			section, inspection.ErrNotFound,
		)
	}
	if base == 0 {
		base = history[len(history)-1].Number
	}
	all, isNew, err := s.submit(ctx, req, true, inspection.SettingsText{YAML: history[i].Body, Base: base})
	if err != nil {
		return active, false, err
	}
	return all[0], isNew[0], nil
}
