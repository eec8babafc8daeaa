//go:build acceptance

package acceptance_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bluenviron/gortsplib/v5"
	"github.com/bluenviron/gortsplib/v5/pkg/base"
	"github.com/bluenviron/gortsplib/v5/pkg/description"
	"github.com/bluenviron/gortsplib/v5/pkg/format"
	"github.com/bluenviron/gortsplib/v5/pkg/format/rtpmjpeg"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/capture/agent"
	"github.com/assay-vision/assay/internal/testutil"
)

const (
	ipCameraDelay  = 400 * time.Millisecond
	ipCameraPeriod = 40 * time.Millisecond
	partBits       = 8  // A picture shows the number of its part as a row of this many squares.
	bitSide        = 16 // px
)

// stall is a fault of the simulated IP camera's stream.
type stall struct {
	until time.Time
	// drops is true if the pictures of the stall are lost. Otherwise they arrive in a burst afterwards.
	drops bool
	// reconnects is true if the camera ends its connection. The burst then comes on the next connection, where nothing
	// but its pace shows that the pictures are old.
	reconnects bool
}

// ipCamera is a simulated MJPEG camera whose pictures arrive ipCameraDelay after their exposure.
type ipCamera struct {
	t       *testing.T
	part    atomic.Int64 // the number of the part in front of the camera
	stall   atomic.Pointer[stall]
	stream  *gortsplib.ServerStream
	session atomic.Pointer[gortsplib.ServerSession] // the session that is playing, or nil
}

type picture struct {
	exposed time.Time
	part    int64
}

func startIPCamera(t *testing.T, address string) *ipCamera {
	c := &ipCamera{t: t}
	c.stall.Store(&stall{})
	server := &gortsplib.Server{Handler: c, RTSPAddress: address, WriteQueueSize: 4096}
	testutil.NoError(t, server.Start())
	media := &description.Media{Type: description.MediaTypeVideo, Formats: []format.Format{&format.MJPEG{}}}
	c.stream = &gortsplib.ServerStream{Server: server, Desc: &description.Session{Medias: []*description.Media{media}}}
	testutil.NoError(t, c.stream.Initialize())
	pictures := make(chan picture, 1000)
	var work sync.WaitGroup
	work.Go(func() {
		defer close(pictures)
		for tick := time.Tick(ipCameraPeriod); t.Context().Err() == nil; <-tick {
			pictures <- picture{time.Now(), c.part.Load()}
		}
	})
	work.Go(func() { c.send(t.Context(), media, pictures) })
	t.Cleanup(func() {
		work.Wait()
		c.stream.Close()
		server.Close()
	})
	return c
}

func (c *ipCamera) send(ctx context.Context, media *description.Media, pictures <-chan picture) {
	encoder := &rtpmjpeg.Encoder{}
	_ = encoder.Init()
	began, firstTimestamp := time.Now(), rand.Uint32()
	for p := range pictures {
		syncutil.Sleep(ctx, time.Until(p.exposed.Add(ipCameraDelay)))
		if s := c.stall.Load(); time.Now().Before(s.until) {
			if s.drops {
				continue
			}
			if s.reconnects {
				c.session.Swap(nil).Close()
				firstTimestamp = rand.Uint32()
			}
			for (time.Now().Before(s.until) || c.session.Load() == nil) && syncutil.Sleep(ctx, ipCameraPeriod) {
			}
		}
		packets, err := encoder.Encode(paintPart(p.part))
		if err != nil {
			c.t.Error(err)
		}
		for _, packet := range packets {
			packet.Timestamp = firstTimestamp + uint32(p.exposed.Sub(began).Seconds()*90000)
			_ = c.stream.WritePacketRTP(media, packet) // A failure is a stall too.
		}
	}
}

func (c *ipCamera) OnDescribe(*gortsplib.ServerHandlerOnDescribeCtx) (*base.Response, *gortsplib.ServerStream, error) {
	return c.OnSetup(nil)
}

func (c *ipCamera) OnSetup(*gortsplib.ServerHandlerOnSetupCtx) (*base.Response, *gortsplib.ServerStream, error) {
	return &base.Response{StatusCode: base.StatusOK}, c.stream, nil
}

func (c *ipCamera) OnPlay(play *gortsplib.ServerHandlerOnPlayCtx) (*base.Response, error) {
	c.session.Store(play.Session)
	return &base.Response{StatusCode: base.StatusOK}, nil
}

// paintPart returns a JPEG file that shows a number in binary. Its squares are too faint to count as defects.
func paintPart(number int64) []byte {
	im := image.NewRGBA(image.Rect(0, 0, partBits*bitSide, bitSide))
	for bit := range partBits {
		grey := image.NewUniform(color.Gray{Y: uint8(50 + 30*(number>>bit&1))})
		draw.Draw(im, image.Rect(bit*bitSide, 0, (bit+1)*bitSide, bitSide), grey, image.Point{}, draw.Src)
	}
	var file bytes.Buffer
	_ = jpeg.Encode(&file, im, nil)
	return file.Bytes()
}

func readPart(t *testing.T, file string) (number int64) {
	im, _, err := image.Decode(strings.NewReader(file))
	testutil.NoError(t, err)
	for bit := range partBits {
		if grey, _, _, _ := im.At(bit*bitSide+bitSide/2, bitSide/2).RGBA(); grey>>8 > 65 {
			number |= 1 << bit
		}
	}
	return number
}

// A PLC requests each part at the very moment at which the part replaces its predecessor. The test needs an idle machine.
func TestAcceptanceTriggeredIPCameraNeverAnswersWithAnotherPart(t *testing.T) {
	const requests, recovery = 200, 2 * time.Second
	stalls := map[int64]struct {
		stall
		length time.Duration
	}{
		25: {stall{}, 700 * time.Millisecond}, 50: {stall{}, 2500 * time.Millisecond},
		75: {stall{drops: true}, 900 * time.Millisecond}, 100: {stall{reconnects: true}, 2 * time.Second},
		125: {stall{drops: true}, 2500 * time.Millisecond}, 150: {stall{}, 1500 * time.Millisecond},
	}
	cameraAddr, plcAddr := testutil.PrivateAddr(t), testutil.PrivateAddr(t)
	ip := startIPCamera(t, cameraAddr)
	n := testutil.NewNode(t).UseTinyModel("part")
	n.Set(
		"plc.allow=127.0.0.0/8",
		"plc.text.stations=[{line: l, station: s, listen: '"+plcAddr+"'}]",
		"arming.settle=50ms",
	)
	n.Start().WaitReady()
	cameras := testutil.NewCameraAgent(
		t,
		fmt.Sprintf("nodes: [%q]\ncameras:\n  top: {line: l, station: s, recipe: part, "+
			"rtsp: {url: 'rtsp://%s/live', trigger: software, delay: %v}}", n.GRPCAddr(), cameraAddr, ipCameraDelay),
	)
	cameras.Start()
	cameras.WaitCamera("top", "streams", func(s agent.CameraStatus) bool {
		return s.State == camera.Streaming && s.Connected && s.Whole > 50
	})
	plc, err := new(net.Dialer).DialContext(t.Context(), "tcp", plcAddr)
	testutil.NoError(t, err)
	defer plc.Close()
	replies := bufio.NewScanner(plc)

	passed := map[string]bool{}
	expired := 0
	for part := int64(1); part <= requests; part++ {
		if s, ok := stalls[part]; ok {
			s.until = time.Now().Add(s.length)
			ip.stall.Store(&s.stall)
		}
		isInStall := time.Since(ip.stall.Load().until) < recovery
		ip.part.Store(part)
		// The belt moves on, so that a picture from long after the request shows no part.
		leave := time.AfterFunc(600*time.Millisecond, func() { ip.part.CompareAndSwap(part, 0) })
		fmt.Fprintln(plc, "SNAP", part)
		for replies.Scan() && !strings.HasPrefix(replies.Text(), "RESULT") {
		}
		if leave.Stop(); replies.Text() == fmt.Sprint("RESULT ", part, " PASS") {
			passed[fmt.Sprint(part)] = true
			continue
		}
		if expired++; !isInStall {
			t.Errorf("outside a stall, the PLC hears %q", replies.Text())
		}
		syncutil.Sleep(t.Context(), 200*time.Millisecond) // The station takes no request for arming.settle.
	}

	pictures := 0
	for _, r := range n.ListResults(inspection.Query{}) {
		if r.Frame.Key.Camera != "top" {
			continue
		}
		pictures++
		n.WaitImageKept(r.ID)
		_, file := n.Get("/v1/results/" + string(r.ID) + "/image")
		if shown := fmt.Sprint(readPart(t, file)); shown != r.Frame.Serial {
			t.Errorf("request %q was answered by a picture of part %s", r.Frame.Serial, shown)
		}
	}
	status := cameras.WaitCamera("top", "has reconnected", func(s agent.CameraStatus) bool { return s.Reconnects > 0 })
	t.Logf("%d requests: %d got their own part, %d expired in a stall; %d reconnections, %d pictures were taken",
		requests, len(passed), expired, status.Reconnects, status.Whole)
	if pictures != len(passed) || expired == 0 {
		t.Errorf(
			"%d pictures were recorded for %d parts that passed, and %d requests expired",
			pictures,
			len(passed),
			expired,
		)
	}
}
