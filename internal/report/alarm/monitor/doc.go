// Package monitor evaluates the alarm rules for stations, cameras, disks and consumers, and records when each alarm is
// raised and cleared. It works from recorded results, so it neither delays frames nor changes verdicts. Notifications
// are sent by other packages. See docs/how-to/alarms.md and ADR 0052.
package monitor
