package store

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
)

// ChangeGrace is the time that nodes have to switch to a new recipe revision or model version. A node that is cut off
// from the database may take longer. The interlock refuses any part that is still judged with the old version after
// this time.
const ChangeGrace = 3 * time.Second

// outdatedJudgement describes a judgement made with a recipe revision, model version or calibration that had already
// been replaced.
type outdatedJudgement struct {
	node           string
	recipe         inspection.RecipeRef
	model          inspection.ModelRef
	recipeReplaced bool
	modelsReplaced string // names of the replaced models, joined by inspection.ModelSeparator
	recipeYAML     []byte
	recalibrated   bool // the camera's calibration had been replaced
}

// isReplaced returns an SQL condition that tests whether a version of a recipe or model is outdated. The version is
// outdated if it was replaced before the given time and has not been active since. The arguments name, digest and
// instant are SQL expressions.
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

// hasMember returns an SQL condition that holds if `member` is one of the values in `list`, which are joined by
// inspection.ModelSeparator. Both arguments are SQL expressions.
func hasMember(list, member string) string {
	const framed = "'" + inspection.ModelSeparator + "' || %s || '" + inspection.ModelSeparator + "'"
	list = fmt.Sprintf(framed, list)
	return fmt.Sprintf("replace(%[1]s, %[2]s, '') <> %[1]s", list, fmt.Sprintf(framed, member))
}

// replacedModels returns SQL that finds which of a judgement's models had been replaced by another version before the
// given time. The judgement must have the alias j. The SQL yields the models' names joined into one string, or an empty
// string.
func replacedModels(instant string) string {
	// This subquery is only for judgements that used several models. It is slow, because it scans every past model
	// activation.
	several := fmt.Sprintf(`(SELECT coalesce(string_agg(a.name, '%[1]s'), '') FROM config_revisions a
		WHERE a.kind = '%[2]s' AND a.since < %[3]s AND %[4]s AND NOT %[5]s
		AND NOT EXISTS (SELECT 1 FROM config_revisions c WHERE c.kind = a.kind AND c.name = a.name
			AND c.revision > a.revision AND (c.since < %[3]s OR %[6]s)))`,
		inspection.ModelSeparator,
		inspection.RevisionActivation,
		instant,
		hasMember("j.model_name", "a.name"),
		hasMember("j.model_digest", "a.digest"),
		hasMember("j.model_digest", "c.digest"),
	)
	return fmt.Sprintf("(CASE WHEN replace(j.model_name, '%s', '') <> j.model_name THEN %s WHEN %s THEN j.model_name "+
		"ELSE '' END)",
		inspection.ModelSeparator,
		several,
		isReplaced(inspection.RevisionActivation, "j.model_name", "j.model_digest", instant),
	)
}

// isRecalibrated returns the SQL condition that the calibration of the frame f had been replaced by a newer one of the
// same name before the given time. The digest column contains a 64-digit hash followed by that name.
func isRecalibrated(instant string) string {
	return fmt.Sprintf(`EXISTS (SELECT 1 FROM config_revisions used, config_revisions c
		WHERE used.kind = '%s' AND used.name = f.camera AND used.revision = f.calibration
		AND c.kind = used.kind AND c.name = used.name AND c.revision > used.revision
		AND substr(c.digest, 65) = substr(used.digest, 65) AND c.since < %s)`,
		inspection.RevisionCalibration, instant)
}

// outdatedFrameColumns is the select list of the frames f for outdatedJudgements.
const outdatedFrameColumns = "r.n, r.calibration, r.line || '/' || r.station || '/' || r.camera AS camera"

// outdatedJudgements returns the SQL that joins the frames f with those of their judgements j that used something which
// had been replaced before the given time.
func outdatedJudgements(d Dialect, instant string) string {
	return d.LookupJoin("judgements", "j", "j.n "+JudgementsOf("f.n")) +
		" WHERE j.source = 'model' AND j.role <> 'rejudge' AND (" + isRecalibrated(instant) + " OR " +
		isReplaced(inspection.RevisionRecipe, "j.recipe_name", "j.recipe_digest", instant) + " OR " +
		replacedModels(instant) + " <> '')"
}

// mayBeOutdated returns an SQL condition that holds for every run p that readOutdated refuses.
func mayBeOutdated(d Dialect) string {
	const ofRun = " AND r.received BETWEEN p.first AND p.last AND r.part = p.n"
	const frames = "SELECT " + outdatedFrameColumns + " FROM results r WHERE "
	received := d.JSONAggregate("max", "p.run_order", "sources", "r")
	from := "(" + frames + "r.n = p.n AND p.serial = '' AND p.run_id = ''" +
		" UNION ALL " + frames + "r.serial = p.serial AND r.serial <> '' AND p.serial <> ''" + ofRun +
		" UNION ALL " + frames + "r.run_id = p.run_id AND r.run_id <> '' AND p.serial = ''" + ofRun + ") f"
	times := fmt.Sprintf("(SELECT %s - %d AS instant OFFSET 0) t", received, ChangeGrace.Microseconds())
	return hasRow(times + " CROSS JOIN " + from + outdatedJudgements(d, "t.instant"))
}

// readOutdated returns a query that sets *fact to a refusal if `run` was inspected with an outdated recipe, model or
// calibration. Outdated means replaced more than ChangeGrace before the run's images arrived.
//
// The query also covers frames that failed, because their parts can still pass: an operator may overrule a FAIL, and a
// failed panel may contain good boards.
func readOutdated(d Dialect, run *runRow, fact *interlock.Fact) batchedRead {
	frames, args := run.framesClause(d)
	_, received := run.Order.StartTimes()
	args = append(args, int64(received.Add(-ChangeGrace)))
	instant := d.Placeholder(len(args))
	recipeReplaced := isReplaced(inspection.RevisionRecipe, "j.recipe_name", "j.recipe_digest", instant)
	modelsReplaced := replacedModels(instant)
	recipeYAML := fmt.Sprintf(`(SELECT c.body FROM config_revisions c
		WHERE c.kind = '%s' AND c.name = j.recipe_name AND c.revision = j.recipe_revision)`, inspection.RevisionRecipe)
	recalibrated := isRecalibrated(instant)
	from := fmt.Sprintf("(SELECT %s FROM %s LIMIT %d) f", outdatedFrameColumns, frames, maxPartResults) +
		outdatedJudgements(d, instant)

	return SelectRows(func(o *outdatedJudgement) []Column {
		return []Column{
			{"j.node", &o.node},
			{"j.recipe_name", &o.recipe.Name},
			{"j.recipe_revision", &o.recipe.Revision},
			{"j.model_name", &o.model.Name},
			{"j.model_version", &o.model.Version},
			{recipeReplaced, &o.recipeReplaced},
			{modelsReplaced, &o.modelsReplaced},
			{recipeYAML, &o.recipeYAML},
			{recalibrated, &o.recalibrated},
		}
	}, from, args...).then(func(found []outdatedJudgement) {
		*fact = interlock.Clear()
		for _, o := range found {
			if o.recipeReplaced || o.recalibrated || o.followsReplacedModel() {
				*fact = interlock.Refuse(o.doubt())
			}
		}
	})
}

// followsReplacedModel reports whether activating a new model version has made the judgement outdated. That is so if
// the recipe follows the model's active version ("pcb") instead of pinning one ("pcb@1").
func (o outdatedJudgement) followsReplacedModel() bool {
	type tool struct{ Model string }
	var recipe struct {
		Model string
		Tools map[string]tool
	}
	if yaml.Unmarshal(o.recipeYAML, &recipe) != nil || len(recipe.Tools) == 0 {
		return !strings.Contains(recipe.Model, "@")
	}
	replaced := strings.Split(o.modelsReplaced, inspection.ModelSeparator)
	return slices.ContainsFunc(slices.Collect(maps.Values(recipe.Tools)), func(t tool) bool {
		return slices.Contains(replaced, t.Model)
	})
}

func (o outdatedJudgement) doubt() string {
	by := "model " + o.model.Label()
	if o.recalibrated {
		by = "an earlier calibration"
	}
	if o.recipeReplaced {
		by = fmt.Sprintf("revision %d of recipe %q", o.recipe.Revision, o.recipe.Name)
	}
	return fmt.Sprintf("node %s judged it by %s, which had already been replaced: it must be measured again",
		o.node, by)
}
