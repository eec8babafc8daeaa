package ingest

import (
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/spelling"
	"github.com/assay-vision/assay/internal/server/httpjson"
)

var (
	// plantFieldName matches the name of a form field that has one of the plant's fields, such as field.cavity.
	plantFieldName = regexp.MustCompile(`(?i)^fields?[ ._:/\[-](.+?)\]?$`)
	separators     = regexp.MustCompile(`[^\pL\pN]`)
	// identifierSuffix matches what people add to a name, as in "serial number".
	identifierSuffix = regexp.MustCompile(`(number|num|nr|no|id|name)$`)
)

// foldName returns a name in lower case and without separators, so that runId and RUN-ID equal run_id.
func foldName(name string) string { return strings.ToLower(separators.ReplaceAllString(name, "")) }

// adoptFields copies the text fields of a form into the request, which already has the parameters of the query. It
// ignores empty fields and those with other names, because many senders cannot leave them out, but warns of a name that
// is close to a known one. The error wraps ErrInvalid.
func (c *call) adoptFields(query, fields url.Values) error {
	parameters := httpjson.ParametersOf(c.request)
	names := slices.Sorted(maps.Keys(parameters))
	known := url.Values{}
	var serialName string
	var warnings []string
	for _, given := range slices.Sorted(maps.Keys(fields)) {
		values := withoutEmpty(fields[given])
		name, isExact := matchName(given, names)
		switch plantField := plantFieldName.FindStringSubmatch(given); {
		case len(values) == 0:
		case plantField != nil:
			for _, value := range values {
				known.Add("field", plantField[1]+"="+value)
			}
		case isExact:
			known[name] = slices.Compact(slices.Concat(known[name], withoutEmpty(query[name]), values))
		case name != "":
			warnings = append(
				warnings,
				fmt.Sprintf("the form field %.40q is unknown: if you mean %s, rename it", given, name),
			)
			if name == "serial" {
				serialName = given
			}
		}
	}
	c.warning = strings.Join(warnings, "; ")
	if err := parameters.Read(known.Encode()); err != nil {
		return err
	}
	// The image may be a failed retest, so the part's earlier PASS must not stand. But a guess lets no part pass.
	if serialName != "" && inspection.CleanName(c.request.GetSerial()) == "" {
		c.request.Serial = withoutEmpty(fields[serialName])[0]
		c.invalid = fmt.Errorf("%w: the call has no serial, but the form field %.40q may be one: rename it to serial",
			inspection.ErrInvalid, serialName)
	}
	return nil
}

// matchName returns the known name that a form field means, or else one that it narrowly misses, or else "".
func matchName(given string, known []string) (name string, isExact bool) {
	given = foldName(given)
	stem := identifierSuffix.ReplaceAllString(given, "")
	for _, candidate := range known {
		switch folded := foldName(candidate); {
		case folded == given:
			return candidate, true
		case spelling.WithinOneTypo(given, folded), spelling.WithinOneTypo(stem, folded):
			name = candidate
		}
	}
	return name, false
}

func withoutEmpty(values []string) []string {
	return slices.DeleteFunc(slices.Clone(values), func(value string) bool { return value == "" })
}
