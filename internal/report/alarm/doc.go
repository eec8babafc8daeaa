// Package alarm defines alarms and the rules that turn them on. It does no I/O, so the settings, the store and the
// consumers can all import it. Package monitor raises and clears the alarms.
package alarm
