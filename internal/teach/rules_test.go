package teach

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/models"
)

func seatProduct(r *inspection.Recipe) product {
	return product{
		model:   &models.Model{Ref: inspection.ModelRef{Name: "seat"}},
		recipes: map[string]*inspection.Recipe{r.Name: r},
	}
}

func TestNewVersionBringsItsThresholds(t *testing.T) {
	const head = "name: part\nmodel: seat\nbudget: 1s\nclasses: "
	for before, after := range map[string]string{
		`{"*": {review_at: 0.5}}`:                      `{"*": {review_at: 0.5}}`,
		`{anomaly: {review_at: 0.62, reject_at: 0.7}}`: `{"*": {review_at: 0.5}}`,
		`{"*": {review_at: 0.4}}`:                      `{"*": {review_at: 0.5}}`,
		`{"*": {reject_at: 0.6}}`:                      `{"*": {reject_at: 0.5, review_at: 0.5}}`,
	} {
		text := []byte(head + before)
		r, err := recipe.Parse("part", text, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range seatProduct(r).ruleChanges(inspection.NeverReject, true) {
			text, err = recipe.ChangeRule(text, c)
		}
		if err != nil || string(text) != head+after {
			t.Errorf("%s: got %s and %v, want %s", before, text, err, after)
		}
	}
}

func TestNewVersionChangesOnlyTheRulesOfItsTool(t *testing.T) {
	p := seatProduct(toolsRecipe(t))
	changes := p.ruleChanges(inspection.NeverReject, true)
	if len(changes) != 1 {
		t.Fatalf("got %+v, want one change", changes)
	}
	text, err := recipe.ChangeRule([]byte(toolsText), changes[0])
	if err != nil {
		t.Fatal(err)
	}
	edited, err := recipe.Parse("part.yaml", text, nil)
	if err != nil {
		t.Fatal(err)
	}
	if tools := edited.Tools; tools["screws"].Classes["*"].ReviewAt != 0.5 ||
		tools["seal"].Classes["anomaly"].ReviewAt != 0.7 {
		t.Errorf("got %+v, want 0.5 for all classes of screws, and the seal as it was", tools)
	}
	if rules := p.recipes["part"].Tools["screws"].Classes; len(rules) != 1 || rules["anomaly"].ReviewAt != 0.6 {
		t.Errorf("the active recipe has become %+v", rules)
	}
}

func TestToolWithAPinnedVersionKeepsItsRules(t *testing.T) {
	p := seatProduct(toolsRecipe(t))
	seal := p.recipes["part"].Tools["seal"]
	seal.Model = inspection.ModelSelector{Name: "seat", Version: "1"}
	p.recipes["part"].Tools["seal"] = seal
	if got := p.ruleChanges(inspection.NeverReject, false); len(got) != 1 || got[0].Class != "screws/anomaly" {
		t.Errorf("got %+v, want only the rule of screws", got)
	}
}
