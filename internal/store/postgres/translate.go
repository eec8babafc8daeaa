package postgres

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	doNothing = " ON CONFLICT DO NOTHING"
	unionAll  = " UNION ALL "
)

// rewrites are the SQLite idioms that the store may use, applied in this order. All else must be common SQL.
var rewrites = []struct {
	from *regexp.Regexp
	to   string
}{
	{regexp.MustCompile(`\s(NOT INDEXED|INDEXED BY \w+)\b`), ""},
	// The driver reads all rows at once anyway.
	{regexp.MustCompile(`(?s)^WITH found AS MATERIALIZED \((.*)\) SELECT \* FROM found$`), "$1"},
	// CROSS JOIN fixes the join order in SQLite. LATERAL with OFFSET 0 does so here.
	{
		regexp.MustCompile(`(?s)CROSS JOIN (\w+) (\w+) ON (.*?)(\s(?:WHERE|ORDER BY)\s)`),
		"CROSS JOIN LATERAL (SELECT * FROM $1 $2 WHERE $3 OFFSET 0) $2$4",
	},
	// A JSON list holds integers, unless its values are cast to text.
	{
		regexp.MustCompile(`IN \(SELECT CAST\(value AS TEXT\) FROM json_each\((\?\d+)\)\)`),
		"= ANY (ARRAY(SELECT json_array_elements_text($1::text::json)))",
	},
	{
		regexp.MustCompile(`IN \(SELECT value FROM json_each\((\?\d+)\)\)`),
		"= ANY (ARRAY(SELECT json_array_elements_text($1::text::json)::bigint))",
	},
	{regexp.MustCompile(`json_each\((\?\d+)\)`), "(SELECT json_array_elements_text($1::text::json)::bigint AS value)"},
}

var (
	placeholder = regexp.MustCompile(`'[^']*'|\?\d*`)
	limitedSort = regexp.MustCompile(`(?s)^(SELECT .*)( ORDER BY [\w, ]+ LIMIT \$?\d+)$`)
)

// Translate returns a statement of the store in PostgreSQL's dialect.
func Translate(query string) string {
	for _, r := range rewrites {
		query = r.from.ReplaceAllString(query, r.to)
	}
	n := 0
	query = placeholder.ReplaceAllStringFunc(query, func(s string) string {
		switch {
		case s == "?":
			n++
			return "$" + strconv.Itoa(n)
		case s[0] == '?':
			return "$" + s[1:]
		}
		return s
	})
	return limitArms(query)
}

// limitArms repeats the ORDER BY and LIMIT of a union in each arm. Otherwise PostgreSQL sorts all rows of all arms.
func limitArms(query string) string {
	m := limitedSort.FindStringSubmatch(query)
	if m == nil || !strings.Contains(query, unionAll) {
		return query
	}
	arms := strings.Split(m[1], unionAll)
	for i, arm := range arms {
		if strings.Count(arm, "(") != strings.Count(arm, ")") {
			return query // the union is inside a subquery
		}
		arms[i] = "(" + arm + m[2] + ")"
	}
	return strings.Join(arms, unionAll) + m[2]
}

// marker is a Unicode noncharacter. PostgreSQL's text holds neither NUL nor invalid UTF-8, so each such byte is stored
// as the marker and two hexadecimal digits. Replacing them instead would make two serials one.
const marker = "\ufdd0"

func isEscaped(s string) bool { return strings.Contains(s, marker) }

func needsEscape(s string) bool {
	return strings.IndexByte(s, 0) >= 0 || !utf8.ValidString(s) || isEscaped(s)
}

func escape(s string) string {
	var b strings.Builder
	for s != "" {
		_, size := utf8.DecodeRuneInString(s)
		if needsEscape(s[:size]) {
			size = 1
			fmt.Fprintf(&b, "%s%02x", marker, s[0])
		} else {
			b.WriteString(s[:size])
		}
		s = s[size:]
	}
	return b.String()
}

var escapedByte = regexp.MustCompile(marker + "[0-9a-f]{2}")

func unescape(s string) string {
	return escapedByte.ReplaceAllStringFunc(s, func(e string) string {
		b, _ := strconv.ParseUint(e[len(marker):], 16, 8) // the pattern has checked it
		return string([]byte{byte(b)})
	})
}
