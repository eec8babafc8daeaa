package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestUnfinishedProductIsKeptAndRefusesAStaleSave(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t)
	save := func(name, yaml, base string) int {
		body := fmt.Sprintf(
			`{"edited": {"yaml": %q, "templates": [{"name": "part.png", "data": "AAEC"}]}, "by": "Li"%s}`,
			yaml,
			base,
		)
		return n.Call(http.MethodPost, "/v1/unfinished-products/"+name, body, nil)
	}
	for _, step := range []struct {
		name, yaml, base string
		want             int
	}{
		{"lid", "name: [", `, "base": 0`, http.StatusOK},
		{"lid", "begun twice", `, "base": 0`, http.StatusPreconditionFailed},
		{"lid", "second", `, "base": 1`, http.StatusOK},
		{"lid", "from a stale tab", `, "base": 1`, http.StatusPreconditionFailed},
		{"lid", "without a revision", "", http.StatusOK},
		{"lid", strings.Repeat("x", 300_000), "", http.StatusBadRequest},
		{testutil.Boards, "exists already", "", http.StatusPreconditionFailed},
	} {
		if got := save(step.name, step.yaml, step.base); got != step.want {
			t.Errorf("%.20s: got status %d, want %d", step.yaml, got, step.want)
		}
	}
	n.Restart()
	var list assayv1.ListUnfinishedProductsResponse
	n.MustCall(http.MethodGet, "/v1/unfinished-products", "", &list)
	if all := list.GetProducts(); len(all) != 1 || all[0].GetEdited().GetYaml() != "without a revision" {
		t.Fatalf("got %v, want the last saved text", all)
	}
	template := list.GetProducts()[0].GetEdited().GetTemplates()[0]
	if _, data := n.Get("/v1/templates/" + template.GetSha256()); data != "\x00\x01\x02" {
		t.Errorf("got the template %q, want the saved bytes", data)
	}
	n.MustCall(http.MethodPost, "/v1/unfinished-products/lid/remove", `{"by": "Li"}`, nil)
	if got := save("lid", "after the removal", `, "base": 3`); got != http.StatusPreconditionFailed {
		t.Errorf("saving a removed product: got status %d, want a conflict", got)
	}
}
