package recipe

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// Each entry of these lists is faulty too. The only error is about the length, which shows that no entry was read.
func TestLongListIsRefusedBeforeItsEntries(t *testing.T) {
	const wholeImage = "model: m\nclasses: {a: {reject_at: 0.5}}\n"
	for _, c := range []struct{ text, entry, want string }{
		{wholeImage + "regions: [%s]", "{name: r%d, tool: none}", "1200 have a tool, at most 256 may"},
		{"tools: {%s}", "t%d: 1", "there are 1200, and at most 256 regions"},
		{wholeImage + "regions: [{name: r, kind: exclude, polygon: [%s]}]", "p%d", "it has 1200 points"},
		{wholeImage + "challenge: {every: 8h, parts: {%s}}", "S%d: 1", "it has 1200 parts"},
		{"model: m\nsort: [%s]", "c%d", "and has 1200"},
		{wholeImage + "plc_values: [%s]", "v%d", "the list has 1200 values"},
	} {
		entries := make([]string, 1200)
		for i := range entries {
			entries[i] = fmt.Sprintf(c.entry, i)
		}
		text := "name: part\nbudget: 1s\n" + fmt.Sprintf(c.text, strings.Join(entries, ", "))
		_, err := Parse("long.yaml", []byte(text), nil)
		var all Errors
		if !errors.As(err, &all) || len(all) != 1 || !strings.Contains(all[0].Problem, c.want) {
			t.Errorf("%s: got %.300v, want only %q", c.text, err, c.want)
		}
	}
}
