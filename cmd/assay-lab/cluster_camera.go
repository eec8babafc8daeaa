package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/demo"
	"github.com/assay-vision/assay/internal/synthetic"
)

// laterBoards is how many boards follow the demo's check. They fill the ten minutes of the charts. The number is
// limited, so that a forgotten demo does not fill the disk.
const laterBoards = 600 * boardsPerTrigger

// openCamera connects the demo's camera to the first slow node, from which it fails over to the second slow node.
func (nodes childNodes) openCamera(ctx context.Context, a *cli.App) (*camera.Stream, error) {
	var addrs []string
	for _, n := range nodes[fastNode+1:] {
		addrs = append(addrs, n.GRPC)
	}
	return a.OpenStream(ctx, cli.CameraFlags{
		Nodes:          addrs,
		Line:           "demo",
		Station:        "aoi",
		Camera:         "cam-1",
		Recipe:         "demo-board",
		ConnectTimeout: demo.FrameTimeout,
	}, nil)
}

// sendTrigger renders the boards of one trigger, and then sends them all at once. It returns no tickets if the source
// has run out.
func sendTrigger(ctx context.Context, s *camera.Stream, source camera.Source) (tickets []*camera.Ticket, err error) {
	var acquisitions []camera.Acquisition
	for len(acquisitions) < boardsPerTrigger {
		acquisition, err := source.Next(ctx)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		acquisitions = append(acquisitions, acquisition)
	}
	for _, acquisition := range acquisitions {
		acquisition.Frame.Budget = demo.FrameTimeout
		t, err := s.Send(ctx, acquisition.Frame)
		acquisition.Frame.Image.Data.Release()
		if err != nil {
			return nil, err
		}
		tickets = append(tickets, t)
	}
	return tickets, nil
}

// stayBusy waits as long as the user has asked for. Meanwhile it sends more boards, so that the charts keep moving.
func stayBusy(ctx context.Context, a *cli.App, opts demo.Options, nodes childNodes) {
	ctx, cancel := context.WithCancel(ctx)
	var sender sync.WaitGroup
	sender.Go(func() {
		if err := sendLaterBoards(ctx, a, opts.Boards, nodes); err != nil && ctx.Err() == nil {
			demo.ReportWaiting(fmt.Sprintf("the camera of the demo has stopped: %v", err))
		}
	})
	demo.Wait(ctx, opts.Stay)
	cancel()
	sender.Wait()
}

func sendLaterBoards(ctx context.Context, a *cli.App, alreadySent int, nodes childNodes) error {
	boards := synthetic.DefaultSource(synthetic.SetDemo, laterBoards)
	boards.First += alreadySent
	source, err := synthetic.NewSource(boards)
	if err != nil {
		return err
	}
	defer source.Close()
	s, err := nodes.openCamera(ctx, a)
	if err != nil {
		return err
	}
	defer func() { _ = cli.CloseStream(ctx, s, time.Second) }() // The nodes may already have stopped.
	for ctx.Err() == nil {
		next := time.Now().Add(triggerInterval)
		tickets, err := sendTrigger(ctx, s, source)
		if err != nil {
			return err
		}
		if len(tickets) == 0 {
			return fmt.Errorf("it has sent all of its %d boards", laterBoards)
		}
		if _, err := tickets[len(tickets)-1].Settled(ctx); err != nil {
			return err
		}
		syncutil.Sleep(ctx, time.Until(next))
	}
	return nil
}

// openBrowser shows a page in the desktop's browser. Without a desktop it does nothing, because xdg-open would then
// start a text browser in the demo's terminal.
func openBrowser(url string) {
	if os.Getenv("DISPLAY") == "" && os.Getenv("WAYLAND_DISPLAY") == "" {
		return
	}
	go func() { // xdg-open may return only when the user closes the browser.
		if err := exec.Command("xdg-open", url).Run(); err != nil {
			demo.ReportWaiting(fmt.Sprintf("no browser has opened (%v): open the page yourself", err))
		}
	}()
}
