package livepage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image/png"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
	"github.com/assay-vision/assay/internal/capture/agent"
	"github.com/assay-vision/assay/internal/capture/imagefile"
)

const (
	maxSaved = 500
	// saveIdleTimeout ends a request that somebody forgot: the next shift's parts are not known to be good.
	saveIdleTimeout = 5 * time.Minute
)

// progress is the state of a camera's last request to save training images.
type progress struct {
	Product string `json:"product"`
	Dir     string `json:"dir"`
	Wanted  int    `json:"wanted"`
	Saved   int    `json:"saved"`
	Active  bool   `json:"active"`
	Error   string `json:"error,omitempty"`
	cancel  context.CancelFunc
}

type saveJobs struct {
	work sync.WaitGroup

	mu       sync.Mutex
	byCamera map[string]*progress
	closed   bool
}

// save starts to write the next whole images to TEACH_DIR/PRODUCT/CAMERA. Its parameters are product and count.
func (p *Page) save(r *http.Request) (any, error) {
	name := r.PathValue("name")
	product := r.URL.Query().Get("product")
	status := p.cameras.Status()
	i := slices.IndexFunc(status.Cameras, func(c agent.CameraStatus) bool {
		return c.Name == name
	})
	if i < 0 {
		return nil, fmt.Errorf("camera %q: %w", name, inspection.ErrNotFound)
	}
	if err := errors.Join(agent.CheckName("product", product), agent.CheckName("camera", name)); err != nil {
		return nil, fmt.Errorf("%w: %w", inspection.ErrInvalid, err)
	}
	count, err := strconv.Atoi(r.URL.Query().Get("count"))
	if err != nil || count < 1 || count > maxSaved {
		return nil, fmt.Errorf("%w: count: ask for 1 to %d images", inspection.ErrInvalid, maxSaved)
	}
	dir := filepath.Join(status.TeachDir, product, name)
	after := time.Now()
	job := &progress{
		Product: product,
		Dir:     dir,
		Wanted:  count,
		Active:  true,
	}
	return nil, p.saves.start(r.Context(), name, job, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, saveIdleTimeout)
		defer cancel()
		im, err := p.cameras.Image(ctx, name, after)
		if errors.Is(err, context.DeadlineExceeded) {
			return fmt.Errorf(
				"no image came for %.0f minutes: start again when good parts are ready",
				saveIdleTimeout.Minutes(),
			)
		} else if err != nil {
			return err
		}
		defer im.Data.Release()
		if after = im.At; im.View != inspection.CleanName(status.Cameras[i].View) { // views do not share a model
			return writeImage(dir+"-"+url.QueryEscape(im.View), im)
		}
		return writeImage(dir, im)
	})
}

// start calls saveOne in the background until the job is done.
func (s *saveJobs) start(ctx context.Context, name string, job *progress, saveOne func(context.Context) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch last := s.byCamera[name]; {
	case s.closed:
		return inspection.ErrClosed
	case last != nil && last.Active:
		return fmt.Errorf("%w: images of camera %s are being saved: stop that first", inspection.ErrInvalid, name)
	case s.byCamera == nil:
		s.byCamera = map[string]*progress{}
	}
	ctx, job.cancel = context.WithCancel(context.WithoutCancel(ctx))
	s.byCamera[name] = job
	s.work.Go(func() {
		defer job.cancel()
		for job.Active {
			err := inspection.CatchPanic(func() error { return saveOne(ctx) })
			s.mu.Lock()
			if err == nil {
				job.Saved++
			} else if ctx.Err() == nil {
				job.Error = err.Error()
			}
			job.Active = err == nil && ctx.Err() == nil && job.Saved < job.Wanted
			s.mu.Unlock()
		}
	})
	return nil
}

func (s *saveJobs) stop(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if job := s.byCamera[name]; job != nil {
		job.cancel()
	}
}

func (s *saveJobs) close() {
	s.mu.Lock()
	s.closed = true
	for _, job := range s.byCamera {
		job.cancel()
	}
	s.mu.Unlock()
	s.work.Wait()
}

func (s *saveJobs) snapshot() map[string]progress {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := map[string]progress{}
	for name, job := range s.byCamera {
		out[name] = *job
	}
	return out
}

// writeImage saves JPEG and PNG as they came, and raw pixels as PNG. The file gets its name only when it is complete.
func writeImage(dir string, im agent.Image) error {
	data := im.Data.Bytes()
	name := im.At.UTC().Format("20060102T150405.000000000Z")
	if im.Format == inspection.FormatJPEG {
		name += ".jpg"
	} else {
		name += ".png"
	}
	if im.Format == inspection.FormatRaw {
		view, err := imagefile.View(im.Image)
		if err != nil {
			return err
		}
		var out bytes.Buffer
		if err := (&png.Encoder{CompressionLevel: png.BestSpeed}).Encode(&out, view); err != nil {
			return err
		}
		data = out.Bytes()
	}
	err := os.MkdirAll(dir, 0o755)
	if err == nil {
		err = atomicfile.Write(filepath.Join(dir, name), data, 0o644)
	}
	if err != nil {
		return fmt.Errorf("%w: check the space and the permissions of teach_dir", err)
	}
	return nil
}
