package node_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	healthgrpc "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// editedRecipe returns the board recipe with a different reject_at threshold. A small change gives a new revision with
// the same verdicts.
func editedRecipe(rejectAt string) string {
	return strings.Replace(testutil.BoardRecipe(testutil.Boards), "reject_at: 0.49", "reject_at: "+rejectAt, 1)
}

// invalidRecipe is the board recipe with an out-of-range report_at on line 4.
var invalidRecipe = strings.Replace(testutil.BoardRecipe(testutil.Boards), "report_at: 0.05", "report_at: 5", 1)

// waitRevisionActive waits until a revision is active.
func waitRevisionActive(n *testutil.Node, revision int32) *assayv1.Recipe {
	n.T.Helper()
	var r *assayv1.Recipe
	testutil.Eventually(n.T, fmt.Sprintf("revision %d is active", revision), func() error {
		if r = n.Recipe(testutil.Boards); r.GetRef().GetRevision() != revision || !r.GetReady() {
			return fmt.Errorf("revision %d, ready %v, %q", r.GetRef().GetRevision(), r.GetReady(), r.GetMessage())
		}
		return nil
	})
	return r
}

// Editing a recipe must not interrupt inspection. The test makes five edits while a camera streams, and checks that the
// model inspects every frame.
func TestRecipeReloadsUnderARunningStream(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t)
	s := n.NewCamera("cam-1")
	ctx, stop := context.WithCancel(n.Context())
	defer stop()
	f := n.BadBoard(inspection.FormatJPEG)
	var tickets []*camera.Ticket
	sent := make(chan error, 1)
	go func() {
		for ctx.Err() == nil {
			ticket, err := s.Send(n.Context(), f)
			if err == nil {
				tickets = append(tickets, ticket)
				_, err = ticket.Verdict(ctx)
			}
			if err != nil && ctx.Err() == nil {
				sent <- err
				return
			}
		}
		sent <- nil
	}()
	digests := map[int]string{1: n.Recipe(testutil.Boards).GetRef().GetDigest()}
	for i := range 5 {
		n.WriteRecipe("boards.yaml", editedRecipe(fmt.Sprintf("0.4%d", i)))
		digests[i+2] = waitRevisionActive(n, int32(i+2)).GetRef().GetDigest()
	}
	last := n.Judge(n.NewCamera("cam-2"), f)
	stop()
	testutil.NoError(t, <-sent)
	count := map[int]int{}
	for _, ticket := range tickets {
		o := n.WaitAnswer(ticket)
		j := n.Result(o.Answer.ID).Judgements[0]
		count[j.Recipe.Revision]++
		if o.Source != inspection.SourceModel || o.Verdict != inspection.Fail {
			t.Errorf("frame %d: %v by %v, %q; want FAIL by the model", o.Frame.Key.Seq, o.Verdict, o.Source, o.Reason)
		}
		if j.Recipe.Digest == "" || j.Recipe.Digest != digests[j.Recipe.Revision] {
			t.Errorf("frame %d: revision %d with digest %s, want %s",
				o.Frame.Key.Seq, j.Recipe.Revision, j.Recipe.Digest, digests[j.Recipe.Revision])
		}
	}
	if r := last.Answer.Judgement.Recipe; r.Revision != 6 || r.Digest != digests[6] {
		t.Errorf("a frame after the last edit was judged under revision %d, want 6", r.Revision)
	}
	if len(count) < 3 {
		t.Errorf("%d frames were judged under the revisions %v: the stream did not see the switches",
			len(tickets), count)
	}
	if got := len(n.ListResults(inspection.Query{Camera: "cam-1", Limit: 1000})); got != len(tickets) {
		t.Errorf("%d results of %d frames", got, len(tickets))
	}
}

func TestInvalidRecipeEditKeepsThePreviousRevision(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, text string
		says       []string
	}{
		{"a number out of range", invalidRecipe, []string{"boards.yaml:4:", "report_at", "out of range"}},
		{"no YAML", "name: [", []string{"boards.yaml:"}},
		{
			"a template that is none",
			strings.Replace(testutil.BoardRecipe(testutil.Boards), "folder: templates", "folder: nowhere", 1),
			[]string{"boards.yaml", "reference.folder"},
		},
		{
			"a label that the model has not",
			strings.Replace(testutil.BoardRecipe(testutil.Boards), `"*":`, `scratch: {reject_at: 0.5}`+"\n"+`  "*":`,
				1),
			[]string{"boards.yaml is not used", "classes.scratch"},
		},
		{
			"a model that is not there",
			strings.Replace(testutil.BoardRecipe(testutil.Boards), "pcb-pair", "pcb-triple", 1),
			[]string{"boards.yaml is not used", "pcb-triple", "pcb-pair"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			n := testutil.StartNode(t, testutil.WithBoardModel(t))
			n.WriteRecipe("boards.yaml", c.text)
			testutil.Eventually(t, "the recipe says what is wrong", func() error {
				if r := n.Recipe(testutil.Boards); !testutil.ContainsAll(r.GetMessage(), c.says...) {
					return errors.New(r.GetMessage())
				}
				return nil
			})
			r := n.Recipe(testutil.Boards)
			if r.GetRef().GetRevision() != 1 || !r.GetReady() {
				t.Errorf("revision %d is active, ready %v; want 1, ready", r.GetRef().GetRevision(), r.GetReady())
			}
			if ready := n.Readiness(); !ready.Ready || !testutil.AnyContains(ready.Warnings, c.says...) {
				t.Errorf("/readyz says %+v, want ready with a warning", ready)
			}
			if s := n.Status(); !s.GetReady() || !testutil.AnyContains(s.GetWarnings(), c.says...) {
				t.Errorf("status warns of %q, want the fault", s.GetWarnings())
			}
			o := n.Judge(n.NewCamera("cam-1"), n.BadBoard(inspection.FormatPNG))
			if o.Verdict != inspection.Fail || o.Answer.Judgement.Recipe.Revision != 1 {
				t.Errorf("a frame is %v under revision %d, want FAIL under 1",
					o.Verdict, o.Answer.Judgement.Recipe.Revision)
			}
			n.WriteRecipe("boards.yaml", editedRecipe("0.48"))
			if r := waitRevisionActive(n, 2); r.GetMessage() != "" {
				t.Errorf("corrected, it still says %q", r.GetMessage())
			}
			if w := n.Readiness().Warnings; len(w) != 0 {
				t.Errorf("corrected, /readyz still warns of %q", w)
			}
		})
	}
}

// If a recipe file is invalid at start-up, the node must fall back to the last valid revision. Both the revision and
// its template images must come from the database.
func TestInvalidRecipeKeepsThePreviousRevisionAcrossARestart(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t, testutil.WithBoardModel(t))
	n.WriteRecipe("boards.yaml", editedRecipe("0.48"))
	before := waitRevisionActive(n, 2)
	n.Restart(func(c *config.Config) {
		n.WriteRecipe("boards.yaml", invalidRecipe)
		testutil.NoError(t, os.RemoveAll(filepath.Join(c.Recipes.Dir, "templates")))
	})
	n.WaitReady()
	r := n.Recipe(testutil.Boards)
	if r.GetRef().GetRevision() != 2 || r.GetRef().GetDigest() != before.GetRef().GetDigest() ||
		!r.GetRevision().GetTime().AsTime().Equal(before.GetRevision().GetTime().AsTime()) {
		t.Errorf("active is %v of %v, want %v of %v",
			r.GetRef(), r.GetRevision().GetTime().AsTime(), before.GetRef(), before.GetRevision().GetTime().AsTime())
	}
	says := []string{"boards.yaml", "report_at", "out of range"}
	if !testutil.ContainsAll(r.GetMessage(), says...) {
		t.Errorf("the recipe says %q, want %q", r.GetMessage(), says)
	}
	if w := n.Readiness().Warnings; !testutil.AnyContains(w, append(says, testutil.Boards)...) {
		t.Errorf("/readyz warns of %q, want %q", w, says)
	}
	o := n.Judge(n.NewCamera("cam-1"), n.BadBoard(inspection.FormatPNG))
	got := n.Result(o.Answer.ID).Judgements[0].Recipe
	if o.Verdict != inspection.Fail || got.Revision != 2 || got.Digest != before.GetRef().GetDigest() {
		t.Errorf("a frame is %v under %+v, want FAIL under %v", o.Verdict, got, before.GetRef())
	}
	n.WriteTemplates()
	n.WriteRecipe("boards.yaml", editedRecipe("0.47"))
	if r := waitRevisionActive(n, 3); r.GetMessage() != "" || len(n.Readiness().Warnings) != 0 {
		t.Errorf("corrected, it still says %q and warns of %q", r.GetMessage(), n.Readiness().Warnings)
	}
	o = n.Judge(n.NewCamera("cam-2"), n.BadBoard(inspection.FormatPNG))
	if got := o.Answer.Judgement.Recipe; o.Verdict != inspection.Fail || got.Revision != 3 {
		t.Errorf("a frame is %v under revision %d, want FAIL under 3", o.Verdict, got.Revision)
	}
}

func waitWarning(n *testutil.Node, texts ...string) {
	n.T.Helper()
	testutil.Eventually(n.T, fmt.Sprintf("a warning with %q", texts), func() error {
		if warnings := n.Status().GetWarnings(); !testutil.AnyContains(warnings, texts...) {
			return fmt.Errorf("%q", warnings)
		}
		return nil
	})
}

func TestFileRulesHoldAcrossRestarts(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t, testutil.WithBoardModel(t))
	restartWith := func(text string, wantRevision int32, wantReject float64) {
		t.Helper()
		n.Restart(func(*config.Config) {
			if n.WriteRecipe("boards.yaml", text); text == "" {
				removeRecipe(n, "boards.yaml")
			}
		})
		r := n.WaitReady().Recipe(testutil.Boards)
		if r.GetRef().GetRevision() != wantRevision || r.GetClasses()["*"].GetRejectAt() != wantReject {
			t.Fatalf("got %v, want revision %d with reject_at %g", r, wantRevision, wantReject)
		}
	}
	restartWith(editedRecipe("0.48"), 2, 0.48) // An edit made while the node was down becomes revision 2.

	n.MustAssay("recipes", "restore", testutil.Boards, "--by", "eve", "--reason", "false calls")
	restartWith(editedRecipe("0.48"), 3, 0.49) // The unchanged file must not undo the rollback.
	export := "assay recipes export boards --dir " + n.Config.Recipes.Dir
	if s := n.Status(); len(s.GetWarnings()) > 0 || !testutil.AnyContains(s.GetNotes(), "contains revision 2", export) {
		t.Errorf("got the warnings %q and the notes %q, want only a note", s.GetWarnings(), s.GetNotes())
	}

	restartWith(editedRecipe("0.9"), 3, 0.49) // An edit of the outdated file is refused.
	waitWarning(n, "the edit of boards.yaml is refused", "eve", export)
	// An edit of a freshly exported file is accepted.
	restartWith("# based on revision 3\n"+editedRecipe("0.47"), 4, 0.47)
	restartWith("", 4, 0.47)

	// Delete files.json, where the node remembers which recipe files it has read. It then behaves like a new node.
	records, err := filepath.Glob(n.DataPath("revisions", "*", "files.json"))
	testutil.NoError(t, err)
	n.Stop()
	testutil.NoError(t, os.Remove(records[0]))
	n.WriteRecipe("other.yaml", testutil.BoardRecipe("other"))
	restartWith(editedRecipe("0.9"), 4, 0.47)
	waitWarning(n, "boards.yaml is not used, because the plant already had other content")
	n.WaitRecipeReady("other")
}

func removeRecipe(n *testutil.Node, file string) {
	n.T.Helper()
	testutil.NoError(n.T, os.Remove(filepath.Join(n.Config.Recipes.Dir, file)))
}

// A node without recipes must keep running, and report what is missing. Each recipe has its own health status.
func TestHealthIsPerRecipe(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	n.Start()
	testutil.Eventually(t, "the node has looked for recipes", func() error {
		if r := n.Readiness(); r.Ready || !testutil.AnyContains(r.Reasons, "no recipe", "recipes.dir") {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
	if code, body := n.Get("/healthz"); code != 200 || body != "ok\n" {
		t.Errorf("/healthz: %d %q", code, body)
	}
	waitHealth(n, "", "NOT_SERVING")
	waitHealth(n, "recipe/boards", "NotFound")
	n.WriteRecipe("boards.yaml", strings.Replace(testutil.BoardRecipe(testutil.Boards), "pcb-pair", "pcb-triple", 1))
	waitHealth(n, "recipe/boards", "NOT_SERVING")
	testutil.Eventually(t, "/readyz says why", func() error {
		r := n.Readiness()
		if r.Ready || !testutil.AnyContains(r.Reasons, testutil.Boards, "unknown model", "pcb-triple") {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
	f := n.BadBoard(inspection.FormatPNG)
	o := n.Judge(n.NewCamera("cam-1"), f)
	if o.Verdict != inspection.Review || o.Reason != inspection.ReasonModelNotReady ||
		o.Source != inspection.SourceFallback {
		t.Errorf("a frame of a recipe without its model: %v, %q by %v; want its fallback REVIEW, MODEL_NOT_READY",
			o.Verdict, o.Reason, o.Source)
	}
	n.WriteRecipe("boards.yaml", testutil.BoardRecipe(testutil.Boards))
	waitHealth(n, "recipe/boards", "SERVING")
	waitHealth(n, "", "SERVING")
	n.WriteRecipe("other.yaml", strings.Replace(testutil.BoardRecipe("other"), "pcb-pair", "pcb-triple", 1))
	waitHealth(n, "recipe/other", "NOT_SERVING")
	waitHealth(n, "recipe/boards", "SERVING")
	waitHealth(n, "", "SERVING")
	r := waitRecipesLoaded(n)
	if !r.Ready || !testutil.AnyContains(r.Warnings, `"other"`, "unknown model", "pcb-triple") {
		t.Errorf("beside a recipe that judges /readyz says %+v, want ready, and a warning that names the other one", r)
	}
}

func waitHealth(n *testutil.Node, service, want string) {
	n.T.Helper()
	testutil.Eventually(n.T, fmt.Sprintf("health of %q is %s", service, want), func() error {
		resp, err := healthgrpc.NewHealthClient(n.Conn()).Check(n.Context(),
			&healthgrpc.HealthCheckRequest{Service: service})
		got := resp.GetStatus().String()
		if err != nil {
			got = status.Code(err).String()
		}
		if got != want {
			return errors.New(got)
		}
		return nil
	})
}
