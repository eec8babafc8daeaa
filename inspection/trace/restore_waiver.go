package trace

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// maxFreed is the maximum number of serials in one RestoreWaiver. Saving a waiver blocks the recording of frames, so it
// has to be quick.
const maxFreed = 1000

// RestoreWaiver is an admin's decision to free parts that were inspected before a database restore. The interlock
// normally refuses these parts (RefusalRestored), because any FAIL recorded after the backup has been lost.
type RestoreWaiver struct {
	Serials    []string // Serials lists the parts whose earlier runs are trusted again, at all stations.
	All        bool     // All trusts the earlier runs of every part. Serials must then be empty.
	By, Reason string
}

// Validate returns an error that wraps ErrInvalid and names what is missing.
func (r RestoreWaiver) Validate() error {
	switch {
	case r.All == (len(r.Serials) > 0):
		return fmt.Errorf(
			"%w: it is not clear which parts are meant: give either serials or all",
			inspection.ErrInvalid,
		)
	case len(r.Serials) > maxFreed:
		return fmt.Errorf("%w: there are %d serials: give at most %d at a time",
			inspection.ErrInvalid, len(r.Serials), maxFreed)
	case slices.Contains(r.Serials, ""):
		return fmt.Errorf("%w: a serial is empty: give the one that is on the part", inspection.ErrInvalid)
	case strings.TrimSpace(r.By) == "":
		return fmt.Errorf("%w: by is empty: say who frees the parts", inspection.ErrInvalid)
	case strings.TrimSpace(r.Reason) == "":
		return fmt.Errorf("%w: reason is empty: say how you know that the parts did not fail after the backup",
			inspection.ErrInvalid)
	}
	return nil
}

// AuditEntry returns the audit log entry for the waiver. The entry is marked as an override.
func (r RestoreWaiver) AuditEntry() inspection.AuditEntry {
	e := inspection.AuditEntry{
		Action:   "part.free",
		Subject:  "all parts",
		Detail:   "measured before the last restore",
		Reason:   r.Reason,
		Override: true,
		Actor:    inspection.Actor{Name: r.By},
	}
	switch {
	case r.All:
	case len(r.Serials) == 1:
		e.Subject = r.Serials[0]
	default:
		e.Subject = fmt.Sprintf("%d parts", len(r.Serials))
		e.After = inspection.AuditJSON(r.Serials)
	}
	return e
}
