package stats

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Step is the time resolution of stored statistics. Every time zone's offset is a multiple of 15 minutes, so steps
// always add up to whole local hours.
const Step = 15 * time.Minute

// Calendar holds a plant's time zone and shifts. The zero value is UTC with one shift a day.
type Calendar struct {
	zone   *time.Location
	shifts []time.Duration // the shifts' start times since local midnight, ascending
}

// NewCalendar returns a Calendar for an IANA time zone and shift start times in HH:MM format. The defaults are the
// host's zone and one shift that starts at midnight.
func NewCalendar(zone string, shifts []string) (c Calendar, err error) {
	if c.zone, err = time.LoadLocation(cmp.Or(zone, "Local")); err != nil {
		return c, fmt.Errorf("time_zone %q is unknown: give a name such as Asia/Shanghai", zone)
	}
	for _, s := range shifts {
		t, err := time.Parse("15:04", s)
		start := time.Duration(t.Hour()*60+t.Minute()) * time.Minute
		if err != nil || start%Step != 0 {
			return c, fmt.Errorf("shifts has %q, which is not on a quarter hour: write it like 06:00 or 21:45", s)
		}
		c.shifts = append(c.shifts, start)
	}
	slices.Sort(c.shifts)
	return c, nil
}

func (c Calendar) local(t time.Time) time.Time { return t.In(cmp.Or(c.zone, time.UTC)) }

// ZoneName returns the IANA name of the plant's time zone. If the zone has no name, it returns the offset at t, such as
// +08:00.
func (c Calendar) ZoneName(t time.Time) string {
	if c.zone == time.Local {
		return c.local(t).Format("-07:00")
	}
	return c.local(t).Location().String()
}

// WallClock returns the plant's local date and time at t, labelled as UTC.
func (c Calendar) WallClock(t time.Time) time.Time {
	_, offset := c.local(t).Zone()
	return t.UTC().Add(time.Duration(offset) * time.Second)
}

// firstInstantAt returns the first instant at which the plant's wall clock shows the time `reading`, or a later time.
// Unlike time.Date, it has a defined result for times that daylight saving skips or repeats.
func (c Calendar) firstInstantAt(reading time.Time) time.Time {
	// Start the search 15 hours early, because no time zone is further ahead of UTC.
	t := reading.Add(-15 * time.Hour)
	for c.WallClock(t).Before(reading) {
		t = t.Add(Step)
	}
	return c.local(t)
}

// ParseLocal parses a time without a zone, such as 2026-01-31T08:00, in the plant's time zone.
func (c Calendar) ParseLocal(text string) (t time.Time, ok bool) {
	reading, err := time.Parse("2006-01-02T15:04", text)
	if err != nil {
		return t, false
	}
	step := reading.Truncate(Step)
	return c.firstInstantAt(step).Add(reading.Sub(step)), true
}

// span returns the start and end of the shift that contains t. The argument `starts` lists the shifts' start times
// since local midnight. If the list is empty, span returns the whole local day.
func (c Calendar) span(t time.Time, starts []time.Duration) (from, to time.Time) {
	if len(starts) == 0 {
		starts = []time.Duration{0}
	}
	for day := c.WallClock(t).Truncate(24*time.Hour).AddDate(0, 0, -1); ; day = day.AddDate(0, 0, 1) {
		for _, start := range starts {
			if from, to = to, c.firstInstantAt(day.Add(start)); to.After(t) {
				return from, to
			}
		}
	}
}

// Period returns the start and end of the current "shift", "day" or "week". A week is the last seven days, including
// today. The prefix "last_", as in "last_shift", selects the previous period. Any other name gives ErrInvalid.
func (c Calendar) Period(name string, now time.Time) (from, to time.Time, err error) {
	unit, last := strings.CutPrefix(name, "last_")
	switch unit {
	case "shift":
		from, to = c.span(now, c.shifts)
	case "day":
		from, to = c.span(now, nil)
	case "week":
		from, to = c.span(now, nil)
		from = c.firstInstantAt(c.WallClock(from).Truncate(24*time.Hour).AddDate(0, 0, -6))
	default:
		return from, to, fmt.Errorf("%w: period %q: use shift, day, week, last_shift, last_day or last_week",
			inspection.ErrInvalid, name)
	}
	if last {
		return c.Period(unit, from.Add(-Step))
	}
	return from, to, nil
}

// hour returns the start and end of the local clock hour that contains the time `step`, which must be aligned to Step.
// If an hour occurs twice because daylight saving ends, each occurrence counts separately.
func (c Calendar) hour(step time.Time) (from, to time.Time) {
	reading := c.WallClock(step)
	within := func(t time.Time) bool {
		return c.WallClock(t).Hour() == reading.Hour() && c.WallClock(t).Sub(reading) == t.Sub(step)
	}
	for from = step; within(from.Add(-Step)); {
		from = from.Add(-Step)
	}
	for to = step; within(to); {
		to = to.Add(Step)
	}
	return from, to
}
