package teach_test

import (
	"testing"

	"github.com/assay-vision/assay/models"
)

func TestModelRemembersToIgnoreColour(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	must(l.create(goodCovers(4), "size=128", "align=none", "ignore_colour=true"))
	l.MustAssay("teach", "--name", "cover")
	compares := draftIn(l.MustAssay("teach", "--name", "cover", "--ignore-colour=false"))
	l.MustAssay("teach", "--name", "cover", "--draft", compares)
	for version, want := range map[string]models.ColourUse{
		"1": models.ColourIgnored, "2": models.ColourIgnored, "3": models.ColourCompared, "4": models.ColourCompared,
	} {
		if got := l.training(version).Colour; got != want {
			t.Errorf("version %s has the colour %q, want %q", version, got, want)
		}
	}
}
