package collection

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestCountsAreProposedHonestly(t *testing.T) {
	const first = "name: a\nbudget: 1s\nmodel: a\ndetector: count\nobjects:\n  background: [1, 2, 3]\n" +
		"classes:\n  \"*\": {ignore: true}\n"
	for name, c := range map[string]struct {
		images     string // Each word is an image, and each letter is an object of that class.
		confused   [][2]string
		isReleased bool // isReleased teaches once from the first image, and then again from all.
		want       []string
		wantOffers int
	}{
		"a majority": {
			images: "aab ab aab", want: []string{"exactly 2 a, 1 b, which fits 2 of the 3 images"},
		},
		"no majority": {
			images: "aaa aa aaaaa", wantOffers: 1,
			want: []string{"fits 1 of the 3", "no count has a majority", "{offered: {min: 2, max: 5}, expect: 3,"},
		},
		"no majority among two classes": {
			images: "aa b", wantOffers: 3, want: []string{"offered_total: {min: 1, max: 2}"},
		},
		"confused classes": {
			images: "abc abc ab", confused: [][2]string{{"a", "b"}}, wantOffers: 3,
			want: []string{"0 to 3 a, 0 to 3 b, with a total of 3", `"c": {expect: 1,`},
		},
		"a product on the line": {images: "aaa aa aaaaa", isReleased: true, want: []string{"{expect: 3,"}},
	} {
		made := &teach.Taught{Detector: &assayv1.DetectorReport{Classes: map[string]int32{}}}
		made.Recipe.YAML = []byte(first)
		var seen []map[string]int
		for image := range strings.FieldsSeq(c.images) {
			counts := map[string]int{}
			for _, class := range image {
				counts[string(class)]++
				made.Detector.Classes[string(class)]++
			}
			seen = append(seen, counts)
		}
		rounds := [][]map[string]int{seen}
		if c.isReleased {
			rounds = [][]map[string]int{seen[:1], seen}
		}
		for i, images := range rounds {
			r, err := recipe.Parse("", made.Recipe.YAML, nil)
			if err == nil {
				err = countProposal{made: made, seen: images, confused: c.confused}.write(r.Tool(""), nil, i == 0)
			}
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		got := strings.Join(made.Notes, "\n") + "\n" + string(made.Recipe.YAML)
		for _, want := range c.want {
			if !strings.Contains(got, want) || strings.Count(string(made.Recipe.YAML), "offered") != c.wantOffers {
				t.Errorf("%s: got %s, want %q and %d offers", name, got, want, c.wantOffers)
			}
		}
	}
}

func TestOneSentenceSaysWhatIsNotChecked(t *testing.T) {
	limits := map[inspection.ObjectMeasure]inspection.Range{
		inspection.MeasureLength:    {},
		inspection.MeasureGreyLevel: {},
	}
	rules := inspection.DetectorRules{
		Background: &inspection.Background{ForeignContrast: 30},
		Ranges:     []inspection.ObjectRanges{{Label: "nut", Limits: limits}},
	}
	if got := uncheckedNote(rules, []string{"nut"}); got != "" {
		t.Errorf("got %q, want no warning", got)
	}
	rules.Background.ForeignContrast = 0
	delete(limits, inspection.MeasureGreyLevel)
	got := uncheckedNote(rules, []string{"bolt", "nut"})
	for _, want := range []string{"foreign objects", "size of bolt, because", "grey level of bolt, nut"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
