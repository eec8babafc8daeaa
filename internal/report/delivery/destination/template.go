package destination

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/alarm"
)

var placeholder = regexp.MustCompile(`\{[a-z_]+\}`)

// Fields are the values of a template's placeholders.
type Fields map[string]string

// StationFields returns the placeholder values for a station.
func StationFields(line, station string) Fields {
	return Fields{"{line}": line, "{station}": station}
}

// PartFields returns the placeholder values for the topic of a message about an inspected part.
func PartFields(run trace.Run) Fields {
	return Fields{
		"{line}":    run.Line,
		"{station}": run.Station,
		"{product}": run.Product,
		"{recipe}":  run.Recipe,
		"{lot}":     run.Lot,
	}
}

// AlarmFields returns the placeholder values for an alarm's topic.
func AlarmFields(a alarm.Alarm) Fields {
	return Fields{
		"{line}":    a.Line,
		"{station}": a.Station,
		"{kind}":    string(a.Kind),
	}
}

// Expand replaces the placeholders in a template with their values. Reserved and unprintable characters in a value are
// percent-encoded, so that a value such as "a/b" cannot add a level to an MQTT topic. An empty value becomes "_".
func (f Fields) Expand(template, reserved string) string {
	return placeholder.ReplaceAllStringFunc(template, func(name string) string {
		value, known := f[name]
		if !known {
			return name
		}
		return cmp.Or(PercentEncode(value, func(r rune) bool {
			return unicode.IsPrint(r) && !strings.ContainsRune(reserved, r) && value != "_"
		}), "_")
	})
}

// check refuses a template with a wildcard or an unknown placeholder.
func (f Fields) check(setting, template string) error {
	text := f.Expand(template, "")
	if strings.ContainsAny(text, "{}+#*") || inspection.ValidName(setting, template) != nil {
		return fmt.Errorf("%s %q is not valid: use at most %d bytes, no wildcard, and only the placeholders %s",
			setting, template, inspection.MaxName, strings.Join(slices.Sorted(maps.Keys(f)), " "))
	}
	return nil
}

// PercentEncode encodes "%", and every character for which keep returns false, as %XX bytes.
func PercentEncode(s string, keep func(rune) bool) string {
	var b strings.Builder
	for _, r := range s {
		if r != '%' && keep(r) {
			b.WriteRune(r)
			continue
		}
		for _, c := range []byte(string(r)) {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}
