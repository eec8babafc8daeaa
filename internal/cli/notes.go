package cli

import (
	"fmt"
	"strings"
)

// Notes are remarks on the rows of a table, printed below it.
type Notes []note

type note struct{ row, text string }

// Add appends a note on the named row. An empty text is ignored.
func (n *Notes) Add(row, text string) {
	if text != "" {
		*n = append(*n, note{row, text})
	}
}

// PrintNotes prints the notes after an empty line.
func (a *App) PrintNotes(notes Notes) error {
	var b strings.Builder
	for i, n := range notes {
		if i == 0 {
			b.WriteString("\n")
		}
		lines := strings.Split(strings.TrimSpace(n.text), "\n")
		fmt.Fprintf(&b, "%s: %s\n", Sanitize(n.row), Sanitize(lines[0]))
		for _, line := range lines[1:] {
			fmt.Fprintf(&b, "    %s\n", Sanitize(strings.TrimSpace(line)))
		}
	}
	_, err := fmt.Fprint(a.Out, b.String())
	return err
}
