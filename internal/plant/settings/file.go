package settings

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/plant/revisions"
)

// scanEvery is how often the node's settings file is read. An edit takes effect only after two scans find the same
// text. Otherwise a half-written "days: 365" could be read as "days: 3".
const scanEvery = time.Second

// errUnstated means that a section is absent from the node's configuration. The node must not save that section to the
// database, because its default values would overwrite the settings that all nodes share.
var errUnstated = errors.New("the section is not stated")

// nodeFile tracks the node's local configuration, which comes from its file, the environment and --set flags. Only Open
// and Run modify a nodeFile, and never concurrently.
type nodeFile struct {
	node    string
	started config.Source

	cfg     config.Config // the last valid configuration
	text    []byte        // the file's content at the last scan
	loaded  bool          // loaded is true once `text` has been parsed, even if the text was invalid.
	fault   error         // fault is the error from the last attempt to reload the file, or nil.
	restart []string      // the changed keys that need a restart to take effect

	// settled is true if cfg has been submitted to the revision log, and need not be submitted again.
	settled bool
	// seen is closed when the plant's stored configuration changes. The node then submits cfg again.
	seen <-chan struct{}

	report atomic.Pointer[fileReport]
}

// fileReport lists the parts of the node's configuration that are not in effect.
type fileReport struct {
	warnings []inspection.Problem
	notes    []string // notes reports the file's sections that a newer revision in the database overrides.
}

func (f *nodeFile) author() string { return "node " + f.node }

func (f *nodeFile) name() string {
	return cmp.Or(f.started.Path, "the node's configuration")
}

// Run watches the node's configuration file and submits any edits, until ctx ends. It also keeps Warnings up to date.
// Call it only once.
func (s *Service) Run(ctx context.Context) {
	tick := time.NewTicker(scanEvery)
	defer tick.Stop()
	info, err := os.Stat(s.file.started.Path)
	// Watch only a regular file, because a pipe can be read only once.
	watch := s.file.started.Path != "" && (err != nil || info.Mode().IsRegular())
	for {
		if !s.file.settled {
			s.submitFile(ctx)
		}
		select {
		case <-ctx.Done():
			return
		case <-s.file.seen:
			s.file.settled = false
		case <-tick.C:
			if watch {
				s.file.scan()
			}
		}
	}
}

// scan reloads the configuration file after an edit. It waits until two consecutive scans have found the same text, to
// avoid loading a half-written file.
func (f *nodeFile) scan() {
	if !f.unchanged() || f.loaded {
		return
	}
	cfg, restart, err := f.started.Reload()
	if !f.unchanged() {
		return
	}
	f.loaded = true
	f.settled = false
	if f.fault = err; err == nil {
		f.cfg = cfg
		f.restart = restart
	}
}

func (f *nodeFile) unchanged() bool {
	text, err := os.ReadFile(f.started.Path)
	if err != nil {
		// Treat a new read error as a change to the file, so that Reload reports it.
		text = []byte(err.Error())
	}
	if bytes.Equal(text, f.text) {
		return true
	}
	f.text = text
	f.loaded = false
	return false
}

// submitFile submits each section of the node's configuration to the revision log, and logs any new warnings. It needs
// the database only if a section was edited.
func (s *Service) submitFile(ctx context.Context) {
	f := &s.file
	f.settled = true
	f.seen = s.plant.Changed()
	var warnings []inspection.Problem
	if f.fault != nil {
		warnings = append(
			warnings,
			inspection.Problemf("SETTINGS_FILE_FAULTY",
				"the edit of %s changes nothing, and the node could not start with it: %v",
				f.name(), f.fault),
		)
	}
	if len(f.restart) > 0 {
		warnings = append(warnings, inspection.Problemf("SETTINGS_NEED_RESTART",
			"%s has new values of the node's own settings (%s): "+
				"restart the node to use them", f.name(), strings.Join(f.restart, ", ")))
	}
	var notes []string
	for _, section := range config.Sections() {
		where := fmt.Sprintf("section %s in %s", section, f.name())
		status, err := s.submitSection(ctx, section)
		unconfirmed, isUnconfirmed := errors.AsType[*unconfirmedRetention](err)
		if isUnconfirmed {
			deleted := s.countDeletion(ctx, unconfirmed.active, unconfirmed.wanted, fileCountTime)
			warnings = append(warnings, unconfirmed.problem(where, deleted))
			err = s.submitLongerPeriods(ctx, unconfirmed)
		}
		switch {
		case !f.cfg.Source.States(section), isUnconfirmed && err == nil:
		case err != nil:
			f.settled = false
			warnings = append(warnings, inspection.Problemf("SETTINGS_EDIT_WAITS",
				"the edit of %s is not in effect yet, and is tried again: %v",
				where, err).
				With("section", section))
		case status.State == revisions.FileOutdated:
			notes = append(notes, explain(status, where))
		case status.State != revisions.FileActive:
			warnings = append(warnings,
				inspection.Problemf("SETTINGS_EDIT_UNUSED", "%s", explain(status, where)).With("section", section))
		}
	}
	old := f.report.Swap(&fileReport{warnings, notes})
	for _, warning := range inspection.ProblemTexts(warnings) {
		if ctx.Err() == nil && (old == nil || !slices.Contains(inspection.ProblemTexts(old.warnings), warning)) {
			s.log.Warn("a part of the node's configuration is not in effect", "why", warning)
		}
	}
}

// submitSection submits one section of the node's configuration to the revision log.
//
// A section that the configuration omits never creates a revision. It is still submitted, with its default values, so
// that adding the section later is recognised as an edit.
func (s *Service) submitSection(ctx context.Context, section string) (revisions.FileStatus, error) {
	f := &s.file
	c, err := s.fileChange(f.cfg.Plant, section)
	if err != nil {
		return revisions.FileStatus{}, err
	}
	return s.plant.SubmitFile(ctx, c, func() error {
		if !f.cfg.Source.States(section) {
			return errUnstated
		}
		// Validate against the kind of database that the node is running with (s.shared), even if the file has since
		// been edited to name another.
		if _, _, err := Parse(c.Body, s.shared); err != nil || section != config.SectionRetention {
			return err
		}
		return s.checkRetention()
	})
}

// fileChange is like change, with the node's configuration as the author.
func (s *Service) fileChange(plant config.Plant, section string) (inspection.ConfigChange, error) {
	return s.change(plant, section, s.file.author(), "edit of "+inspection.TruncateDetail(s.file.name()))
}

// explain tells the user why a section of the node's configuration file is not in effect, and what to do. It is like
// FileStatus.Explain, but its advice covers one section instead of the whole file.
func explain(s revisions.FileStatus, where string) string {
	active := fmt.Sprintf("revision %d (%s: %s)", s.Active.Number, s.Active.Author, s.Active.Reason)
	remedy := fmt.Sprintf("run 'assay settings export %s', and either change that and apply it with "+
		"'assay settings apply', or copy it into the node's configuration; a node need not state the section",
		s.Active.Name)
	switch s.State {
	case revisions.FileOutdated:
		return fmt.Sprintf("%s contains revision %d, and %s is active: remove the section, "+
			"or replace it by the output of 'assay settings export %s'", where, s.Base, active, s.Active.Name)
	case revisions.FileIgnored:
		return fmt.Sprintf("%s is not used, because the plant already had other settings, now %s: %s",
			where, active, remedy)
	default:
		return fmt.Sprintf("the edit of %s is refused, because it is not based on %s: %s", where, active, remedy)
	}
}
