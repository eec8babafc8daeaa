package demo

import (
	"context"
	"errors"
	"fmt"
	"image/png"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"

	"github.com/assay-vision/assay/camera"
	"github.com/assay-vision/assay/camera/synthetic/parts"
	"github.com/assay-vision/assay/cmd/assay/childnode"
	"github.com/assay-vision/assay/cmd/assay/cli"
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// The demo of a taught model: how many good covers it learns from, and how many of each kind come past its camera
// afterwards.
const (
	coversToLearn = 20
	goodCovers    = 16
	coversOfAKind = 4
)

// demoTeach draws good covers, has them taught, and shows the verdicts on new ones.
func (a *app) demoTeach(ctx context.Context, d demoRun) error {
	dir := d.dir
	good, fresh := filepath.Join(dir, "good-covers"), filepath.Join(dir, "new-covers")
	fmt.Fprintf(a.Out, "Drawing pump covers into %s ...\n", dir)
	if err := drawCovers(good, 0, parts.Good, coversToLearn); err != nil {
		return err
	}
	truth := map[string]parts.Defect{}
	next := coversToLearn
	for _, d := range append([]parts.Defect{parts.Good}, parts.Defects()...) {
		n := coversOfAKind
		if d == parts.Good {
			n = goodCovers
		}
		if err := drawCovers(fresh, next, d, n); err != nil {
			return err
		}
		for i := range n {
			truth[coverName(next+i)] = d
		}
		next += n
	}
	program, err := siblingProgram("assayd")
	if err != nil {
		return err
	}
	models, recipes := filepath.Join(dir, "models"), filepath.Join(dir, "recipes")
	train := exec.CommandContext(ctx, program, "teach", "--name", "cover", "--models", models, "--recipes", recipes, good)
	train.Stdout, train.Stderr = os.Stdout, os.Stderr
	fmt.Fprintf(a.Out, "$ assayd teach --name cover good-covers/\n")
	if err := train.Run(); err != nil {
		return fmt.Errorf("assayd teach: %w", err)
	}
	node, err := childnode.Start(ctx, program, dir, reportWaiting, "models.dir="+models)
	if err != nil {
		return err
	}
	defer node.Stop()
	a.UseLocalNode(node.GRPC)
	fmt.Fprintf(a.Out, "\nA node is up at %s with that model, and %d new covers come past its camera.\n\n", node.GRPC, len(truth))
	called := filepath.Join(dir, "called-covers")
	verdict, err := a.streamCovers(ctx, fresh, called, truth)
	if err != nil {
		return err
	}
	if d.kept {
		fmt.Fprintf(a.Out, "The annotated images of called covers are in %s.\n", called)
	}
	if d.stay == 0 {
		a.afterwards("demo --teach", dir, d.kept, "models.dir="+models)
		return verdict
	}
	a.whereNext(node, dir, "cover")
	wait(ctx, d.stay)
	return verdict
}

// coverName is the serial of a cover.
func coverName(number int) string { return fmt.Sprintf("cover-%03d", number) }

// drawCovers writes n covers into a folder, those from the number first on.
func drawCovers(dir string, first int, d parts.Defect, n int) error {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return fmt.Errorf("draw covers: %w", err)
	}
	for i := range n {
		img, err := parts.Draw(first+i, d)
		if err != nil {
			return err
		}
		f, err := os.Create(filepath.Join(dir, coverName(first+i)+".png"))
		if err == nil {
			err = png.Encode(f, img)
		}
		if err == nil {
			err = f.Close()
		}
		if err != nil {
			return fmt.Errorf("draw covers: %w", err)
		}
	}
	return nil
}

// streamCovers shows the verdict on each cover beside the truth, and draws the called ones into the folder drawn. The
// check fails if a defective one passed or most good ones did not.
func (a *app) streamCovers(ctx context.Context, dir, drawn string, truth map[string]parts.Defect) (failedCheck, err error) {
	source, err := camera.NewFolder(camera.FolderConfig{Dir: dir})
	if err != nil {
		return nil, err
	}
	defer source.Close()
	s, err := a.OpenStream(ctx, cli.CameraFlags{Line: "demo", Station: "covers", Camera: "cam-1", Recipe: "cover", ConnectTimeout: frameTimeout}, func(c *camera.StreamConfig) {
		c.MaxFrames = runtime.GOMAXPROCS(0) + 1
	})
	if err != nil {
		return nil, err
	}
	rows := a.NewGrid(cli.Column{Name: "SERIAL", Width: 11}, cli.Column{Name: "VERDICT", Width: 12}, cli.Column{Name: "SCORE", Width: 6}, cli.Column{Name: "TRUTH", Width: cli.LastColumn})
	if err := rows.Header(); err != nil {
		return nil, err
	}
	sum, called := cli.NewTally(), map[string]inspection.ResultID{}
	passed, falsely, defective, good := 0, 0, 0, 0
	err = s.Run(ctx, cli.Stamped{Source: source, Budget: frameTimeout}, func(_ camera.Shot, o camera.Outcome) error {
		sum.Add(o)
		is := truth[o.Frame.Serial]
		score := ""
		if o.Answer != nil && len(o.Answer.Judgement.Defects) > 0 {
			score = fmt.Sprintf("%.2f", o.Answer.Judgement.Defects[0].Score)
		}
		if cli.ByModel(o) {
			pass := o.Verdict == inspection.Pass
			if !pass {
				called[o.Frame.Serial] = o.Answer.ID
			}
			switch {
			case is == parts.Good:
				good++
				if !pass {
					falsely++
				}
			default:
				defective++
				if pass {
					passed++
				}
			}
		}
		return rows.Row(o.Frame.Serial, o.Verdict.String(), score, string(is))
	})
	if err := errors.Join(err, cli.CloseStream(ctx, s, frameTimeout)); err != nil {
		return nil, err
	}
	sum.Finish()
	fmt.Fprintf(a.Out, "\n%s\n%d of %d defective covers were held back, %d of %d good ones too.\n", sum, defective-passed, defective, falsely, good)
	if err := a.drawCalled(ctx, called, drawn); err != nil {
		return nil, err
	}
	if passed > 0 || 2*falsely > good {
		return &cli.CheckError{Reason: fmt.Sprintf("%d defective covers passed, and %d of %d good ones did not", passed, falsely, good)}, nil
	}
	return sum.Check(), nil
}

// drawCalled draws what was called on each cover, as `results --picture` does.
func (a *app) drawCalled(ctx context.Context, called map[string]inspection.ResultID, dir string) error {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return fmt.Errorf("draw what was called: %w", err)
	}
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	for serial, id := range called {
		if err := a.DrawResult(ctx, assayv1.NewResultServiceClient(conn), string(id), filepath.Join(dir, serial+".png")); err != nil {
			return err
		}
	}
	return nil
}
