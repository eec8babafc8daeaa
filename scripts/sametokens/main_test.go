package main

import "testing"

func TestOnlyOrdinaryCommentsMayDiffer(t *testing.T) {
	before := tokens("// old\n//go:embed a\nvar x = \"//a\" // old\n")
	for after, same := range map[string]bool{
		"// new\n// text\n//go:embed a\nvar x = \"//a\"\n": true,
		"// old\n//go:embed b\nvar x = \"//a\" // old\n":   false,
		"// old\n//go:embed a\nvar x = \"//b\" // old\n":   false,
		"// old\n//go:embed a\nvar y = \"//a\" // old\n":   false,
	} {
		if got := len(differences(before, tokens(after), nil)) == 0; got != same {
			t.Errorf("the tokens of %q are the same: %t, want %t", after, got, same)
		}
	}
}

func TestOnlyListedIdentifiersMayBeRenamed(t *testing.T) {
	before := tokens(`f(Drop, "Drop", 1)`)
	for after, want := range map[string]int{
		`f(Gap, "Drop", 1)`:          0,
		"f(\nGap,\n\"Drop\",\n1,\n)": 0,
		`f(Gap, "Gap", 1)`:           1,
		`g(Hole, "Drop", 2)`:         3,
		`f(Gap, "Drop", 1); g()`:     1,
	} {
		if got := differences(before, tokens(after), []string{"Drop=Gap", "1=2"}); len(got) != want {
			t.Errorf("%q: got %q, want %d differences", after, got, want)
		}
	}
}
