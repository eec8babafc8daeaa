package settings

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
)

// defaultZone returns the time zone to use if stats.time_zone is empty: the first zone ever stored, or else the host's
// zone. Preferring the stored zone keeps the default stable. A changing default would look like an edit to the settings
// file.
func (s *Service) defaultZone() string {
	for _, r := range s.plant.History(inspection.RevisionSettings, config.SectionStats) {
		if plant, _, err := Parse(r.Body, s.shared); err == nil && plant.Stats.TimeZone != "" {
			return plant.Stats.TimeZone
		}
	}
	return hostZone()
}

// zoneWarnings returns a warning if no time zone is stored.
func zoneWarnings(zone string) []inspection.Problem {
	if zone != "" {
		return nil
	}
	return []inspection.Problem{inspection.Problemf("TIME_ZONE_MISSING",
		"the host's time zone could not be stored, so printed dates and shifts would change "+
			"on another PC: set stats.time_zone")}
}

// hostZone returns the IANA name of the host's time zone, or "" if it has none. It has to look the name up itself,
// because package time just calls the zone "Local".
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
	// Accept a zone name only if it gives the actual local time. In a container, the name can be wrong, because the
	// host's zone file may be mounted over the named one.
	for _, name := range []string{linked, strings.TrimSpace(string(stated)), "UTC"} {
		if zone, err := time.LoadLocation(name); err == nil && name != "" && isLocal(zone) {
			return name
		}
	}
	return ""
}

// isLocal reports whether zone behaves like the host's time zone. It compares their UTC offsets at monthly intervals
// over the next year.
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
