package config

import (
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
)

// Validate returns an error that lists every invalid setting and how to fix it, or nil. The argument `shared` says
// whether the database is PostgreSQL. Files named in the settings are not read, because they may differ between nodes.
func (c Plant) Validate(shared bool) error {
	var p problems
	c.validate(&p, shared)
	return p.err()
}

func (c Plant) validate(p *problems, shared bool) {
	c.Parts.validate(p)
	c.Arming.validate(p)
	_, err := c.Alarms.ParseRules()
	p.require(err == nil, "alarms.rules", "%v", err)
	p.require(c.Alarms.ClearAfter >= 0, "alarms.clear_after", "is negative: give 0 or more")
	c.Delivery.validate(p)
	_, err = c.Stats.Calendar()
	p.require(err == nil, "stats", "%v", err)
	c.Retention.validate(p, shared)
	c.SSO.validate(p)
}

func (c Parts) validate(p *problems) {
	p.require(c.MaxRuns >= 0 && c.MaxRuns <= 1000, "parts.max_runs", "is %d: give 1 to 1000, or 0 for any number",
		c.MaxRuns)
	p.require(c.MaxRetests >= 0 && c.MaxRetests <= 10, "parts.max_retests", "is %d: give 0 to 10", c.MaxRetests)
	const noLine = "%q names no line: write it like line-1/station-1"
	for _, s := range c.IndependentStations {
		p.require(strings.Contains(s, "/"), "parts.independent_stations", noLine, s)
	}
	for _, s := range c.CarrierStations {
		p.require(strings.Contains(s, "/"), "parts.carrier_stations", noLine, s)
	}
	for _, s := range c.SharedStations {
		p.require(strings.Contains(s, "/"), "parts.shared_stations", noLine, s)
	}
}

func (a Arming) validate(p *problems) {
	p.require(a.Timeout > 0 && a.Timeout <= arming.MaxTimeout, "arming.timeout",
		"is %v: give more than 0, and at most 24h", a.Timeout)
	p.require(a.Settle > 0, "arming.settle", "is %v: give more than 0", a.Settle)
	validateStations(p, "arming.stations", a.Names())
}

func validateStations(p *problems, field string, names []arming.Name) {
	valid := func(s string) bool {
		return s != "" && s == inspection.CleanName(s) && inspection.ValidName("name", s) == nil
	}
	for _, name := range names {
		p.require(valid(name.Line) && valid(name.Station), field,
			"has the station %q: name its line and its station", name)
	}
}

func (c Retention) validate(p *problems, shared bool) {
	notNegative(p, "retention.days", c.Days)
	notNegative(p, "retention.pass_image_days", c.PassImageDays)
	notNegative(p, "retention.image_days", c.ImageDays)
	p.require(c.Days <= 0 || shared, "retention.days",
		"drops partitions, which SQLite does not have: set record.url, or remove it")
}
