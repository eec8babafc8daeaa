package usage

import "testing"

func TestSiblingCanBeTypedIntoAShell(t *testing.T) {
	for self, want := range map[string]string{
		"assayd":        "assay",
		"./assayd":      "./assay",
		"bin/assayd":    "bin/assay",
		"my bin/assayd": "'my bin/assay'",
	} {
		if got := Sibling(self, "assay"); got != want {
			t.Errorf("%s: got %s, want %s", self, got, want)
		}
	}
}
