package recipe_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

const withoutShare = "name: a\nmodel: m\nbudget: 1s\nfallback: REVIEW\nclasses:\n  \"*\": {review_at: 0.5} # mine"

func TestSetReviewShareKeepsTheLayout(t *testing.T) {
	const flow = "name: a, model: m, budget: 1s, fallback: REVIEW, classes: {a: {review_at: 0.5}}}"
	crlf := strings.ReplaceAll(withoutShare+"\n", "\n", "\r\n")
	for text, want := range map[string]string{
		withoutShare: withoutShare + "\nreview_share: 2.57%\n",
		crlf:         crlf + "review_share: 2.57%\r\n",
		"# 5%\nreview_share: '5%' # 5%\n" + withoutShare: "# 5%\nreview_share: '2.57%' # 5%\n" + withoutShare,
		"{" + flow: "{review_share: 2.57%, " + flow,
	} {
		if got, err := recipe.SetReviewShare([]byte(text), 0.0257); string(got) != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
	if _, err := recipe.SetReviewShare([]byte(withoutShare+"\n...\n"), 0.1); !errors.Is(err, recipe.ErrLayout) {
		t.Errorf("after the end of the document: got %v, want ErrLayout", err)
	}
}

func TestSplitDigestSeparatesThresholdsFromChecks(t *testing.T) {
	const text = withoutShare + "\ntools: {t: {classes: {a: {review_at: 0.3, min_size_px: 4}}}}\n"
	checks, limits := recipe.SplitDigest(inspection.ConfigRevision{Body: []byte(text)})
	for _, c := range []struct {
		from, to       string
		checks, limits bool
	}{
		{"mine", "yours", false, false},
		{"0.5", "0.5, reject_at: 0.7", false, true},
		{"0.3", "0.4", false, true},
		{"budget", "review_share: 1%\nbudget", false, true},
		{"px: 4", "px: 5", true, false},
	} {
		a, b := recipe.SplitDigest(inspection.ConfigRevision{Body: []byte(strings.Replace(text, c.from, c.to, 1))})
		if (a != checks) != c.checks || (b != limits) != c.limits {
			t.Errorf("%q: checks changed: %t, thresholds changed: %t", c.to, a != checks, b != limits)
		}
	}
	withTemplate := inspection.ConfigRevision{Body: []byte(text), Attachments: []inspection.Attachment{{Key: "k"}}}
	if got, _ := recipe.SplitDigest(withTemplate); got == checks {
		t.Error("a template does not count as a change of the checks")
	}
}
