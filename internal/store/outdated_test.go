package store_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil/poll"
)

// revise adds a configuration revision. For simplicity, the body also serves as the digest.
func revise(
	t *testing.T,
	s *store.Store,
	kind inspection.RevisionKind,
	name, body string,
	base int,
) inspection.ConfigRevision {
	t.Helper()
	change := inspection.ConfigChange{
		Kind:   kind,
		Name:   name,
		Base:   base,
		Digest: body,
		Body:   []byte(body),
		Author: "anna",
		Reason: "a test",
	}
	var added []inspection.ConfigRevision
	var err error
	// Retry, because the database may just have been restarted.
	poll.Until(t, "the node reaches the database", func() error {
		if added, err = s.AddRevisions(t.Context(), change); errors.Is(err, inspection.ErrNotReady) {
			return err
		}
		return nil
	})
	noError(t, err)
	return added[0]
}

func TestIntegrationPassByAReplacedRevisionDoesNotCount(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := startNode(t, db, "a")
	const recipe, activation = inspection.RevisionRecipe, inspection.RevisionActivation
	loose := revise(t, a.store, recipe, "board", "model: net # loose", 0)
	pinned := revise(t, a.store, recipe, "pinned", "model: net@1", 0)
	revise(t, a.store, activation, "net", "1", 0)
	pass := func(serial string, by inspection.ConfigRevision, version string) {
		e := entryAt("A", serial, good)
		e.Judgement.Node = "a"
		e.Judgement.Recipe = inspection.RecipeRef{Name: by.Name, Revision: by.Number, Digest: by.Digest}
		e.Judgement.Model = inspection.ModelRef{Name: "net", Version: version, Digest: version}
		if strings.Contains(version, inspection.ModelSeparator) {
			e.Judgement.Model.Name = "net+other"
		}
		a.commit(e)
	}
	// date backdates all revisions of a recipe or model, so that they became active `hours` hours ago.
	date := func(name string, hours int) {
		now := int64(a.store.Now())
		execShared(t, db, fmt.Sprintf("UPDATE config_revisions SET since = %d WHERE name = '%s'",
			now-int64(hours)*3600e6, name))
	}

	pass("BEFORE", loose, "1")
	strict := revise(t, a.store, recipe, "board", "model: net # strict", 1)
	a.answers("A", "BEFORE", yes)
	date("board", 1)
	pass("OLD-RECIPE", loose, "1")
	pass("NEW-RECIPE", strict, "1")
	a.answers("A", "OLD-RECIPE", `node a judged it by revision 1 of recipe "board"`)
	a.answers("A", "NEW-RECIPE", yes)
	called := entryAt("A", "OLD-FAIL", bad)
	called.Judgement.Recipe.Digest = loose.Digest
	a.commit(called)
	a.eventually("a false call", func() error {
		cleared := inspection.Disposition{ID: "1", Kind: inspection.FalseCall, DefectID: 1, Operator: "op"}
		_, err := a.store.Dispose(t.Context(), called.Key.ID(), cleared)
		return err
	})
	a.answers("A", "OLD-FAIL", "must be measured again")

	revise(t, a.store, activation, "net", "2", 1)
	// A node may keep using the old model for a grace period after a new one is activated. Date the activation in the
	// future to stay within that period.
	date("net", -1)
	pass("IN-GRACE", strict, "1")
	a.answers("A", "IN-GRACE", yes)
	date("net", 1)
	pass("OLD-MODEL", strict, "1")
	pass("NEW-MODEL", strict, "2")
	pass("PINNED", pinned, "1")
	a.answers("A", "OLD-MODEL", "judged it by model net@1")
	a.answers("A", "NEW-MODEL", yes)
	a.answers("A", "PINNED", yes)

	// If a recipe uses several models, the version of each model is checked.
	const tools = "tools: {a: {model: net%s}, b: {model: other}}"
	following := revise(t, a.store, recipe, "tools", fmt.Sprintf(tools, ""), 0)
	pinning := revise(t, a.store, recipe, "pinning", fmt.Sprintf(tools, "@1"), 0)
	revise(t, a.store, activation, "other", "7", 0)
	date("other", 1)
	pass("OLD-FIRST", following, "1+7")
	pass("NEW-BOTH", following, "2+7")
	pass("PINNED-FIRST", pinning, "1+7")
	pass("OLD-SECOND", pinning, "1+6")
	a.answers("A", "OLD-FIRST", "judged it by model net@1, other@7")
	a.answers("A", "NEW-BOTH", yes)
	a.answers("A", "PINNED-FIRST", yes)
	a.answers("A", "OLD-SECOND", "must be measured again")

	pass("ROLLED-BACK", loose, "2")
	a.answers("A", "ROLLED-BACK", "must be measured again")
	revise(t, a.store, recipe, "board", loose.Digest, 2)
	a.answers("A", "ROLLED-BACK", yes)
}

func TestIntegrationPassByAReplacedCalibrationDoesNotCount(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := startNode(t, db, "a")
	before := entryAt("A", "BEFORE", good)
	before.Frame.Calibration = 1
	a.commit(before)
	// The second calibration replaces the first, whereas the third is for another product.
	for base, name := range []string{"", "", "tall"} {
		_, err := a.store.AddRevisions(t.Context(), inspection.ConfigChange{
			Kind:   inspection.RevisionCalibration,
			Name:   before.Key.CameraName().String(),
			Base:   base,
			Digest: fmt.Sprintf("%064d%s", base, name),
			Body:   []byte("{}"),
			Author: "Li",
			Reason: "a test",
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	a.answers("A", "BEFORE", yes)
	execShared(t, db, "UPDATE config_revisions SET since = since - 3600000000")
	for revision, want := range []string{yes, "an earlier calibration", yes, yes} {
		e := entryAt("A", fmt.Sprint("BY-", revision), good)
		e.Frame.Calibration = revision
		a.commit(e)
		a.answers("A", e.Frame.Serial, want)
	}
}
