package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// changeEvery is the interval between the recipe changes that run throughout each scenario.
const changeEvery = time.Second

// recipeChanges collects the recipe revisions that nodes have acknowledged, so that the final audit can check that none
// was lost.
type recipeChanges struct {
	mu        sync.Mutex
	confirmed []*assayv1.Revision
}

// changeRecipes keeps editing recipes through random nodes. Each edit only adds a numbered YAML comment, so verdicts
// are unaffected, but the test can tell if two edits get the same revision number.
func (p *plant) changeRecipes() {
	for count := 0; syncutil.Sleep(p.ctx, p.scenario.interval(changeEvery)); count++ {
		n := p.nodes[rand.N(len(p.nodes))]
		cameras := 1 + rand.N(len(views))
		var seen assayv1.GetRecipeResponse
		if n.get(fmt.Sprintf("/v1/recipes/views-%d/revisions/0", cameras), time.Second).decode(&seen) != nil {
			continue
		}
		change := fmt.Sprintf(`{"yaml": %q, "base": %d, "by": "chaos", "reason": "a change under faults"}`,
			fmt.Sprintf("%s# change %d\n", recipeText(cameras), count), seen.GetRecipe().GetRef().GetRevision())
		r := n.call(http.MethodPost, "/v1/recipes", change, 2*time.Second)
		var applied assayv1.ApplyRecipeResponse
		if r.status == http.StatusOK && r.decode(&applied) == nil {
			p.changes.mu.Lock()
			p.changes.confirmed = append(p.changes.confirmed, applied.GetRevision())
			p.changes.mu.Unlock()
		}
	}
}

// auditRecipes checks that no recipe revision was lost. Node a must have every revision that a node acknowledged or
// that a result refers to. Missing revisions are counted in row.Lost, and revision numbers that were used twice in
// row.Twice.
func (p *plant) auditRecipes(results []*assayv1.Result, row *Row) {
	p.changes.mu.Lock()
	named := map[recipeRef]bool{}
	for _, r := range p.changes.confirmed {
		named[recipeRef{r.GetName(), r.GetNumber(), r.GetDigest()}] = true
	}
	row.RecipeChanges = len(p.changes.confirmed)
	p.changes.mu.Unlock()
	if row.RecipeChanges == 0 {
		p.must(errors.New("no change of a recipe was confirmed"))
	}
	for _, result := range results {
		for _, j := range result.GetJudgements() {
			if r := j.GetRecipe(); r.GetRevision() != 0 {
				named[recipeRef{r.GetName(), r.GetRevision(), r.GetDigest()}] = true
			}
		}
	}

	histories := map[string]map[int32]string{}
	for r := range named {
		if histories[r.name] == nil {
			histories[r.name] = p.a.recipeHistory(r.name)
		}
		switch digest := histories[r.name][r.number]; digest {
		case r.digest:
		case "":
			row.Lost++
			row.notef("revision %d of recipe %s is lost", r.number, r.name)
		default:
			row.Twice++
			row.notef("revision %d of recipe %s was %.12s, and is %.12s", r.number, r.name, r.digest, digest)
		}
	}
}

type recipeRef struct {
	name   string
	number int32
	digest string
}

// recipeHistory returns a map from each revision number of the named recipe to that revision's digest.
func (n *node) recipeHistory(name string) map[int32]string {
	var history assayv1.ListRecipeRevisionsResponse
	n.plant.must(n.get("/v1/recipes/revisions", waitTimeout).decode(&history))
	digests := map[int32]string{}
	for _, r := range history.GetRevisions() {
		if r.GetName() == name {
			digests[r.GetNumber()] = r.GetDigest()
		}
	}
	return digests
}
