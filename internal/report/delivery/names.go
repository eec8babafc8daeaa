package delivery

import (
	"cmp"
	"crypto/sha256"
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

// maxStem bounds a file's name before its number, in bytes. Windows limits whole paths to 260 characters.
const maxStem = 120

var (
	placeholder   = regexp.MustCompile(`\{[a-z_]+\}`)
	windowsDevice = regexp.MustCompile(`(?i)^(con|prn|aux|nul|com\d|lpt\d)$`)
)

// fields are the values of a template's placeholders.
type fields map[string]string

func stationFields(line, station string) fields {
	return fields{"{line}": line, "{station}": station}
}

func partFields(p trace.Run) fields {
	return fields{
		"{line}":    p.Line,
		"{station}": p.Station,
		"{product}": p.Product,
		"{recipe}":  p.Recipe,
		"{lot}":     p.Lot,
	}
}

func alarmFields(a alarm.Alarm) fields {
	return fields{
		"{line}":    a.Line,
		"{station}": a.Station,
		"{kind}":    string(a.Kind),
	}
}

// expand fills in a template. A value never adds a topic level: reserved and unprintable characters are
// percent-encoded, and an empty value becomes "_".
func (f fields) expand(template, reserved string) string {
	return placeholder.ReplaceAllStringFunc(template, func(name string) string {
		value, known := f[name]
		if !known {
			return name
		}
		return cmp.Or(percentEncode(value, func(r rune) bool {
			return unicode.IsPrint(r) && !strings.ContainsRune(reserved, r) && value != "_"
		}), "_")
	})
}

// check refuses a template with a wildcard or an unknown placeholder.
func (f fields) check(setting, template string) error {
	text := f.expand(template, "")
	if strings.ContainsAny(text, "{}+#*") || inspection.ValidName(setting, template) != nil {
		return fmt.Errorf("%s %q is not valid: use at most %d bytes, no wildcard, and only the placeholders %s",
			setting, template, inspection.MaxName, strings.Join(slices.Sorted(maps.Keys(f)), " "))
	}
	return nil
}

func percentEncode(s string, keep func(rune) bool) string {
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

// fileStem makes a file name of a lot, valid on Linux and Windows. The dot is encoded too: lot "A.2" is not the second
// file of lot "A".
func fileStem(lot string) string {
	stem := percentEncode(lot, func(r rune) bool {
		return unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' || r == '_'
	})
	if windowsDevice.MatchString(stem) || strings.HasPrefix(stem, "-") { // a script would take that for an option
		stem = fmt.Sprintf("%%%02X%s", stem[0], stem[1:])
	}
	if len(stem) > maxStem {
		digest := fmt.Sprintf("~%.8x", sha256.Sum256([]byte(lot)))
		stem = strings.ToValidUTF8(stem[:maxStem-len(digest)], "") + digest
	}
	return stem
}
