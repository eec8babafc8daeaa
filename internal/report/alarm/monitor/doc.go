// Package monitor detects trouble at stations, cameras, disks and consumers, and records each alarm when it is raised and
// when it is cleared. It reads recorded results, so it adds nothing to the path of a frame. It changes no verdict,
// and does not know who is notified. See docs/how-to/alarms.md and ADR 0050.
package monitor
