package beltteach

import (
	"context"
	"errors"
	"fmt"
	"image"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	videofile "github.com/assay-vision/assay/internal/capture/video"
	"github.com/assay-vision/assay/internal/scratch"
)

const (
	maxVideoBytes = 1 << 30
	maxFrames     = 3600
	// previewSide is the longest side of the frames that a person looks at, in px.
	previewSide = 1280
)

// video is an uploaded file or a recording.
type video struct {
	id   string
	used time.Time // used is guarded by Service.mu.
	// open starts to read the frames at full resolution, from the first.
	open    func() (camera.Source, error)
	cleanUp []func()

	// These fields do not change after `index`.
	size      inspection.Size
	previews  *frameFile
	shortened bool

	// working lets one request at a time work on the video, and guards the fields below.
	working  sync.Mutex
	attempt  *attempt
	proposal *proposal
}

func (v *video) close() {
	for _, f := range v.cleanUp {
		f()
	}
	v.proposal = nil
}

// receive stores a video file in a temporary folder, where assay-video can open it.
func (v *video) receive(file io.Reader) error {
	dir, err := scratch.NewDir(os.TempDir(), "assay-belt-", 0)
	if err != nil {
		return err
	}
	loan := scratch.NewLoan(dir.Path)
	v.cleanUp = append(v.cleanUp, dir.Close, loan.Close)
	path := filepath.Join(dir.Path, "upload")
	out, err := os.Create(path)
	if err != nil {
		return err
	}
	size, err := io.Copy(io.MultiWriter(borrower{loan}, out), io.LimitReader(file, maxVideoBytes+1))
	if err = errors.Join(err, out.Close()); err == nil && size > maxVideoBytes {
		return errTooLarge
	}
	v.open = func() (camera.Source, error) {
		source, err := videofile.Open(videofile.Config{Path: path, NoSerial: true})
		if errors.Is(err, inspection.ErrUnavailable) { // Trying again does not help, so this is a refusal.
			return nil, explained(inspection.ErrRefused,
				inspection.Problemf("BELT_NO_DECODER", "the node cannot decode videos (%s)", cause(err)))
		} else if err != nil {
			return nil, explained(inspection.ErrInvalid,
				inspection.Problemf("BELT_NO_VIDEO", "this is no video that Assay can read: %s", cause(err)))
		}
		return source, nil
	}
	return err
}

var errTooLarge = fmt.Errorf("%w: the video has more than 1 GiB: cut a piece of about a minute from it",
	inspection.ErrInvalid)

// cause returns the text of an error from videofile.Open without the temporary file's path.
func cause(err error) string {
	if inner := errors.Unwrap(err); inner != nil {
		err = inner
	}
	return err.Error()
}

// borrower registers the bytes that are written as temporary.
type borrower struct{ loan *scratch.Loan }

func (b borrower) Write(p []byte) (int, error) { return len(p), b.loan.Grow(int64(len(p))) }

// index reads the video once, and keeps a preview of each frame, because the decoder cannot seek.
func (v *video) index(ctx context.Context) (err error) {
	if v.previews, err = newFrameFile(); err != nil {
		return err
	}
	v.cleanUp = append(v.cleanUp, v.previews.file.Close)
	source, err := v.frames()
	if err != nil {
		return err
	}
	defer source.Close()
	shrinker, err := newShrinker()
	if err != nil {
		return err
	}
	defer shrinker.close()
	for {
		acq, err := source.Next(ctx)
		switch {
		case errors.Is(err, io.EOF) && len(v.previews.times) < 2:
			return fmt.Errorf(
				"%w: the video has fewer than two frames: choose one of a moving belt",
				inspection.ErrInvalid,
			)
		case errors.Is(err, io.EOF):
			v.shortened = source.shortened
			return nil
		case errors.Is(err, camera.ErrAcquisition):
			return fmt.Errorf("%w: frame %d of the video is damaged: record or copy the video again",
				inspection.ErrInvalid, len(v.previews.times))
		case err != nil:
			return err
		}
		if err := v.addPreview(shrinker, acq); err != nil {
			return err
		}
	}
}

func (v *video) addPreview(s *shrinker, acq camera.Acquisition) error {
	defer acq.Frame.Image.Data.Release()
	size, err := s.load(acq.Frame.Image)
	if err != nil {
		return err
	}
	if len(v.previews.times) > 0 && size != v.size {
		return fmt.Errorf("%w: the frames change their size from %s to %s: record the video again",
			inspection.ErrInvalid, v.size, size)
	}
	v.size = size
	file, err := s.encode(previewSide / float64(max(size.Width, size.Height)))
	if err != nil {
		return err
	}
	return v.previews.add(file, *acq.VideoTime)
}

// frames starts to read the video. The caller must close the result.
func (v *video) frames() (*numberedSource, error) {
	source, err := v.open()
	return &numberedSource{Source: source, number: -1}, err
}

// numberedSource ends a video after maxFrames frames, and knows the frame that it has returned last.
type numberedSource struct {
	camera.Source
	number    int
	image     inspection.Image
	shortened bool
}

func (s *numberedSource) Next(ctx context.Context) (camera.Acquisition, error) {
	acq, err := s.Source.Next(ctx)
	switch {
	case errors.Is(err, io.EOF):
		return acq, err
	case s.number == maxFrames-1:
		s.shortened = true
		acq.Frame.Image.Data.Release()
		return camera.Acquisition{}, io.EOF
	case err == nil && acq.VideoTime == nil:
		return acq, fmt.Errorf("%w: the video has no time stamps: convert it to MP4", inspection.ErrInvalid)
	}
	s.number++
	s.image = acq.Frame.Image
	return acq, err
}

// frameFile is a temporary file of JPEG frames.
type frameFile struct {
	file  *scratch.File
	ends  []int64 // ends[i] is where frame i starts, and ends[i+1] is where it ends.
	times []time.Duration
}

func newFrameFile() (*frameFile, error) {
	file, err := scratch.NewFile(os.TempDir())
	return &frameFile{file: file, ends: []int64{0}}, err
}

func (f *frameFile) size() int64 { return f.ends[len(f.ends)-1] }

func (f *frameFile) add(jpeg []byte, at time.Duration) error {
	_, err := f.file.Write(jpeg)
	f.ends = append(f.ends, f.size()+int64(len(jpeg)))
	f.times = append(f.times, at)
	return err
}

func (f *frameFile) read(frame int) ([]byte, error) {
	if frame < 0 || frame >= len(f.times) {
		return nil, fmt.Errorf(
			"%w: the video has no frame %d: give 0 to %d",
			inspection.ErrInvalid,
			frame,
			len(f.times)-1,
		)
	}
	jpeg := make([]byte, f.ends[frame+1]-f.ends[frame])
	_, err := f.file.ReadAt(jpeg, f.ends[frame])
	return jpeg, err
}

// jpegSource plays stored JPEG frames.
type jpegSource struct {
	times []time.Duration
	read  func(frame int) ([]byte, error)
	next  int
}

func (s *jpegSource) Next(ctx context.Context) (acq camera.Acquisition, _ error) {
	if err := ctx.Err(); err != nil {
		return acq, err
	}
	if s.next == len(s.times) {
		return acq, io.EOF
	}
	jpeg, err := s.read(s.next)
	acq.Frame.Image = inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, jpeg)}
	acq.VideoTime = &s.times[s.next]
	s.next++
	return acq, err
}

func (s *jpegSource) Close() error { return nil }

// shrinker turns whole frames into smaller JPEG files.
type shrinker struct {
	worker *imaging.Worker
	pixels *imaging.Image
}

func newShrinker() (*shrinker, error) {
	worker, err := imaging.NewWorker(imaging.Limits{})
	return &shrinker{worker: worker, pixels: imaging.NewImage()}, err
}

func (s *shrinker) close() {
	s.pixels.Close()
	s.worker.Close()
}

func (s *shrinker) load(im inspection.Image) (inspection.Size, error) {
	err := s.worker.DecodeForDisplay(im, s.pixels)
	return inspection.Size{Width: s.pixels.Width(), Height: s.pixels.Height()}, err
}

// encode returns the loaded frame, scaled by the given factor but never enlarged.
func (s *shrinker) encode(factor float64) ([]byte, error) {
	whole := image.Rect(0, 0, s.pixels.Width(), s.pixels.Height())
	size := recipe.ShrunkSize(whole, factor)
	return s.worker.EncodeJPEG(s.pixels, whole, image.Pt(size.Width, size.Height))
}
