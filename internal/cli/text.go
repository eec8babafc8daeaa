package cli

import (
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/assay-vision/assay/inspection"
)

// LastColumnWidth is the minimum width of a table's last column, in characters.
const LastColumnWidth = 16

// TerminalWidth returns the width of terminal f, falling back to $COLUMNS. It returns 0, for no limit, if neither is
// known.
func TerminalWidth(f *os.File) int {
	if w, _, err := term.GetSize(int(f.Fd())); err == nil && w > 0 {
		return w
	}
	if w, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil && w > 0 {
		return w
	}
	return 0
}

// Sanitize makes text safe to print, by quoting it if it contains non-printable characters. Names from files and
// cameras may contain terminal escape sequences.
func Sanitize(s string) string {
	for _, r := range s {
		if r == utf8.RuneError || !strconv.IsGraphic(r) {
			return strconv.QuoteToGraphic(s)
		}
	}
	return s
}

// OneLine collapses and sanitises multi-line text so that it fits into a table cell.
func OneLine(s string) string { return Sanitize(strings.Join(strings.Fields(s), " ")) }

// Truncate shortens s to n characters. If n is 0, it returns s unchanged.
func Truncate(s string, n int) string {
	if n <= 0 || utf8.RuneCountInString(s) <= n {
		return s
	}
	return string([]rune(s)[:n-1]) + "…"
}

// Column is one column of a grid.
type Column struct {
	Name string
	// Width is the column's width in characters. PrintGrid treats it as a maximum, and ignores it if it is 0 or the
	// output is not a terminal.
	Width int
	// DropPriority decides which columns are hidden if the terminal is too narrow. The column with the highest value is
	// hidden first. A column with 0 is never hidden.
	DropPriority int
}

// Grid prints aligned rows that fit the terminal. The last column takes the remaining width.
type Grid struct {
	out      io.Writer
	cols     []Column
	hidden   []bool
	truncate bool // truncate is true if long cells are cut to the column's width.
}

// NewGrid returns a Grid with fixed column widths. Use it to print rows as they arrive.
func (a *App) NewGrid(cols ...Column) *Grid {
	g := &Grid{
		out:      a.Out,
		cols:     cols,
		hidden:   make([]bool, len(cols)),
		truncate: a.Width > 0,
	}
	last := len(cols) - 1
	if !g.truncate {
		return g
	}
	for {
		remaining := a.Width
		dropped := -1
		for i, c := range cols[:last] {
			if g.hidden[i] {
				continue
			}
			remaining -= c.Width + 2
			if c.DropPriority > 0 && (dropped < 0 || c.DropPriority > cols[dropped].DropPriority) {
				dropped = i
			}
		}
		if remaining >= min(LastColumnWidth, max(cols[last].Width, 1)) || dropped < 0 {
			cols[last].Width = max(remaining, 1)
			return g
		}
		g.hidden[dropped] = true
	}
}

// PrintGrid prints a header and all rows, with columns sized to fit their contents.
func (a *App) PrintGrid(cols []Column, rows [][]string) error {
	for i := range cols {
		limit := cols[i].Width
		cols[i].Width = utf8.RuneCountInString(cols[i].Name)
		for _, r := range rows {
			r[i] = Sanitize(r[i])
			cols[i].Width = max(cols[i].Width, utf8.RuneCountInString(r[i]))
		}
		if limit > 0 && a.Width > 0 {
			cols[i].Width = min(cols[i].Width, limit)
		}
	}
	g := a.NewGrid(cols...)
	err := g.PrintHeader()
	for _, r := range rows {
		if err == nil {
			err = g.PrintRow(r...)
		}
	}
	return err
}

// PrintHeader prints the column names.
func (g *Grid) PrintHeader() error {
	names := make([]string, len(g.cols))
	for i, c := range g.cols {
		names[i] = c.Name
	}
	return g.PrintRow(names...)
}

// PrintRow prints one cell for each column.
func (g *Grid) PrintRow(cells ...string) error {
	var b strings.Builder
	for i, c := range g.cols {
		if g.hidden[i] {
			continue
		}
		cell := Sanitize(cells[i])
		if g.truncate {
			cell = Truncate(cell, c.Width)
		}
		b.WriteString(cell)
		if i < len(g.cols)-1 {
			b.WriteString(strings.Repeat(" ", max(c.Width-utf8.RuneCountInString(cell), 0)+2))
		}
	}
	_, err := fmt.Fprintln(g.out, strings.TrimRight(b.String(), " "))
	return err
}

// ReasonColumn is the heading for a table column that shows the result of VerdictSummary.
const ReasonColumn = "DEFECTS OR REASON"

// WithoutLightingNote removes a judgement's note on the lighting from its detail. One frame is too little evidence for a
// change of light, so only Summary reports on it, for all frames together.
func WithoutLightingNote(detail, note string) string {
	return strings.TrimRight(strings.TrimSuffix(detail, note), "; ")
}

// VerdictSummary briefly explains a verdict. The argument `called` contains the class of each reported defect. If the
// defects caused the verdict, the summary is just their class names. Otherwise it begins with reason and detail.
func VerdictSummary(byModel bool, called []string, reason, detail string) string {
	names := CountNames(called)
	if byModel && (reason == string(inspection.ReasonNone) || reason == string(inspection.ReasonDefect)) {
		return names
	}
	parts := []string{OrDash(reason)}
	// Remove the ErrImage prefix, because it only repeats the reason code.
	if detail = strings.TrimPrefix(detail, inspection.ErrImage.Error()+": "); detail != "" {
		parts = append(parts, OneLine(detail))
	}
	if len(called) > 0 {
		parts = append(parts, names)
	}
	return strings.Join(parts, ": ")
}

// textCount pairs a text with its number of occurrences.
type textCount struct {
	text string
	n    int
}

// mostFrequent returns at most n texts, the most frequent first.
func mostFrequent(m map[string]int, n int) []textCount {
	var all []textCount
	for text, times := range m {
		all = append(all, textCount{text, times})
	}
	slices.SortFunc(all, func(a, b textCount) int {
		if a.n != b.n {
			return b.n - a.n
		}
		return strings.Compare(a.text, b.text)
	})
	return all[:min(n, len(all))]
}

// OrDash returns s, or "-" if s is empty.
func OrDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// CountNames counts each name and formats the counts in order of first appearance, as in "2 open, 1 short".
func CountNames(names []string) string {
	var order []string
	count := map[string]int{}
	for _, n := range names {
		if count[n]++; count[n] == 1 {
			order = append(order, n)
		}
	}
	if len(order) == 0 {
		return "-"
	}
	for i, n := range order {
		order[i] = fmt.Sprintf("%d %s", count[n], n)
	}
	return strings.Join(order, ", ")
}

// FormatTime formats t as RFC 3339 in the local zone, cut to milliseconds. Flags such as --from accept the result.
func FormatTime(t time.Time) string {
	return t.Local().Format("2006-01-02T15:04:05.000Z07:00")
}

// TimeWidth returns the column width that FormatTime needs, in characters. It checks two dates six months apart,
// because a zone such as London's prints "Z" in winter and "+01:00" in summer.
func TimeWidth() int {
	now := time.Now()
	return max(len(FormatTime(now)), len(FormatTime(now.AddDate(0, 6, 0))))
}

// FormatMillis formats d with one decimal and no unit.
func FormatMillis(d time.Duration) string { return fmt.Sprintf("%.1f", float64(d)/1e6) }

// FormatPercent formats a fraction as a percentage with two decimals and no % sign. It formats NaN as "-".
func FormatPercent(x float64) string {
	if math.IsNaN(x) {
		return "-"
	}
	return fmt.Sprintf("%.2f", 100*x)
}

// FormatCounts formats a map's entries in key order, as in "a 1, b 2".
func FormatCounts[V any](m map[string]V) string {
	if len(m) == 0 {
		return "none"
	}
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(m)) {
		parts = append(parts, fmt.Sprintf("%s %v", k, m[k]))
	}
	return strings.Join(parts, ", ")
}
