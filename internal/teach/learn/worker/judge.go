package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/ort"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/models"
)

// JudgeTask asks for a version's verdicts.
type JudgeTask struct {
	Model   string
	Files   map[string][]byte             // of the version, by path
	Recipes map[string]*inspection.Recipe // by name
	Frames  []Frame
}

// Frame is a recorded frame or an uploaded file, or one region of it. Its id is the key of its image.
type Frame struct {
	ID                      inspection.ResultID
	Region                  string // empty: the whole frame
	Recipe, View, Reference string
}

// Key identifies the frame and its region.
func (f Frame) Key() string {
	if f.Region == "" {
		return string(f.ID)
	}
	return string(f.ID) + "/" + f.Region
}

// Call is a version's outcome for a frame.
type Call struct {
	Judged bool    // false: the image is gone, or the recipe refuses it whatever the model says
	Called bool    // REVIEW or FAIL
	Score  float64 // the highest, 0..1; 0 below the recipe's report_at
	Detail string  // why the recipe refuses the image
}

// Passed reports whether the model gave PASS.
func (c Call) Passed() bool { return c.Judged && !c.Called }

// Calls is the result of a JudgeTask, by Frame.Key.
type Calls map[string]Call

func (t *JudgeTask) run(ctx context.Context, cfg teach.Config, images Source) (_ Calls, err error) {
	if len(t.Frames) == 0 {
		return Calls{}, nil
	}
	dir, err := os.MkdirTemp("", "judge-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if err := teach.WriteFiles(filepath.Join(dir, t.Model, "1"), t.Files); err != nil {
		return nil, err
	}
	repo, err := models.Open(models.Dir(dir))
	if err != nil {
		return nil, err
	}
	log := slog.New(slog.DiscardHandler)
	reg := prometheus.NewRegistry()
	rt, err := ort.New(cfg.Runtime, log)
	if err != nil {
		return nil, err
	}
	engine, err := inference.New(inference.Config{Threads: 1, Image: cfg.Limits}, rt, repo, Argument, log, reg)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, engine.Close(), rt.Close()) }()
	var ref inspection.ModelRef
	recipes := map[string]*inspection.Recipe{}
	for name, r := range t.Recipes {
		recipes[name] = withOnlyModel(r, t.Model)
		if ref, err = engine.Prepare(ctx, recipes[name]); err != nil {
			return nil, err
		}
	}
	calls := Calls{}
	for _, f := range t.Frames {
		if _, done := calls[f.Key()]; done || recipes[f.Recipe] == nil {
			continue
		}
		job := inspection.Job{
			Recipe:   recipes[f.Recipe],
			Model:    ref,
			Received: time.Now(),
		}
		job.Frame.Recipe = f.Recipe
		job.Frame.View = f.View
		job.Frame.Reference = f.Reference
		var j inspection.Judgement
		if job.Frame.Image, err = images(ctx, string(f.ID)); err == nil {
			j, err = engine.Inspect(ctx, job)
		}
		if calls[f.Key()], err = callOf(job.Recipe, j, err); err != nil {
			return nil, fmt.Errorf("result %s: %w", f.ID, err)
		}
		if calls[f.Key()].Judged {
			for _, g := range j.Regions {
				calls[Frame{ID: f.ID, Region: g.Name}.Key()] = callOfRegion(job.Recipe, j, g)
			}
		}
	}
	return calls, nil
}

// callOfRegion gives the model's own score, never that of a count.
func callOfRegion(r *inspection.Recipe, j inspection.Judgement, g inspection.RegionResult) Call {
	c := Call{Judged: true, Called: g.Verdict != inspection.Pass}
	for _, d := range j.Defects {
		if rule, _ := r.Tool(g.Tool).Rule(d.Class); d.Region == g.Name && d.Count == nil && !rule.Ignore {
			c.Score = max(c.Score, d.Score)
		}
	}
	return c
}

func callOf(r *inspection.Recipe, j inspection.Judgement, err error) (Call, error) {
	switch {
	case errors.Is(err, inspection.ErrNotFound), errors.Is(err, inspection.ErrImage):
		return Call{}, nil
	case err != nil:
		return Call{}, err
	case j.Reason == inspection.ReasonModelOutput:
		return Call{}, fmt.Errorf("%w: %s", inspection.ErrModelOutput, j.Detail)
	case j.Source != inspection.SourceModel:
		return Call{Detail: j.Detail}, nil
	}
	c := Call{Judged: true, Called: j.Verdict != inspection.Pass}
	for _, d := range j.Defects {
		if rule, _ := r.Rule(d.Class); d.Called == c.Called && !rule.Ignore {
			c.Score = max(c.Score, d.Score)
		}
	}
	return c, nil
}
