package settings

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
)

const (
	// zoneAdded is the reason of the revision that gives a zone to the settings of an earlier release.
	zoneAdded = "the host's time zone is stored, so that backups carry it"
	// zoneWarningFor is how long the status asks for that zone to be checked.
	zoneWarningFor = 7 * 24 * time.Hour
)

// defaultZone returns the zone that stands for an empty stats.time_zone: the first one that the plant has stored, or
// else the host's. It never changes afterwards, so that a file without a zone does not seem to have been edited.
func (s *Service) defaultZone() string {
	for _, r := range s.plant.History(inspection.RevisionSettings, config.SectionStats) {
		if plant, _, err := Parse(r.Body, s.shared); err == nil && plant.Stats.TimeZone != "" {
			return plant.Stats.TimeZone
		}
	}
	return hostZone()
}

// storeZone adds the zone to settings that an earlier release has stored without one.
func (s *Service) storeZone(ctx context.Context) error {
	active := s.plant.Active(inspection.RevisionSettings, config.SectionStats)
	plant, _, err := Parse(active.Body, s.shared)
	if err != nil || plant.Stats.TimeZone != "" {
		return err
	}
	c, err := s.change(plant, config.SectionStats, s.file.author(), zoneAdded)
	if err != nil {
		return err
	}
	c.Base = active.Number
	if _, err = s.plant.Submit(ctx, c); errors.Is(err, inspection.ErrStale) {
		return nil // another node was first
	}
	return err
}

// zoneWarnings asks for a zone if none is stored, and for a check of a zone that an upgrade has stored.
func (s *Service) zoneWarnings(zone string) []string {
	switch active := s.plant.Active(inspection.RevisionSettings, config.SectionStats); {
	case zone == "":
		return []string{"the host's time zone could not be stored, so printed dates and shifts would change " +
			"on another PC: set stats.time_zone"}
	case active.Reason == zoneAdded && time.Since(active.At) < zoneWarningFor:
		return []string{fmt.Sprintf("stats.time_zone was empty, and is now the host's zone %s: "+
			"change it if the plant is in another", zone)}
	}
	return nil
}

// hostZone returns the IANA name of the host's time zone, or "" if it has none. Go reads the zone from the same places,
// but calls it "Local".
func hostZone() string {
	if name, isSet := os.LookupEnv("TZ"); isSet {
		name = strings.TrimPrefix(name, ":")
		if name == "" {
			return "UTC"
		}
		if _, err := time.LoadLocation(name); err == nil {
			return name
		}
	}
	target, _ := filepath.EvalSymlinks("/etc/localtime")
	_, linked, _ := strings.Cut(target, "zoneinfo/")
	stated, _ := os.ReadFile("/etc/timezone")
	// In a container, the host's zone may be mounted over a file with another name. So each name is verified.
	for _, name := range []string{linked, strings.TrimSpace(string(stated)), "UTC"} {
		if zone, err := time.LoadLocation(name); err == nil && name != "" && isLocal(zone) {
			return name
		}
	}
	return ""
}

// isLocal reports whether a zone has the host's offset in each of the next twelve months.
func isLocal(zone *time.Location) bool {
	for month := range 12 {
		t := time.Now().AddDate(0, month, 0)
		_, local := t.Zone()
		if _, offset := t.In(zone).Zone(); offset != local {
			return false
		}
	}
	return true
}
