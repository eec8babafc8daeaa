package catalog

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// echoInspector returns the job's model in its judgement.
type echoInspector struct{}

func (echoInspector) Inspect(_ context.Context, job inspection.Job) (inspection.Judgement, error) {
	return inspection.Judgement{Verdict: inspection.Fail, Source: inspection.SourceModel, Model: job.Model}, nil
}

type inspectResult struct {
	j   inspection.Judgement
	err error
}

// inspect resolves recipe x as the server would, and sends a frame through WaitForModel.
func (s *fixture) inspect(deadline time.Time) <-chan inspectResult {
	s.t.Helper()
	r, model, _ := s.Resolve("x")
	if r == nil {
		s.t.Fatal("there is no recipe x")
	}
	out := make(chan inspectResult, 1)
	go func() {
		j, err := waitForModel{
			echoInspector{},
			s.Catalog,
		}.Inspect(context.Background(), inspection.Job{Recipe: r, Model: model, Deadline: deadline})
		out <- inspectResult{j, err}
	}()
	return out
}

func TestWaitForModelBlocksUntilLoaded(t *testing.T) {
	s := newFixture(t, time.Hour)
	loading := make(chan bool)
	loaded := make(chan error)
	s.engine.prepare = func(_ context.Context, r *inspection.Recipe) error {
		// The model is loaded while the recipe file is being validated, when r.Revision is still 0. Block only that
		// call.
		if r.Revision != 0 {
			return nil
		}
		loading <- true
		return <-loaded
	}
	s.write("1s")
	s.start()
	<-loading
	if got := <-s.inspect(time.Now().Add(time.Millisecond)); !errors.Is(got.err, inspection.ErrNotReady) {
		t.Errorf("a frame without the time to wait: %+v, want ErrNotReady", got)
	}
	waits := s.inspect(time.Now().Add(time.Hour))
	loaded <- nil
	if got := <-waits; got.err != nil || got.j.Model.Version != "1" {
		t.Errorf("a frame that could wait: %+v, want a judgement by model version 1", got)
	}
}

func TestWaitForModelFailsOnLoadError(t *testing.T) {
	s := newFixture(t, time.Hour)
	loading := make(chan bool)
	started := sync.OnceFunc(func() { close(loading) })
	failed := make(chan bool)
	s.engine.prepare = func(context.Context, *inspection.Recipe) error {
		started()
		<-failed
		return fmt.Errorf("%w: no memory", inspection.ErrInvalid)
	}
	s.write("1s")
	s.start()
	<-loading
	waits := s.inspect(time.Time{})
	close(failed)
	if got := <-waits; !errors.Is(got.err, inspection.ErrNotReady) || errors.Is(got.err, inspection.ErrInvalid) ||
		!strings.Contains(got.err.Error(), "no memory") {
		t.Errorf("a frame that waited: %+v, want NOT_READY with the load's words", got)
	}
	got := <-s.inspect(time.Now().Add(time.Hour))
	if !errors.Is(got.err, inspection.ErrNotReady) || errors.Is(got.err, inspection.ErrInvalid) ||
		!strings.Contains(got.err.Error(), "no memory") {
		t.Errorf("a frame afterwards: %+v, want the load's error at once", got)
	}
}

func TestWaitForModelFailsOnShutdown(t *testing.T) {
	s := newFixture(t, time.Hour)
	loading := make(chan bool)
	s.engine.prepare = func(ctx context.Context, _ *inspection.Recipe) error {
		loading <- true
		<-ctx.Done()
		return ctx.Err()
	}
	s.write("1s")
	stop := s.start()
	<-loading
	waits := s.inspect(time.Time{})
	stop()
	if got := <-waits; !errors.Is(got.err, inspection.ErrNotReady) {
		t.Errorf("got %+v, want ErrNotReady", got)
	}
}

func TestUnreadyRecipeIsRemovedWithItsFile(t *testing.T) {
	s := newFixture(t, time.Hour)
	s.engine.prepare = func(context.Context, *inspection.Recipe) error { return errors.New("no memory") }
	s.write("1s")
	s.start()
	s.waitFor("it is a reason",
		func() bool { return len(s.unready()) == 1 && len(s.Recipes()) == 1 && s.Recipes()[0].Message != "" })
	if err := os.Remove(filepath.Join(s.dir, "x.yaml")); err != nil {
		t.Fatal(err)
	}
	s.waitFor("it is gone", func() bool { return len(s.Recipes()) == 0 })
	if w := s.warnings(); len(w) != 0 {
		t.Errorf("warns of %q, want nothing", w)
	}
	s.write("1s")
	s.waitFor("its file brings it back", func() bool { return len(s.Recipes()) == 1 })
}

func TestProblemsListsInvalidFile(t *testing.T) {
	s := newFixture(t, time.Hour)
	if err := os.WriteFile(filepath.Join(s.dir, "y.yaml"), []byte("name: 7\nmodel\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.start()
	s.waitFor("it is listed", func() bool {
		p := s.Problems()
		return len(p) == 1 && strings.Contains(p[0].Text, "y.yaml")
	})
	if w := s.warnings(); len(w) != 1 || w[0] != s.Problems()[0].Text {
		t.Errorf("warns of %q, want the same as the problems", w)
	}
}
