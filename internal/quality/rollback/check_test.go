package rollback

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/catalog"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
)

var released = time.Date(1999, 1, 1, 0, 0, 0, 0, time.UTC)

// fakeSets has the test items of each recipe. Any other recipe's set cannot be read.
type fakeSets map[string][]inspection.TestItem

func (f fakeSets) Items(_ context.Context, name string, _ ...string) (testset.Set, []inspection.TestItem, error) {
	items, ok := f[name]
	if !ok {
		return testset.Set{}, nil, errors.New("the database does not answer")
	}
	return testset.Set{}, items, nil
}

// confirmed returns defects that were confirmed after the release. Each serial is the verdict that judgeBySerial gives.
func confirmed(serials ...string) (items []inspection.TestItem) {
	for _, serial := range serials {
		items = append(items, inspection.TestItem{Kind: inspection.TestDefect, Serial: serial, At: released.Add(1)})
	}
	return items
}

// judgeBySerial takes two seconds for an image. It cannot judge an image whose serial is no verdict.
func judgeBySerial(ctx context.Context, _ draft.ResolvedRecipe, items []inspection.TestItem) []replay.ReplayImage {
	var images []replay.ReplayImage
	for _, it := range items {
		im := replay.ImageOfItem(it)
		select {
		case <-time.After(2 * time.Second):
			if verdict, err := inspection.ParseVerdict(it.Serial); err == nil {
				im.Draft = &inspection.Judgement{Verdict: verdict}
			}
		case <-ctx.Done():
		}
		images = append(images, im)
	}
	return images
}

func TestCheckObjectsToPassedAndUntriedDefects(t *testing.T) {
	earlier := confirmed("PASS")
	earlier[0].At = released.Add(-1)
	good := confirmed("PASS")
	good[0].Kind = inspection.TestFalseCall
	for _, c := range []struct {
		name      string
		a, b      []inspection.TestItem
		unread    bool
		loadError error
		want      string // the recipes, and the counts of passed and untried defects
	}{
		{name: "no defects"},
		{name: "all are stopped", a: confirmed("FAIL", "UNDETERMINED")},
		{name: "a defect from before the release", a: earlier},
		{name: "a good part", a: good},
		{name: "one passes", a: confirmed("FAIL", "PASS"), want: "a 1 0"},
		{name: "one passes in the second recipe", a: confirmed("REVIEW"), b: confirmed("PASS"), want: "b 1 0"},
		{name: "an image is gone", a: confirmed("gone", "FAIL"), want: "a 0 1"},
		{name: "the time runs out", a: confirmed("PASS", "FAIL", "FAIL", "FAIL"), want: "a 1 2"},
		{name: "the recipes share the time", a: confirmed("FAIL", "FAIL"), b: confirmed("FAIL"), want: "b 0 1"},
		{name: "the model does not load", a: confirmed("FAIL"), loadError: errors.New("no memory"), want: "a 0 1"},
		{name: "the defects cannot be read", unread: true, want: "b 0 0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sets := fakeSets{"a": c.a, "b": c.b}
				maps.DeleteFunc(
					sets,
					func(name string, _ []inspection.TestItem) bool { return c.unread && name == "b" },
				)
				var restored []catalog.RestoredRecipe
				for _, name := range []string{"a", "b"} {
					version := draft.ResolvedRecipe{Recipe: &inspection.Recipe{Name: name}}
					restored = append(restored, catalog.RestoredRecipe{
						Effect:        draft.Effect{Draft: version},
						FirstReleased: released,
						Load: func(context.Context) (draft.ResolvedRecipe, error) {
							time.Sleep(time.Minute)
							return version, c.loadError
						},
					})
				}
				checker := Checker{TestSets: sets, Judge: judgeBySerial, Log: slog.New(slog.DiscardHandler)}
				objection := checker.Check(t.Context(), restored)
				p := objection.Params
				if got := strings.TrimSpace(p["recipes"] + " " + p["passed"] + " " + p["untried"]); got != c.want {
					t.Errorf("got %q (%s), want %q", got, objection.Text, c.want)
				}
			})
		})
	}
}
