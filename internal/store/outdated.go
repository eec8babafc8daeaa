package store

import (
	"fmt"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// ChangeGrace is the time within which a new recipe revision or an activation must have reached a node. What a node
// passes later by the replaced one does not pass the interlock. That happens where it is cut off from the database.
const ChangeGrace = 3 * time.Second

// outdatedPass is a PASS whose recipe revision or model version was no longer the active one.
type outdatedPass struct {
	node           string
	recipe         inspection.RecipeRef
	model          inspection.ModelRef
	recipeReplaced bool
	recipeYAML     []byte
}

// isReplaced is SQL for whether content with a digest was replaced before an instant, and has not been active since.
func isReplaced(kind inspection.RevisionKind, name, digest, instant string) string {
	revisions := fmt.Sprintf("config_revisions c WHERE c.kind = '%s' AND c.name = %s", kind, name)
	return fmt.Sprintf(
		`(coalesce((SELECT c.digest FROM %[1]s AND c.since < %[3]s ORDER BY c.revision DESC LIMIT 1), %[2]s)
		<> %[2]s AND NOT EXISTS (SELECT 1 FROM %[1]s AND c.since >= %[3]s AND c.digest = %[2]s))`,
		revisions,
		digest,
		instant,
	)
}

// readOutdatedPasses is a read that puts a run in doubt if one of its frames was passed by a recipe revision or model
// version that had been replaced ChangeGrace before the run reached its node.
func readOutdatedPasses(d dialect, p *partRow) batchedRead {
	frames, args := p.framesClause(d)
	_, received := p.Order.StartTimes()
	args = append(args, int64(received.Add(-ChangeGrace)))
	instant := d.placeholder(len(args))
	recipeReplaced := isReplaced(inspection.RevisionRecipe, "j.recipe_name", "j.recipe_digest", instant)
	modelReplaced := isReplaced(inspection.RevisionActivation, "j.model_name", "j.model_digest", instant)
	recipeYAML := fmt.Sprintf(`(SELECT c.body FROM config_revisions c
		WHERE c.kind = '%s' AND c.name = j.recipe_name AND c.revision = j.recipe_revision)`, inspection.RevisionRecipe)
	from := fmt.Sprintf("(SELECT r.n FROM %s LIMIT %d) f", frames, maxPartResults) +
		d.lookupJoin("judgements", "j", "j.n "+judgementsOf("f.n")) +
		" WHERE j.verdict = 'PASS' AND (" + recipeReplaced + " OR " + modelReplaced + ")"

	return selectRows(func(o *outdatedPass) []column {
		return []column{
			{"j.node", &o.node},
			{"j.recipe_name", &o.recipe.Name},
			{"j.recipe_revision", &o.recipe.Revision},
			{"j.model_name", &o.model.Name},
			{"j.model_version", &o.model.Version},
			{recipeReplaced, &o.recipeReplaced},
			{recipeYAML, &o.recipeYAML},
		}
	}, from, args...).then(func(passes []outdatedPass) {
		for _, o := range passes {
			if o.recipeReplaced || !o.pinsVersion() {
				p.InDoubt = o.doubt()
			}
		}
	})
}

// pinsVersion reports whether the recipe names a version of its model, so that activations do not concern it.
func (o outdatedPass) pinsVersion() bool {
	var recipe struct{ Model string }
	return yaml.Unmarshal(o.recipeYAML, &recipe) == nil && strings.Contains(recipe.Model, "@")
}

func (o outdatedPass) doubt() string {
	by := fmt.Sprintf("model %s@%s", o.model.Name, o.model.Version)
	if o.recipeReplaced {
		by = fmt.Sprintf("revision %d of recipe %q", o.recipe.Revision, o.recipe.Name)
	}
	return fmt.Sprintf("node %s passed it by %s, and did not know that this was replaced: it must be measured again",
		o.node, by)
}
