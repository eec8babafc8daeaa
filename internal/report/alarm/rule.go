package alarm

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// MaxWindow is the maximum for Rule.Count and Rule.Of. It limits how much history the alarm monitor has to save.
const MaxWindow = 200

// Rule turns one kind of alarm on or off. Any limit that is left at zero gets the default for that kind.
type Rule struct {
	Kind Kind
	// Line and Station say where the rule applies, and "" matches any name. If several rules of one kind match, the
	// most specific rule wins.
	Line, Station string
	Disabled      bool // turns the alarm off, overriding a broader rule or the default

	Count int // the number of parts or frames that raises the alarm
	// Of is the number of recent parts that the rule looks at. For example, Count 3 and Of 10 mean "3 of the last 10
	// parts".
	Of     int
	Radius float64       // the maximum distance in px between defects at the same location
	For    time.Duration // how long the condition must last
	Days   float64       // raise the alarm if the disk will be full within this many days
	// Percent is the lowest first-pass yield that raises no alarm, from 0 to 100.
	Percent float64
}

// Settings is one revision of the "alarms" section of the plant's settings.
type Settings struct {
	Rules      []Rule
	ClearAfter time.Duration
	Revision   int
}

// defaults contains the default limits for each kind of alarm. A field is zero if that kind does not use the field.
var defaults = map[Kind]Rule{
	ConsecutiveDefects: {Count: 3},
	RepeatedLocation:   {Count: 3, Of: 10, Radius: 20},
	LateAnswers:        {Count: 5, Of: 100},
	NoFrames:           {For: 5 * time.Minute},
	FrozenCamera:       {Count: 3},
	DiskSpace:          {Days: 7},
	ConsumerFailing:    {For: 5 * time.Minute},
	CameraAway:         {For: 30 * time.Second},
	ValueDrift:         {Count: 15, Of: 50},
	NotJudged:          {Count: 5},
	LowYield:           {Of: 100, Percent: 80},
	Unobserved:         {},
}

// onByDefault lists the kinds of alarm that are enabled without a rule, because their default limits suit every plant.
// None of these alarms has to read inspection results.
var onByDefault = []Kind{
	CameraAway, DiskSpace, ConsumerFailing, Unobserved,
}

// Defaults returns the default rule for each configurable kind.
func Defaults() (all []Rule) {
	for _, kind := range slices.DeleteFunc(Kinds(), Kind.HasNoRule) {
		r := Rule{Kind: kind, Disabled: !slices.Contains(onByDefault, kind)}
		all = append(all, r.WithDefaults())
	}
	return all
}

// WithDefaults returns the rule with the kind's default for each limit that is zero.
func (r Rule) WithDefaults() Rule {
	d := defaults[r.Kind]
	r.Line = inspection.CleanName(r.Line)
	r.Station = inspection.CleanName(r.Station)
	r.Count = cmp.Or(r.Count, d.Count)
	r.Of = cmp.Or(r.Of, d.Of)
	r.Radius = cmp.Or(r.Radius, d.Radius)
	r.For = cmp.Or(r.For, d.For)
	r.Days = cmp.Or(r.Days, d.Days)
	r.Percent = cmp.Or(r.Percent, d.Percent)
	return r
}

// isPerStation reports whether the rule watches stations.
func (r Rule) isPerStation() bool {
	return r.Kind != DiskSpace && r.Kind != ConsumerFailing
}

// ReadsResults reports whether evaluating the rule requires reading the recorded results.
func (r Rule) ReadsResults() bool {
	return r.isPerStation() && r.Kind != CameraAway && r.Kind != Unobserved && !r.Disabled
}

func (r Rule) validate() error {
	d, known := defaults[r.Kind]
	if r.Kind.HasNoRule() {
		return errors.New("this kind is raised without a rule: remove the rule")
	}
	if !known {
		return fmt.Errorf("the kind is unknown: give one of %v",
			slices.DeleteFunc(Kinds(), Kind.HasNoRule))
	}
	for _, limit := range [...]struct {
		name                string
		value, defaultValue float64
	}{
		{"count", float64(r.Count), float64(d.Count)},
		{"of", float64(r.Of), float64(d.Of)},
		{"radius_px", r.Radius, d.Radius},
		{"for", r.For.Seconds(), d.For.Seconds()},
		{"days", r.Days, d.Days},
		{"percent", r.Percent, d.Percent},
	} {
		switch positive := limit.value > 0; { // NaN does not count as positive.
		case limit.defaultValue == 0 && limit.value != 0:
			return fmt.Errorf("%s does not apply to this kind: remove it", limit.name)
		case limit.defaultValue != 0 && !positive:
			return fmt.Errorf("%s is %v: give more than 0", limit.name, limit.value)
		}
	}
	switch {
	case max(r.Count, r.Of) > MaxWindow:
		return fmt.Errorf("it counts %d: give at most %d", max(r.Count, r.Of), MaxWindow)
	case r.Percent > 100:
		return fmt.Errorf("percent is %v: give at most 100", r.Percent)
	case r.Of != 0 && r.Count > r.Of:
		return fmt.Errorf("%d of %d can never be reached: lower 'count', or raise 'of'", r.Count, r.Of)
	case !r.isPerStation() && r.Line+r.Station != "":
		return errors.New("this kind concerns all stations: remove line and station")
	case r.Station != "" && r.Line == "":
		return errors.New("it names a station without its line: add line")
	}
	return nil
}

// Rules are the rules of a node. Their order does not matter.
type Rules []Rule

// Validate returns an error for the first invalid or duplicate rule.
func (rs Rules) Validate() error {
	seen := map[Key]bool{}
	for i, r := range rs.WithDefaults() {
		key := Key{
			Kind:    r.Kind,
			Line:    r.Line,
			Station: r.Station,
		}
		err := r.validate()
		if err == nil && seen[key] {
			err = errors.New("an earlier rule has the same kind, line and station: remove one")
		}
		if err != nil {
			return fmt.Errorf("rule %d (%s): %w", i+1, r.Kind, err)
		}
		seen[key] = true
	}
	return nil
}

// Effective returns rs plus a default rule for each alarm kind in onByDefault. No default is added for a kind if rs
// already has a rule of that kind for all production lines.
func (rs Rules) Effective() Rules {
	all := slices.Clone(rs)
	for _, kind := range onByDefault {
		if !slices.ContainsFunc(rs.WithDefaults(), func(r Rule) bool { return r.Kind == kind && r.Line == "" }) {
			all = append(all, Rule{Kind: kind})
		}
	}
	return all
}

// WithDefaults applies Rule.WithDefaults to each rule.
func (rs Rules) WithDefaults() (complete Rules) {
	for _, r := range rs {
		complete = append(complete, r.WithDefaults())
	}
	return complete
}

// Find returns the most specific rule for the alarm k. It returns false if there is no such rule, or if the rule is
// disabled.
func (rs Rules) Find(k Key) (Rule, bool) {
	for _, at := range [...][2]string{{k.Line, k.Station}, {k.Line, ""}, {}} {
		for _, r := range rs {
			if r.Kind == k.Kind && r.Line == at[0] && r.Station == at[1] {
				return r, !r.Disabled
			}
		}
	}
	return Rule{}, false
}

// Digest returns a hash of the rules that is independent of their order, or "" if there are no rules.
func (rs Rules) Digest() string {
	if len(rs) == 0 {
		return ""
	}
	var texts []string
	for _, r := range rs {
		texts = append(texts, fmt.Sprintf("%#v", r))
	}
	slices.Sort(texts)
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, texts)))
}
