package server_test

import (
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestRecipesOverHTTP(t *testing.T) {
	ts := startServer(t, nil)
	var list assayv1.ListRecipesResponse
	_, text := ts.get(t, "/v1/recipes")
	if protojson.Unmarshal([]byte(text), &list) != nil || len(list.Recipes) != 2 || len(list.Problems) != 1 {
		t.Errorf("got %s, want two recipes and a problem", text)
	}
	for _, revision := range []string{"3", "0"} {
		var one assayv1.GetRecipeResponse
		_, text := ts.get(t, "/v1/recipes/pcb/revisions/"+revision)
		if err := protojson.Unmarshal([]byte(text), &one); err != nil || one.Yaml == "" {
			t.Fatalf("got %s, %v; want revision 3 with its text", text, err)
		}
		r := one.Recipe
		class := r.Classes["open"]
		if r.Ref.Revision != 3 || class.GetRejectAt() != 0.6 || class.GetReviewAt() != 0.3 ||
			class.GetSeverity() != 4 || class.GetCode() != "E7" || class.GetLabels()["zh-CN"] != "开路" {
			t.Errorf("got class %v, want the recipe's", class)
		}
		if r.PxPerMm["*"] != 20 || len(r.Regions) != 1 || !r.Regions[0].Exclude || r.Regions[0].Polygon[0].Y != 2 {
			t.Errorf("got %v and regions %v, want the recipe's", r.PxPerMm, r.Regions)
		}
	}
	for path, want := range map[string]int{
		"/v1/recipes/pcb/revisions/x":                   400,
		"/v1/recipes/pcb/revisions/-1":                  400,
		"/v1/recipes/pcb/revisions/9":                   404,
		"/v1/recipes/pcb/revisions/x/references/a":      400,
		"/v1/recipes/pcb/revisions/-1/references/a":     400,
		"/v1/recipes/pcb/revisions/3/references/a":      404,
		"/v1/recipes/pcb/revisions/7/references/a%2Fb":  404,
		"/v1/recipes/cold/revisions/3/references/a%2Fb": 404,
	} {
		if resp, text := ts.get(t, path); resp.StatusCode != want {
			t.Errorf("%s: got %d %s, want %d", path, resp.StatusCode, text, want)
		}
	}
}

func TestReferencesOverHTTP(t *testing.T) {
	ts := startServer(t, nil)
	for revision, cached := range map[string]string{
		"3": "private, max-age=31536000, immutable",
		"0": "private, no-cache",
	} {
		path := "/v1/recipes/pcb/revisions/" + revision + "/references/a%2Fb"
		resp, text := ts.get(t, path)
		h := resp.Header
		if resp.StatusCode != 200 || text != "image" || h.Get("Content-Type") != "image/png" ||
			h.Get("Cache-Control") != cached {
			t.Errorf("revision %s: got %d %q %v, want the image as PNG, cached %q",
				revision, resp.StatusCode, text, h, cached)
		}
		if resp, _ := ts.get(t, path, "If-None-Match", resp.Header.Get("ETag")); resp.StatusCode != 304 {
			t.Errorf("revision %s again: got %d, want 304", revision, resp.StatusCode)
		}
	}
}

func TestApplyRecipeJoinsThePiecesOfATemplate(t *testing.T) {
	ts := startServer(t, nil)
	stream, err := assayv1.NewRecipeServiceClient(ts.conn).ApplyRecipe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	stream.Send(&assayv1.ApplyRecipeRequest{Yaml: "name: pcb", Base: 3, By: "ann", Reason: "why"})
	for _, piece := range [][2]string{{"top.png", "ab"}, {"top.png", "cd"}, {"side.jpg", "ef"}} {
		file := &assayv1.TemplateFile{Name: piece[0], Data: []byte(piece[1])}
		stream.Send(&assayv1.ApplyRecipeRequest{Templates: []*assayv1.TemplateFile{file}})
	}
	resp, err := stream.CloseAndRecv()
	if r := resp.GetRevision(); err != nil || r.GetNumber() != 4 || r.GetReason() != "top=abcd;side=ef;" {
		t.Errorf("got %v, %v; want base 3 and two templates", resp, err)
	}
}

func TestRecipeChangesOverHTTP(t *testing.T) {
	ts := startServer(t, nil)
	for _, c := range []struct {
		path, body string
		want       int
	}{
		{"", `{"yaml": "name: pcb", "by": "ann", "reason": "why"}`, 200},
		{"", `{"yaml": "name: pcb", "by": "ann"}`, 200}, // The catalog decides whether a reason is needed.
		{"", `{"by": "ann", "reason": "why"}`, 400},
		{"", `{"yaml": "name: pcb", "by": "ann", "reason": "why", "templates": [{"name": "../a.png"}]}`, 400},
		{"/pcb/retire", `{"by": "ann", "reason": "why"}`, 400},
		{"/pcb/retire", `{"by": "ann", "reason": "why", "base": 2}`, 412},
	} {
		if got, body := ts.do(t, "POST", "/v1/recipes"+c.path, c.body); got != c.want {
			t.Errorf("%s %s: got %d %s, want %d", c.path, c.body, got, body, c.want)
		}
	}
}
