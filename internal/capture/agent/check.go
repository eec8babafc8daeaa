package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/capture/trigger"
	"github.com/assay-vision/assay/internal/capture/video"
)

// Level is the severity of a Finding.
type Level string

// The severity levels of a Finding.
const (
	OK      Level = "ok"
	Warning Level = "warning" // the camera works with a caveat, or a step could not be tested
	Error   Level = "error"   // Error means that the problem would prevent parts from being inspected.
)

// Finding is one result of Check.
type Finding struct {
	Camera string `json:"camera"`
	Level  Level  `json:"level"`
	Text   string `json:"text"`
}

// CheckOptions are the options of Check.
type CheckOptions struct {
	Client Client
	// Wait is the timeout for each step: taking an image, connecting to a node and receiving the verdict.
	Wait time.Duration
	// Running is true if an agent is already running the camera. Check then does not open devices that need exclusive
	// access.
	Running bool
	// Defocus, if set, returns a blurred copy of an image. Check uses it to test whether the recipe would pass an image
	// that is out of focus.
	Defocus func(inspection.Image) (inspection.Image, error)
}

var errNoImage = errors.New("no image came")

type checker struct {
	CheckOptions
	cam      Camera
	log      *slog.Logger
	findings []Finding
}

// Check takes one image with a camera and sends it to a node for inspection. The frame is marked as simulated and has
// no serial, so it does not affect the record of any part.
func Check(ctx context.Context, cam Camera, options CheckOptions) []Finding {
	c := &checker{
		CheckOptions: options,
		cam:          cam,
		log:          slog.New(slog.DiscardHandler),
	}
	if cam.Err != nil {
		c.add(Error, "%v", cam.Err)
		return c.findings
	}
	acq, err := c.acquireImage(ctx)
	defer acq.Frame.Image.Data.Release()
	if err != nil {
		c.add(Error, "%v", err)
		acq = camera.Acquisition{}
	}
	if err := c.checkNode(ctx, acq.Frame); err != nil {
		c.add(Error, "%v", err)
	}
	return c.findings
}

func (c *checker) add(level Level, format string, args ...any) {
	if f := (Finding{c.cam.Name, level, fmt.Sprintf(format, args...)}); !slices.Contains(c.findings, f) {
		c.findings = append(c.findings, f)
	}
}

// acquireImage takes a test image and checks that a node could decode it. If the capture must be skipped, for example
// because the camera is in use, acquireImage adds a warning and returns no image.
func (c *checker) acquireImage(ctx context.Context) (acq camera.Acquisition, err error) {
	_, k := c.cam.kind()
	if t := k.traits(); c.Running && t.live && t.claim != (claim{}) {
		c.add(Warning,
			"the running agent streams this camera, so no image was taken: see it in the console, or stop the agent")
	} else if s, ok := k.(sampler); ok {
		acq, err = s.sample(ctx, c)
	} else {
		acq, err = c.captureFirst(ctx, k)
	}
	im := acq.Frame.Image
	if err != nil || im.Data == nil {
		return acq, err
	}
	// If the assay-video program is not installed, skip this check. The node's verdict will still show whether the
	// image can be decoded.
	if err := video.CheckImage(ctx, im); err != nil && !errors.Is(err, inspection.ErrUnavailable) {
		return acq, err
	}
	size := ""
	if im.Width > 0 {
		size = fmt.Sprintf("%dx%d px, ", im.Width, im.Height)
	}
	c.add(OK, "image: %s%s, %d bytes", size, im.Format, im.Data.Len())
	return acq, nil
}

// captureFirst opens a source and returns its first complete image.
func (c *checker) captureFirst(ctx context.Context, k sourceConfig) (camera.Acquisition, error) {
	in, err := c.cam.openLabelled(k, c.log)
	if err != nil {
		return camera.Acquisition{}, err
	}
	defer in.Close()
	if in.notes != nil {
		for _, note := range in.notes() {
			c.add(Warning, "%s", note)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, c.Wait)
	defer cancel()
	var lastGap error
	for gaps := 0; ctx.Err() == nil; gaps++ {
		acq, err := in.grab(ctx)
		switch {
		// Warn only if more than one frame was lost, because the first frame after opening is often incomplete.
		case err == nil && gaps > 1:
			c.add(Warning, "%d frames were lost before a whole one came: %v", gaps, lastGap)
			return acq, nil
		case errors.Is(err, camera.ErrAcquisition):
			lastGap = err
		// A USB or IP camera refuses a trigger until it streams.
		case errors.Is(err, trigger.ErrNoFreshFrame):
			gaps--
			lastGap = err
			syncutil.Sleep(ctx, 100*time.Millisecond)
		case err == nil || ctx.Err() == nil:
			return acq, err
		}
	}
	switch {
	case in.stats != nil && in.stats().State != camera.Streaming:
		return camera.Acquisition{}, errors.New(
			cmp.Or(in.stats().Detail, "the camera did not answer in time: check its address"),
		)
	case lastGap != nil:
		return camera.Acquisition{}, fmt.Errorf("no frame arrived whole: %w", lastGap)
	}
	return camera.Acquisition{}, fmt.Errorf("%w within %v: check the trigger and the firewall, or raise --wait",
		errNoImage, c.Wait)
}

func (in *input) grab(ctx context.Context) (camera.Acquisition, error) {
	if in.trigger != nil {
		if err := in.trigger(ctx); err != nil {
			return camera.Acquisition{}, err
		}
	}
	return in.Next(ctx)
}

// checkNode connects to a node with the camera's settings. If the frame contains an image, checkNode also has the node
// inspect it.
func (c *checker) checkNode(ctx context.Context, frame inspection.Frame) error {
	cfg, err := c.cam.streamConfig(c.Client)
	if err != nil {
		return err
	}
	cfg.ReadyWait = c.Wait / 2
	cfg.Simulated = true
	s, err := camera.NewStream(cfg, c.log) //nolint:contextcheck // a stream lives until it is closed
	if err != nil {
		return err
	}
	connecting, cancel := context.WithTimeout(ctx, c.Wait)
	defer cancel()
	defer s.Close(connecting)
	if err := s.Connect(connecting); err != nil {
		return noNodeError(cmp.Or(s.Connected(), err))
	}
	if err := cmp.Or(checkRecipe(s, c.cam.Recipe), c.cam.checkTriggerOverBelt(s)); err != nil {
		return err
	}
	if err := c.cam.checkDelay(s); err != nil {
		c.add(Error, "%v", err)
	}
	if frame.Image.Data == nil {
		c.add(OK, "node: connected")
		return nil
	}
	if wanted := s.CameraSettings(); wanted != "" {
		if frame, err = c.retake(ctx, wanted); err != nil {
			return err
		}
		defer frame.Image.Data.Release()
	}
	if _, b := s.Belt(""); b != nil && c.cam.traits().freeRunning {
		return c.searchBelt(ctx, s, frame.Image)
	}
	return c.inspect(ctx, s, inspection.Frame{
		Image:     frame.Image,
		Simulated: true,
		Budget:    c.Wait,
		Recipe:    frame.Recipe,
		Segments:  frame.Segments,
		Sensor:    frame.Sensor,
		View:      cmp.Or(frame.View, c.cam.View),
		Reference: cmp.Or(frame.Reference, c.cam.Reference),

		CameraSettings: frame.CameraSettings,
		CameraSerial:   frame.CameraSerial,
	})
}

// retake takes a second test image, using the camera settings that the recipe asks for. The first image could not use
// these settings, because it was taken before connecting to a node.
func (c *checker) retake(ctx context.Context, wanted inspection.CameraSettings) (none inspection.Frame, _ error) {
	if c.cam.GenICam == nil {
		return none, fmt.Errorf("the recipe states %s, but only a GenICam camera can be set: "+
			"remove this camera's view from the recipe's camera_settings", wanted)
	}
	c.cam.wanted = func() inspection.CameraSettings { return wanted }
	acq, err := c.acquireImage(ctx)
	if err == nil && acq.Frame.CameraSettings != wanted {
		err = fmt.Errorf("the camera does not take %s: see its ranges with 'assay cameras show'", wanted)
	}
	if err != nil {
		acq.Frame.Image.Data.Release()
		return none, err
	}
	c.add(OK, "settings of the recipe: %s", wanted)
	return acq.Frame, nil
}

func (c *checker) inspect(ctx context.Context, s *camera.Stream, frame inspection.Frame) error {
	ticket, err := s.Send(ctx, frame)
	if err != nil {
		return err
	}
	o, err := ticket.Verdict(ctx)
	switch {
	case err != nil:
		return err
	case o.FellBack || o.Answer.Judgement.Source != inspection.SourceModel || o.Verdict == inspection.Undetermined:
		return fmt.Errorf("the node did not inspect the image (%s): %s", o.Reason, explain(o))
	case !o.Answer.Recorded:
		return errors.New("the node cannot record results: see 'assay status'")
	}
	c.add(OK, "node: %s by recipe %s in %v",
		o.Verdict, o.Answer.Judgement.Recipe.Name, o.Latency.Round(time.Millisecond))
	if budget := cmp.Or(c.cam.Budget, s.Budget(o.Frame.Recipe)); o.Latency > budget {
		c.add(Warning,
			"that exceeds the budget of %v, so a part would get the fallback: raise it, or see 'assay bench'", budget)
	}
	if c.Defocus == nil {
		return nil
	}
	if frame.Image, err = c.Defocus(frame.Image); err != nil {
		c.add(Warning, "no blurred copy of the image was tried: %v", err)
		return nil
	}
	defer frame.Image.Data.Release()
	if ticket, err = s.Send(ctx, frame); err != nil {
		return err
	}
	if o, err = ticket.Verdict(ctx); o.Verdict == inspection.Pass {
		c.add(Warning, "a blurred copy of the image is PASS, so a loose lens could hide defects: "+
			"set image.min_sharpness in the recipe")
	}
	return err
}
