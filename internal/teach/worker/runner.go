// Package worker trains models in a low-priority child process, so that training does not disturb a running node.
//
// A low-priority thread would be unsafe for two reasons. The garbage collector would stall the whole node while it
// waits for that thread. And if training ran out of memory, the node would die with it.
//
// The child runs the same program as the parent. They exchange gob messages over pipes, and the child requests one
// image at a time.
package worker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/optimize/proof"
	"github.com/assay-vision/assay/internal/scratch"
	"github.com/assay-vision/assay/internal/teach/train"
)

// Argument is the command-line argument with which Runner starts the child process. The program must call Serve when it
// is started with this argument.
const Argument = "learn-worker"

// Source loads the image with the given key. If it returns inspection.ErrNotFound or ErrImage, the image is skipped.
// Any other error ends the task.
type Source func(ctx context.Context, key string) (inspection.Image, error)

// Runner runs each task in a process of its own. A task ends when its context does.
type Runner struct{ Config train.Config }

// request is the first message to the child process, and describes the task to run.
type request struct {
	Config train.Config
	Train  *TrainTask
	Golden *GoldenTask // Golden is set instead of Train if the task is to record a model's self-test.
	// Optimize is set instead of Train if the task is to optimise an imported model.
	Optimize *proof.Task

	onProgress func(Progress) // onProgress stays in the parent process, and may be nil.
}

// reply is a message from the child process to the parent. It asks for an image, asks for a threshold, reports
// progress, or delivers the final result.
type reply struct {
	Done bool
	Want string
	// Draft, if set, contains a model's scores. The parent process chooses a threshold from them, and sends it back as
	// a float64.
	Draft    *Draft
	Progress *Progress // Progress is a progress update, which the parent process acknowledges by sending true.
	Trained  Trained
	// Optimized is the report of request.Optimize, whose files travel in Trained.
	Optimized proof.Report
	Error     string
	Invalid   bool // the error wraps inspection.ErrInvalid
	NoRoom    bool // the error wraps scratch.ErrNoRoom
}

// imageMessage carries the image that the child process has requested in reply.Want.
type imageMessage struct {
	Missing               bool
	Unreadable            string // Unreadable says why an uploaded file is no image. It is empty otherwise.
	Format                inspection.ImageFormat
	PixelFormat           inspection.PixelFormat
	Width, Height, Stride int
	Data                  []byte
}

// Train trains a model version in a child process. The callback `choose` picks the threshold if t.AsksChooser is set,
// and may otherwise be nil. The error wraps inspection.ErrInvalid if the images are unsuitable.
func (r Runner) Train(ctx context.Context, t TrainTask, images Source, choose Chooser) (Trained, error) {
	out, err := run(ctx, request{Config: r.Config, Train: &t, onProgress: t.OnProgress}, images, choose)
	return out.Trained, err
}

var errChildExited = fmt.Errorf("%w: the training process ended early: check the node's free memory, and try again",
	inspection.ErrNotReady)

func run(ctx context.Context, req request, images Source, choose Chooser) (reply, error) {
	// Ask for only one byte of temporary space. The child process reserves more once it knows the size of its files.
	temp, err := scratch.NewDir(os.TempDir(), "assay-learn-", 1)
	if err != nil {
		return reply{}, err
	}
	defer temp.Close()
	cmd := exec.CommandContext(ctx, executable(), Argument) //nolint:gosec // this program
	var stderr bytes.Buffer
	cmd.Args[0] = os.Args[0]
	cmd.Stderr = &stderr
	cmd.Env = append(os.Environ(), "TMPDIR="+temp.Path)
	cmd.Cancel = func() error {
		// Delete the files first, because killing the child releases the disk space reserved for them.
		_ = os.RemoveAll(temp.Path)
		return cmd.Process.Kill()
	}
	in, err := cmd.StdinPipe()
	if err != nil {
		return reply{}, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return reply{}, err
	}
	if err := startInBackground(cmd); err != nil {
		return reply{}, fmt.Errorf("start the training process: %w", err)
	}
	last, err := exchange(ctx, in, out, req, images, choose)
	_ = cmd.Cancel() // the child has no state to save
	_ = cmd.Wait()
	switch {
	case ctx.Err() != nil:
		return reply{}, ctx.Err()
	case errors.Is(err, errChildExited):
		return reply{}, fmt.Errorf("%w (%s %.300s)", err, cmd.ProcessState, stderr.Bytes())
	case last.Invalid:
		return reply{}, childError{last.Error, inspection.ErrInvalid}
	case last.NoRoom:
		return reply{}, childError{last.Error, scratch.ErrNoRoom}
	case last.Error != "":
		return reply{}, errors.New(last.Error)
	}
	return last, err
}

func exchange(
	ctx context.Context, to io.Writer, from io.Reader, req request, images Source, choose Chooser,
) (reply, error) {
	child := newPipes(to, from)
	var next any
	for err := child.sendRequest(req); ; err = child.Encode(next) {
		var r reply
		if err != nil || child.Decode(&r) != nil {
			return reply{}, errChildExited
		}
		if r.Done {
			if r.Trained.Files, err = child.receiveFiles(); err != nil {
				return reply{}, errChildExited
			}
			return r, nil
		}
		if r.Progress != nil {
			if req.onProgress != nil {
				req.onProgress(*r.Progress)
			}
			next = true
			continue
		}
		if r.Draft != nil {
			next = choose(*r.Draft)
			continue
		}
		im, err := images(ctx, r.Want)
		switch {
		case errors.Is(err, inspection.ErrNotFound):
			next = imageMessage{Missing: true}
		case errors.Is(err, inspection.ErrImage):
			next = imageMessage{Unreadable: err.Error()}
		case err != nil:
			return reply{}, err
		default:
			next = imageMessage{
				Format:      im.Format,
				PixelFormat: im.PixelFormat,
				Width:       im.Width,
				Height:      im.Height,
				Stride:      im.Stride,
				Data:        im.Data.Bytes(),
			}
		}
	}
}

// childError reconstructs an error from the child process. It keeps the original's text and sentinel error, so that
// errors.Is still works.
type childError struct {
	text     string
	sentinel error
}

func (e childError) Error() string { return e.text }
func (e childError) Unwrap() error { return e.sentinel }

// Serve runs one task in the child process. If the parent dies, Serve stops when it next requests an image.
func Serve(ctx context.Context, from io.Reader, to io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	parent := newPipes(to, from)
	limitCores()
	req, err := parent.receiveRequest()
	if err != nil {
		return fmt.Errorf("read the task: %w", err)
	}
	var asking sync.Mutex
	ask := func(question reply, answer any) error {
		asking.Lock()
		defer asking.Unlock()
		return errors.Join(parent.Encode(question), parent.Decode(answer))
	}
	images := func(_ context.Context, key string) (inspection.Image, error) {
		var d imageMessage
		if err := ask(reply{Want: key}, &d); err != nil {
			cancel()
			return inspection.Image{}, err
		}
		if d.Unreadable != "" {
			return inspection.Image{}, childError{d.Unreadable, inspection.ErrImage}
		}
		if d.Missing {
			return inspection.Image{}, fmt.Errorf("%w: the image is not stored", inspection.ErrNotFound)
		}
		return inspection.Image{
			Format:      d.Format,
			PixelFormat: d.PixelFormat,
			Width:       d.Width,
			Height:      d.Height,
			Stride:      d.Stride,
			Data:        inspection.NewBuffer(nil, d.Data),
		}, nil
	}
	choose := func(d Draft) float64 {
		threshold := train.ProposedScore
		if ask(reply{Draft: &d}, &threshold) != nil {
			cancel()
		}
		return threshold
	}
	progress := func(p Progress) {
		if ask(reply{Progress: &p}, new(bool)) != nil {
			cancel()
		}
	}
	out := reply{Done: true}
	switch {
	case req.Golden != nil:
		out.Trained.Files, err = req.Golden.run(ctx, req.Config)
	case req.Optimize != nil:
		out.Optimized, out.Trained.Files, err = req.Optimize.Run(ctx, proofEnv(req.Config, images, progress))
	default:
		req.Train.OnProgress = progress
		out.Trained, err = req.Train.run(ctx, req.Config, images, choose)
	}
	if err != nil {
		out = reply{
			Done:    true,
			Error:   err.Error(),
			Invalid: errors.Is(err, inspection.ErrInvalid) || errors.Is(err, inspection.ErrImage),
			NoRoom:  errors.Is(err, scratch.ErrNoRoom),
		}
	}
	files := out.Trained.Files
	out.Trained.Files = nil
	if err := parent.Encode(out); err != nil {
		return err
	}
	return parent.sendFiles(files)
}
