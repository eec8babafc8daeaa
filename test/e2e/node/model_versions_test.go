package node_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/modeltest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// shippedFiles returns the files of the built-in model, including its self-test images. The note is appended to the
// manifest as a comment, so that each note gives a different digest.
//
// The argument `without` lists manifest sections to omit. For example, omitting "variants" halves the activation time.
func shippedFiles(t testing.TB, note string, without ...string) map[string][]byte {
	t.Helper()
	dir := testutil.RepoPath("models/pcb-pair/1")
	manifest := models.WithoutSections(testutil.ReadFile(t, filepath.Join(dir, "model.yaml")), without...)
	m, err := models.ParseManifest("model.yaml", manifest)
	testutil.NoError(t, err)
	out := map[string][]byte{}
	for _, name := range m.Files() {
		out[name] = testutil.ReadFile(t, filepath.Join(dir, filepath.FromSlash(name)))
	}
	out["model.yaml"] = append(modeltest.SmallBatches(manifest), "# "+note+"\n"...)
	return out
}

// push uploads a version of the built-in model.
func push(n *testutil.Node, version string, files map[string][]byte) (*assayv1.PushModelResponse, error) {
	n.T.Helper()
	stream, err := n.Models().PushModel(n.Context())
	testutil.NoError(n.T, err)
	send := func(m *assayv1.PushModelRequest) {
		if err == nil {
			err = stream.Send(m)
		}
	}
	send(&assayv1.PushModelRequest{
		Message: &assayv1.PushModelRequest_Header{Header: &assayv1.PushHeader{Name: "pcb-pair", Version: version}},
	})
	for _, name := range slices.Sorted(maps.Keys(files)) {
		data := files[name]
		sum := sha256.Sum256(data)
		send(&assayv1.PushModelRequest{
			Message: &assayv1.PushModelRequest_File{
				File: &assayv1.PushFile{Name: name, Size: int64(len(data)), Sha256: hex.EncodeToString(sum[:])},
			},
		})
		for chunk := range slices.Chunk(data, 1<<20) {
			send(&assayv1.PushModelRequest{Message: &assayv1.PushModelRequest_Chunk{Chunk: chunk}})
		}
	}
	if err != nil && !errors.Is(err, io.EOF) {
		n.T.Fatal(err)
	}
	return stream.CloseAndRecv()
}

func mustPush(n *testutil.Node, version, note string) *assayv1.ModelRef {
	n.T.Helper()
	resp, err := push(n, version, shippedFiles(n.T, note, "variants"))
	testutil.NoError(n.T, err)
	return resp.GetModel()
}

// releaseModel saves a model version, such as "tiny@2", as a draft, and releases that draft in the name of "ann".
func releaseModel(
	ctx context.Context,
	conn grpc.ClientConnInterface,
	version string,
) (*assayv1.ReleaseDraftResponse, error) {
	drafts := assayv1.NewDraftServiceClient(conn)
	stream, err := drafts.SaveDraft(ctx)
	if err == nil {
		err = stream.Send(&assayv1.SaveDraftRequest{Models: []string{version}, By: "ann"})
	}
	if err != nil && !errors.Is(err, io.EOF) { // After EOF, CloseAndRecv returns the real error.
		return nil, err
	}
	saved, err := stream.CloseAndRecv()
	if err != nil {
		return nil, err
	}
	req := &assayv1.ReleaseDraftRequest{Id: saved.GetDraft().GetId(), By: "ann", Reason: "a test"}
	return drafts.ReleaseDraft(ctx, req)
}

func activate(n *testutil.Node, version string) (*assayv1.ReleaseDraftResponse, error) {
	return releaseModel(n.Context(), n.Conn(), "pcb-pair@"+version)
}

func mustActivate(n *testutil.Node, version string) {
	n.T.Helper()
	if _, err := activate(n, version); err != nil {
		n.T.Fatal(err)
	}
}

// activation is an entry of the audit log, with the versions that were active before and after it.
type activation struct {
	*assayv1.AuditEntry
	before, after string
}

// activations returns the switches of the built-in model's version, the latest first.
func activations(n *testutil.Node) (all []activation) {
	n.T.Helper()
	audit := assayv1.NewAuditServiceClient(n.AdminConn())
	list, err := audit.ListAuditEntries(n.Context(),
		&assayv1.ListAuditEntriesRequest{Action: "model", Subject: "pcb-pair"})
	testutil.NoError(n.T, err)
	version := func(text string) string {
		line, _, _ := strings.Cut(text, "\n")
		return strings.TrimPrefix(line, "version: ")
	}
	for _, entry := range list.GetEntries() {
		whole, err := audit.GetAuditEntry(n.Context(), &assayv1.GetAuditEntryRequest{Seq: entry.GetSeq()})
		testutil.NoError(n.T, err)
		all = append(all, activation{entry, version(whole.GetBefore()), version(whole.GetAfter())})
	}
	return all
}

// judgingVersion sends a frame, and returns the model version that inspected it.
func judgingVersion(n *testutil.Node, s *camera.Stream) string {
	n.T.Helper()
	o := n.Judge(s, n.BadBoard(inspection.FormatPNG))
	if o.Source != inspection.SourceModel {
		n.T.Errorf("a frame is %v by %v, %q; want the model's verdict", o.Verdict, o.Source, o.Reason)
	}
	return n.Result(o.Answer.ID).Judgements[0].Model.Version
}

// withoutModelsDir resets models.dir to its default, so that the node uses the built-in model.
func withoutModelsDir(c *config.Config) { c.Models.Dir = "" }

func TestModelVersionIsPushedActivatedAndRolledBack(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t, withoutModelsDir)
	s := n.NewCamera("cam-1")
	two := mustPush(n, "2", "two")
	listed, err := n.Models().GetModel(n.Context(), &assayv1.GetModelRequest{Name: "pcb-pair", Version: "2"})
	if added := listed.GetModel().GetAdded(); err != nil || added.GetAuthor() != "a local caller" {
		t.Errorf("got %v, %v; want who has added the version", added, err)
	}
	if got := judgingVersion(n, s); got != "1" {
		t.Errorf("after the push version %s judges, want 1: a push activates nothing", got)
	}
	resp, err := activate(n, "2")
	if err != nil || len(resp.GetModels()) != 1 || resp.GetModels()[0].GetDigest() != two.GetDigest() {
		t.Fatalf("activate: got %v, %v", resp, err)
	}
	if got := judgingVersion(n, s); got != "2" {
		t.Errorf("after its activation version %s judges, want 2", got)
	}
	s.Close(n.Context())
	n.Restart().WaitReady()
	s = n.NewCamera("cam-2")
	if got := judgingVersion(n, s); got != "2" {
		t.Errorf("after a restart version %s judges, want 2", got)
	}
	n.MustAssay("recipes", "restore", testutil.Boards, "--by", "bob", "--reason", "worse")
	if got := judgingVersion(n, s); got != "1" {
		t.Errorf("after the rollback version %s judges, want 1", got)
	}
	var history []string
	for _, a := range activations(n) {
		history = append(history,
			fmt.Sprintf("%s %s>%s %s %s", a.GetAction(), a.before, a.after, a.GetActor(), a.GetReason()))
	}
	want := []string{
		"model.rollback 2>1 bob back to release 1: worse",
		"model.activate 1>2 ann a test",
		"model.activate >1 node node-under-test the model's first active version, bundled with Assay",
	}
	if !slices.Equal(history, want) {
		t.Errorf("the record says %q, want %q", history, want)
	}
	if a := activations(n)[0]; a.GetFrom() != "127.0.0.1" || a.GetTime().AsTime().IsZero() {
		t.Errorf("the record says from %q at %v", a.GetFrom(), a.GetTime())
	}
}

// If an activation fails for any reason, the previous version stays active and no activation is recorded.
func TestFailedActivationChangesNothing(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t, withoutModelsDir)
	s := n.NewCamera("cam-1")
	off := shippedFiles(t, "off", "variants")
	text := string(off["model.yaml"])
	at := strings.Index(text, "{class:")
	// Make the model fail its self-test, by changing an expected score from 0.8929 to 0.58929.
	off["model.yaml"] = []byte(text[:at] + strings.Replace(text[at:], "score: 0.", "score: 0.5", 1))
	if _, err := push(n, "2", off); err != nil {
		t.Fatal(err)
	}
	narrow := shippedFiles(t, "narrow", "variants")
	narrow["model.yaml"] = bytes.Replace(models.WithoutSections(narrow["model.yaml"], "golden"), []byte("height: 640"),
		[]byte("height: 320"), 1)
	for name := range narrow {
		if strings.HasPrefix(name, "golden/") {
			delete(narrow, name)
		}
	}
	if _, err := push(n, "3", narrow); err != nil {
		t.Fatal(err)
	}
	fewer := shippedFiles(t, "another class", "variants")
	for name := range fewer {
		if strings.HasPrefix(name, "golden/") {
			delete(fewer, name)
		}
	}
	fewer["model.yaml"] = bytes.Replace(models.WithoutSections(fewer["model.yaml"], "golden"), []byte("pin-hole]"),
		[]byte("pinhole]"), 1)
	if _, err := push(n, "4", fewer); err != nil {
		t.Fatal(err)
	}
	strict := testutil.BoardRecipe("strict")
	var rules []string
	for _, class := range []string{"open", "short", "mousebite", "spur", "copper", "pin-hole"} {
		rules = append(rules, "  "+class+": {review_at: 0.3, reject_at: 0.49}")
	}
	n.WriteRecipe("strict.yaml",
		strings.Replace(strict, "  \"*\": {review_at: 0.3, reject_at: 0.49}", strings.Join(rules, "\n"), 1))
	n.WaitRecipeReady("strict")
	before := len(activations(n))
	for _, c := range []struct {
		version string
		code    codes.Code
		says    []string
	}{
		{"2", codes.FailedPrecondition, []string{"golden/board-1.png", "want 0.5", "+- 0.0"}},
		{"3", codes.InvalidArgument, []string{"inputs[0].height"}},
		{"4", codes.InvalidArgument, []string{"recipe strict", "pinhole"}},
		{"9", codes.NotFound, []string{`no version "9"`}},
	} {
		_, err := activate(n, c.version)
		if status.Code(err) != c.code || !testutil.ContainsAll(err.Error(), c.says...) {
			t.Errorf("version %s: got %v, want %v with %q", c.version, err, c.code, c.says)
		}
		if got := judgingVersion(n, s); got != "1" {
			t.Errorf("after that version %s judges, want 1", got)
		}
	}
	if r := n.Readiness(); !r.Ready || len(activations(n)) != before {
		t.Errorf("ready %v for %q, %d new lines in the record; want ready and none",
			r.Ready, r.Reasons, len(activations(n))-before)
	}
	resp, err := n.Models().GetModel(n.Context(), &assayv1.GetModelRequest{Name: "pcb-pair", Version: "2"})
	m := resp.GetModel()
	if err != nil || m.GetState() != assayv1.ModelState_MODEL_STATE_FAILED ||
		!strings.Contains(m.GetMessage(), "golden/board-1.png") {
		t.Errorf("version 2 is %v and says %q (%v), want failed, and by how much", m.GetState(), m.GetMessage(), err)
	}
}

// A model whose ONNX file was corrupted on disk after its upload must not be activated.
func TestGraphDamagedOnDiskIsNotActivated(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t, withoutModelsDir)
	s := n.NewCamera("cam-1")
	at := n.DataPath("models", mustPush(n, "2", "two").GetDigest(), "model.onnx")
	graph := testutil.ReadFile(t, at)
	graph[len(graph)/2] ^= 0xff
	testutil.WriteFile(t, at, graph)
	_, err := activate(n, "2")
	if status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), "changed on disk") {
		t.Errorf("got %v, want INVALID_ARGUMENT that says so", err)
	}
	if got := judgingVersion(n, s); got != "1" {
		t.Errorf("version %s judges, want 1", got)
	}
	if warnings := n.Status().GetWarnings(); !testutil.AnyContains(warnings, "pcb-pair@2", "push it again") {
		t.Errorf("got %q, want the version and the remedy", warnings)
	}
	mustPush(n, "2", "two")
	mustActivate(n, "2")
}

func TestRemoveRefusesVersionsInUse(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t)
	for _, v := range []string{"2", "3", "4"} {
		mustPush(n, v, v)
	}
	n.WriteRecipe("third.yaml", strings.Replace(testutil.BoardRecipe("third"), "pcb-pair", "pcb-pair@3", 1))
	n.WaitRecipeReady("third")
	mustActivate(n, "2")
	// Switch to version 4. Version 2 becomes inactive, but stays loaded for any frames in flight.
	mustActivate(n, "4")
	remove := func(version string) error {
		_, err := n.Models().RemoveModel(n.Context(), &assayv1.RemoveModelRequest{Name: "pcb-pair", Version: version})
		return err
	}
	refusals := map[string]string{
		"4": "is the active version",
		"3": `recipe "third" names`,
		"2": "frames may be in flight",
	}
	for version, says := range refusals {
		err := remove(version)
		if status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), says) {
			t.Errorf("remove version %s: got %v, want FAILED_PRECONDITION that says %q", version, err, says)
		}
	}
	if err := remove("9"); status.Code(err) != codes.NotFound {
		t.Errorf("remove a version that there is not: got %v, want NOT_FOUND", err)
	}
	n.Restart().WaitReady()
	if err := remove("2"); err != nil {
		t.Errorf("remove version 2, which nobody needs after a restart: %v", err)
	}
	_, err := n.Models().GetModel(n.Context(), &assayv1.GetModelRequest{Name: "pcb-pair", Version: "2"})
	if status.Code(err) != codes.NotFound {
		t.Errorf("after its removal: got %v, want NOT_FOUND", err)
	}
}

// Of concurrent releases of one model, those that another has overtaken are aborted. The history of activations must
// form an unbroken chain, and its newest entry must name the model version in use.
func TestConcurrentActivationsAreSerialized(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t)
	for _, v := range []string{"2", "3"} {
		mustPush(n, v, v)
	}
	conn := n.Conn()
	ctx := n.Context()
	var work sync.WaitGroup
	for i := range 5 {
		work.Go(func() {
			_, err := releaseModel(ctx, conn, fmt.Sprint("pcb-pair@", 1+i%3))
			if err != nil && status.Code(err) != codes.Aborted {
				t.Error(err)
			}
		})
	}
	work.Wait()
	all := activations(n)
	if len(all) < 2 {
		t.Fatal("no release has succeeded")
	}
	for i := range all[:len(all)-1] {
		if all[i].before != all[i+1].after {
			t.Errorf("line %d comes from %s, and %s was active", i, all[i].before, all[i+1].after)
		}
	}
	if got := judgingVersion(n, n.NewCamera("cam-1")); got != all[0].after {
		t.Errorf("version %s judges, the record says %s", got, all[0].after)
	}
}

// streamWhile sends board images from two cameras until act returns. It returns each frame's outcome. act gets a
// function that counts the frames which have been answered so far.
func streamWhile(n *testutil.Node, act func(answered func() int)) map[inspection.ResultID]camera.Outcome {
	const cameras = 2
	var (
		work   sync.WaitGroup
		isDone atomic.Bool
		mu     sync.Mutex
	)
	defer work.Wait()
	defer isDone.Store(true)
	frame := n.BadBoard(inspection.FormatJPEG)
	outcomes := map[inspection.ResultID]camera.Outcome{}
	for c := range cameras {
		s := n.NewCamera(fmt.Sprintf("cam-%d", c))
		work.Go(func() {
			for i := 0; !isDone.Load(); i++ {
				f := frame
				f.Serial = fmt.Sprintf("%d-%d", c, i)
				f.Image.Data = inspection.NewBuffer(nil, testutil.ImageBytes(frame))
				ctx, cancel := context.WithTimeout(context.Background(), testutil.Timeout)
				ticket, err := s.Send(ctx, f)
				var o camera.Outcome
				if err == nil {
					o, err = ticket.Settled(ctx)
				}
				cancel()
				if err != nil || o.Answer == nil || !o.Recorded {
					n.T.Errorf("frame %s: %+v, %v; want a recorded answer", f.Serial, o, err)
					return
				}
				mu.Lock()
				if _, isTaken := outcomes[o.Answer.ID]; isTaken {
					n.T.Errorf("frame %s got the result of another frame", f.Serial)
				}
				outcomes[o.Answer.ID] = o
				mu.Unlock()
			}
		})
	}
	act(func() int {
		mu.Lock()
		defer mu.Unlock()
		return len(outcomes)
	})
	return outcomes
}

// The active model version is switched back and forth under load. Every frame must get exactly one result, from a
// version that was active.
func TestVersionSwitchLosesNoFrame(t *testing.T) {
	t.Parallel()
	const switches, framesBetween = 16, 5
	n := testutil.StartNode(t)
	two := mustPush(n, "2", "two")
	outcomes := streamWhile(n, func(answered func() int) {
		for i := range switches {
			if _, err := activate(n, fmt.Sprint(2-i%2)); err != nil {
				t.Error(err)
			}
			// Only one frame of each camera was under way, so the new version judges the rest on any machine.
			want := answered() + framesBetween
			testutil.WaitFor(t, "further frames are answered", func() bool { return answered() >= want })
		}
	})
	digests := map[string]int{}
	for _, r := range n.ListResults(inspection.Query{Limit: 100}) {
		sentFrame, ok := outcomes[r.ID]
		if !ok {
			t.Errorf("a result %s that no camera was told", r.ID)
			continue
		}
		if r.Effective.Reason == inspection.ReasonModelNotReady {
			t.Errorf("result %s is %v for %q", r.ID, r.Effective.Verdict, r.Effective.Reason)
		}
		if sentFrame.Verdict != r.Effective.Verdict {
			t.Errorf("result %s is %v, the camera was told %v", r.ID, r.Effective.Verdict, sentFrame.Verdict)
		}
		for _, j := range r.Judgements {
			if j.Source == inspection.SourceModel {
				digests[j.Model.Digest]++
			}
		}
		delete(outcomes, r.ID)
	}
	if len(outcomes) > 0 {
		t.Errorf("%d frames have no result", len(outcomes))
	}
	if digests[two.GetDigest()] == 0 || len(digests) != 2 {
		t.Errorf("judged by %v, want both versions", digests)
	}
}
