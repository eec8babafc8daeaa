package server_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/api"
)

// lineTestSets has one item in each set, from the line that the set is named after. It finds nothing to change.
type lineTestSets struct{ api.TestSets }

func (lineTestSets) List(context.Context, string, []string) ([]inspection.TestSet, error) {
	return nil, nil
}

func (lineTestSets) Get(context.Context, string, []string) (inspection.TestSet, []inspection.TestItem, error) {
	return inspection.TestSet{}, nil, inspection.ErrNotFound
}

func (lineTestSets) Item(_ context.Context, set, id string) (inspection.TestItem, error) {
	it := inspection.TestItem{ID: id, Result: inspection.ResultID(id)}
	it.Frame.Key.Line = set
	it.Image.State = inspection.ImageKept
	return it, nil
}

func (lineTestSets) Image(context.Context, inspection.ImageInfo) (inspection.Image, error) {
	return inspection.Image{Data: inspection.NewBuffer(nil, []byte("image"))}, nil
}

func (lineTestSets) Remove(context.Context, inspection.TestSetChange, []string) (int, error) {
	return 0, inspection.ErrNotFound
}

func (lineTestSets) Delete(context.Context, inspection.TestSetChange) (int, error) {
	return 0, inspection.ErrNotFound
}

func TestTestImagesOfOtherLinesAreHidden(t *testing.T) {
	secure := startSecureServer(t)
	key := secure.createKey(t, access.Principal{Name: "anna", Role: access.Reviewer, Lines: []string{"L3"}})
	for path, want := range map[string]int{
		"L3/items/ID/image":       http.StatusOK,
		"L4/items/ID/image":       http.StatusNotFound,
		"L4/items/ID/view":        http.StatusNotFound,
		"L4/items/ID/tiles/0/0_0": http.StatusNotFound,
	} {
		url := "https://" + secure.HTTPAddr() + "/v1/testsets/" + strings.Replace(path, "ID", strings.Repeat("a", 32),
			1)
		req, err := http.NewRequestWithContext(testContext(t), http.MethodGet, url, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.SetBasicAuth("anna", key)
		resp, err := secure.client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%s: got %d, want %d", path, resp.StatusCode, want)
		}
	}
}
