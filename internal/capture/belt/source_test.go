package belt

import (
	"context"
	"errors"
	"fmt"
	"image"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/capture/imagefile"
)

const (
	partLane  = 100
	partPitch = 120
)

// film shows white squares that move to the right, and that cross the line in every twentieth frame from frame 20 on.
type film struct {
	isLive       bool
	next, frames int
	// isSilent says which frames a live camera does not send. In the frames for which isFrozen holds, it repeats one image.
	isSilent, isFrozen func(frame int) bool
	shown              int
	pause              int // pause is the number of frames for which the belt stands still after frame 10.
}

func (f *film) Next(ctx context.Context) (acq camera.Acquisition, _ error) {
	for f.isLive {
		if !syncutil.Sleep(ctx, frameTime) {
			return acq, ctx.Err()
		}
		if f.isSilent == nil || !f.isSilent(f.next) {
			break
		}
		f.next++
	}
	if f.next >= f.frames {
		return acq, io.EOF
	}
	if f.isFrozen == nil || !f.isFrozen(f.next) {
		f.shown = f.next
	}
	shown := min(f.shown, max(f.shown-f.pause, 10))
	pixels := make([]byte, viewLength*viewLength)
	for x := range int(viewLength) {
		if behindFirst := 100 + usualStep*shown - x; behindFirst > 0 && behindFirst%partPitch <= partSide {
			for y := range int(partSide) {
				pixels[(partLane+y)*viewLength+x] = 255
			}
		}
	}
	pixels[0] = byte(f.shown) // sensor noise
	acq.Frame = inspection.Frame{Serial: "frame", RunID: "round", Lot: "LOT", Image: inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.Mono8,
		Width:       viewLength,
		Height:      viewLength,
		Stride:      viewLength,
		Data:        inspection.NewBuffer(nil, pixels),
	}}
	if acq.Live = f.isLive; f.isLive {
		acq.Due = time.Now()
	} else {
		acq.VideoTime = new(time.Duration(f.next) * frameTime)
	}
	f.next++
	return acq, nil
}

func (f *film) Close() error { return nil }

// fakeStream finds the film's squares, slower than the frames come.
type fakeStream struct {
	belt    func() *inspection.Belt
	hangs   func() bool
	recipe  func() string
	mu      sync.Mutex
	periods []inspection.UnobservedPeriod
	starts  []time.Time
}

func newFakeStream() *fakeStream {
	b := testBelt(inspection.BeltRight)
	return &fakeStream{
		belt:   func() *inspection.Belt { return b },
		hangs:  func() bool { return false },
		recipe: func() string { return "squares" },
	}
}

func (s *fakeStream) Connect(context.Context) error          { return nil }
func (s *fakeStream) Connected() error                       { return nil }
func (s *fakeStream) Budget(string) time.Duration            { return time.Second }
func (s *fakeStream) Belt(string) (string, *inspection.Belt) { return s.recipe(), s.belt() }

func (s *fakeStream) FindParts(ctx context.Context, small inspection.Frame) (found inspection.BeltSighting, _ error) {
	latency := 4 * frameTime
	if s.hangs() {
		latency = time.Hour
	}
	if !syncutil.Sleep(ctx, latency) {
		return found, context.Cause(ctx)
	}
	decoded, _, err := imagefile.Decode(small.Image.Data.Bytes())
	if err != nil {
		return found, err
	}
	const top, bottom = partLane / 2, (partLane + partSide) / 2
	for x := range small.Image.Width {
		n := len(found.Parts)
		switch {
		case decoded.(*image.Gray).GrayAt(x, top+5).Y < 128:
		case n > 0 && found.Parts[n-1].Box.X2 == float64(x):
			found.Parts[n-1].Box.X2++
		default:
			box := inspection.Box{X1: float64(x), Y1: top, X2: float64(x + 1), Y2: bottom}
			found.Parts = append(found.Parts, inspection.Candidate{Score: 1, Box: box})
		}
	}
	return found, nil
}

func (s *fakeStream) ReportUnobserved(p inspection.UnobservedPeriod) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.Reason == inspection.UnobservedRestart {
		s.starts = append(s.starts, p.From)
		return 0
	}
	if p.Key.Seq == 0 {
		s.periods = append(s.periods, p)
		return uint64(len(s.periods))
	}
	s.periods[p.Key.Seq-1] = p
	return p.Key.Seq
}

func isLostPart(err error) bool {
	lost, ok := errors.AsType[*camera.AcquisitionError](err)
	return ok && lost.IsPart
}

// readAll returns the source's frames, and the number of its lost parts.
func readAll(t *testing.T, src camera.Source) (frames []inspection.Frame, lost int) {
	t.Helper()
	defer src.Close()
	for {
		switch acq, err := src.Next(t.Context()); {
		case errors.Is(err, io.EOF):
			return frames, lost
		case errors.Is(err, camera.ErrAcquisition) && !acq.Live:
			lost++
		case err != nil:
			t.Fatal(err)
		default:
			frames = append(frames, acq.Frame)
		}
	}
}

func TestSourceYieldsOneWindowForEachPart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stream := newFakeStream()
		windows, lost := readAll(t, NewSource(&film{frames: 110}, stream, Config{}))
		if len(windows) != 5 || lost != 0 || len(stream.periods) > 0 {
			t.Fatalf("got %d windows, %d lost parts and %v, want 5 windows", len(windows), lost, stream.periods)
		}
		var replayed []inspection.Box
		find := func(ctx context.Context, small inspection.Image) (inspection.BeltSighting, error) {
			return stream.FindParts(ctx, inspection.Frame{Image: small})
		}
		err := Replay(t.Context(), &film{frames: 110}, stream.belt(), find, func(s Step) error {
			for _, part := range s.Parts {
				replayed = append(replayed, part.Box)
			}
			return nil
		})
		if err != nil || len(replayed) != len(windows) {
			t.Fatalf("the replay has %d parts and the error %v", len(replayed), err)
		}
		for i, f := range windows {
			if f.Serial != "" || f.RunID != "" || f.Lot != "LOT" || f.Recipe != "squares" {
				t.Errorf(
					"window %d has the serial %q, run %q, lot %q and recipe %q",
					i,
					f.Serial,
					f.RunID,
					f.Lot,
					f.Recipe,
				)
			}
			w, _ := inspection.WindowOf(f.Image.Data.Bytes())
			crossed := time.Duration(20*(i+1)) * frameTime
			if w == nil || w.Cut || w.VideoTime < crossed || w.VideoTime > crossed+2*frameTime ||
				w.Place().X1 != replayed[i].X1-partMargin*partSide {
				t.Fatalf("window %d is %+v, want the part that crossed at %v at %v", i, w, crossed, replayed[i])
			}
			decoded, _, _ := imagefile.Decode(f.Image.Data.Bytes())
			grey := decoded.(*image.Gray)
			if grey.Rect.Dx() != 64 || grey.GrayAt(15, 15).Y < 200 || grey.GrayAt(8, 32).Y > 50 {
				t.Errorf("window %d does not show its part in the middle", i)
			}
		}
	})
}

func TestSourceFollowsTheProduct(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stream := newFakeStream()
		b, began := stream.belt(), time.Now()
		stream.belt = func() *inspection.Belt {
			if frame := time.Since(began) / frameTime; frame > 10 && frame <= 90 {
				return b
			}
			return nil
		}
		frames, lost := readAll(t, NewSource(&film{isLive: true, frames: 100}, stream, Config{Live: true}))
		whole := 0
		for _, f := range frames {
			if f.Serial == "frame" {
				whole++
			}
		}
		// The two parts that are on their way to the line at the changeover are never judged.
		if whole != 20 || len(frames)-whole != 4 || lost != 2 {
			t.Errorf(
				"got %d whole frames, %d windows and %d lost parts, want 20, 4 and 2",
				whole,
				len(frames)-whole,
				lost,
			)
		}
		if len(stream.starts) > 0 {
			t.Error("a camera that was running before its product had a belt reports a restart")
		}
	})
}

func TestPartKeepsTheProductUnderWhichItCameIntoView(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stream, began := newFakeStream(), time.Now()
		stream.recipe = func() string {
			if time.Since(began) > 50*frameTime {
				return "next"
			}
			return "squares"
		}
		src := NewSource(&film{isLive: true, frames: 110}, stream, Config{Live: true})
		defer src.Close()
		var got []string
		for len(got) < 5 {
			acq, err := src.Next(t.Context())
			got = append(got, fmt.Sprint(acq.Frame.Recipe, " ", isLostPart(err)))
			cameIntoView := acq.Due.Add(-acq.Frame.InView).Sub(began)
			if isOld := acq.Frame.Recipe == "squares"; isOld != (cameIntoView <= 50*frameTime) {
				t.Errorf("part %d of %s came into view after %v", len(got), acq.Frame.Recipe, cameIntoView)
			}
		}
		want := []string{"squares false", "squares false", "squares true", "squares true", "next false"}
		if !slices.Equal(got, want) {
			t.Errorf("got the parts %q, want %q", got, want)
		}
		if len(stream.starts) != 1 || stream.starts[0].Sub(began) != frameTime {
			t.Errorf("got the starts %v, want that of the first frame", stream.starts)
		}
	})
}

func TestShortFreezeIsAPeriodIfTheFramesUsuallyDiffer(t *testing.T) {
	// The film goes on after three times the distance of its parts, so the boxes cannot show the freeze.
	isLong := func(frame int) bool { return frame >= 100 && frame < 160 }
	for name, c := range map[string]struct {
		film    film
		periods int
	}{
		"a sensor with noise":            {film{pause: 40, isFrozen: isLong}, 1},
		"a belt that has never stopped":  {film{isFrozen: isLong}, 0},
		"a camera that repeats at times": {film{pause: 40, isFrozen: func(n int) bool { return isLong(n) || n/4 == 11 }}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			stream := newFakeStream()
			c.film.isLive = true
			c.film.frames = 180
			readAll(t, NewSource(&c.film, stream, Config{Live: true}))
			if len(stream.periods) != c.periods {
				t.Errorf("%s: got the periods %v, want %d", name, stream.periods, c.periods)
			}
		})
	}
}

func TestFaultsOfALiveCameraBecomePeriods(t *testing.T) {
	const from, to = 50, 350
	isFaulty := func(frame int) bool { return frame >= from && frame < to }
	for reason, spoil := range map[inspection.UnobservedReason]func(*film, *fakeStream){
		inspection.UnobservedLostFrames: func(f *film, _ *fakeStream) { f.isSilent = isFaulty },
		inspection.UnobservedFrozen:     func(f *film, _ *fakeStream) { f.isFrozen, f.frames = isFaulty, to },
		inspection.UnobservedNoAnswer: func(_ *film, s *fakeStream) {
			began := time.Now()
			s.hangs = func() bool { return isFaulty(int(time.Since(began) / frameTime)) }
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			frames, stream, began := &film{isLive: true, frames: to + 20}, newFakeStream(), time.Now()
			spoil(frames, stream)
			var firstReport time.Time
			readAll(t, NewSource(frames, stream, Config{Live: true, OnPeriod: func(inspection.UnobservedPeriod) {
				if firstReport.IsZero() {
					firstReport = time.Now()
				}
			}}))
			if len(stream.periods) != 1 {
				t.Fatalf("%s: got the periods %v, want one", reason, stream.periods)
			}
			p := stream.periods[0]
			first, last := p.From.Sub(began)/frameTime, p.From.Add(p.Duration).Sub(began)/frameTime
			if p.Reason != reason || p.Lot != "LOT" || first > from+1 || first < from-8 || last < to || last > to+8 {
				t.Errorf("got %s from frame %d to %d, want %s from %d to %d", p.Reason, first, last, reason, from, to)
			}
			if firstReport.Sub(began) > (to-20)*frameTime {
				t.Errorf("%s was reported only when it was over", reason)
			}
		})
	}
}
