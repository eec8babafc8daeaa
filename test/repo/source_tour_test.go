package repo_test

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

// TestSourceTourNamesExistingCode checks that each linked name on the page is still declared in the linked file.
// TestLinksLeadSomewhere checks the page's other links.
func TestSourceTourNamesExistingCode(t *testing.T) {
	const page = "docs/explanation/source-tour.md"
	links := regexp.MustCompile("\\[`([\\w.]+)`]\\(([^)]+)\\)").FindAllStringSubmatch(read(t, page), -1)
	for _, link := range links {
		name, file := link[1], path.Join(path.Dir(page), link[2])
		declaration := `(?m)^(func( \(.*?\))?|type|var|export function) ` + name + `\b`
		if receiver, method, isMethod := strings.Cut(name, "."); isMethod {
			declaration = `(?m)^func \(\w+ \*?` + receiver + `(\[.*?])?\) ` + method + `\(`
		}
		if !regexp.MustCompile(declaration).MatchString(read(t, file)) {
			t.Errorf("%s names %s, but %s does not declare it: update the page", page, name, file)
		}
	}
	if len(links) < 20 {
		t.Errorf("found %d linked names, want 20 or more: are they written in another way now?", len(links))
	}
}
