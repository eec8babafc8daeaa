package demo

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/camera"
	"github.com/assay-vision/assay/camera/synthetic"
	"github.com/assay-vision/assay/cmd/assay/childnode"
	"github.com/assay-vision/assay/cmd/assay/cli"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// demoParts are the parts of the demo: what comes past the camera of each, and what the MES must learn of it.
var demoParts = []struct {
	serial  string
	boards  []bool // an image for each view, top then bottom; true: with defects
	refusal inspection.Refusal
	verdict inspection.Verdict
	story   string
}{
	{"SN-1", []bool{false, false}, "", inspection.Pass, "both sides are good"},
	{"SN-2", []bool{false, true}, inspection.RefusalVerdict, inspection.Fail, "its bottom has defects"},
	{"SN-3", []bool{false}, inspection.RefusalIncomplete, inspection.Undetermined, "its bottom never comes"},
	{"SN-4", nil, inspection.RefusalNotInspected, 0, "it is never inspected"},
}

// demoMES queries the interlock, and delivers webhooks to a receiver that starts late.
func (a *app) demoMES(ctx context.Context, d demoRun) error {
	source, err := synthetic.NewSource(synthetic.DefaultSource(synthetic.SetDemo, d.boards))
	if err != nil {
		return fmt.Errorf("--boards: %w", err)
	}
	defer source.Close()
	recipe := filepath.Join(d.dir, "recipes", "demo-board.yaml")
	if err := errors.Join(writeDemoRecipe(filepath.Dir(recipe), source.Series()), requireTwoViews(recipe)); err != nil {
		return err
	}
	secret := make([]byte, 32)
	_, _ = rand.Read(secret) // never fails
	secretFile := filepath.Join(d.dir, "mes.secret")
	if err := os.WriteFile(secretFile, []byte(base64.StdEncoding.EncodeToString(secret)+"\n"), 0o600); err != nil {
		return err
	}
	at, err := childnode.FreeAddrs(1)
	if err != nil {
		return err
	}
	program, err := siblingProgram("assayd")
	if err != nil {
		return err
	}
	node, err := childnode.Start(ctx, program, d.dir, reportWaiting, fmt.Sprintf("delivery.webhooks=[{name: mes, url: %q, secret_file: %q}]", "http://"+at[0]+"/", secretFile))
	if err != nil {
		return err
	}
	defer node.Stop()
	a.UseLocalNode(node.GRPC)
	fmt.Fprintf(a.Out, "A node is up at %s. It notifies an MES of each part, but the receiver is still down.\n", node.GRPC)
	if err := a.sendDemoParts(ctx, source); err != nil {
		return err
	}
	if err := errors.Join(a.checkInterlock(ctx), a.deliverParts(ctx, at[0], secret)); err != nil {
		return err
	}
	if d.stay != 0 {
		a.next("Where to look next, while the node is up:", hints{
			{cli.Self() + " --addr " + node.GRPC + " parts", "the result of each part"},
			{"curl -fsS 'http://" + node.HTTP + "/v1/interlock?serial=SN-1&line=demo&station=aoi' && echo go", "a whole interlock"},
			{cli.Self() + " --addr " + node.GRPC + " deliveries", "the webhooks and their backlog"},
		})
		wait(ctx, d.stay)
	}
	return nil
}

// requireTwoViews changes the demo's recipe so that a part has two sides.
func requireTwoViews(recipe string) error {
	text, err := os.ReadFile(recipe)
	if err != nil {
		return fmt.Errorf("read the demo's recipe: %w", err)
	}
	two := bytes.Replace(text, []byte("views: [top]"), []byte("views: [top, bottom]\npart_timeout: 2s"), 1)
	if len(two) == len(text) {
		return fmt.Errorf("%s does not say views: [top]", recipe)
	}
	return os.WriteFile(recipe, two, 0o600)
}

// sendDemoParts sends the images of all parts and waits until they are recorded.
func (a *app) sendDemoParts(ctx context.Context, source *synthetic.Source) (err error) {
	s, err := a.OpenStream(ctx, cli.CameraFlags{Line: "demo", Station: "aoi", Camera: "cam-1", Recipe: "demo-board", ConnectTimeout: frameTimeout}, nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cli.CloseStream(ctx, s, frameTimeout)) }()
	for _, p := range demoParts {
		for i, defects := range p.boards {
			shot, err := board(ctx, source, defects)
			if err != nil {
				return err
			}
			f := shot.Frame
			f.Serial, f.View, f.RunID, f.Lot, f.Budget = p.serial, []string{"top", "bottom"}[i], "1", "LOT-7", frameTimeout
			t, err := s.Send(ctx, f)
			f.Image.Data.Release()
			if err != nil {
				return err
			}
			if _, err := t.Settled(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// board draws boards until one is as it is wanted.
func board(ctx context.Context, source *synthetic.Source, defects bool) (camera.Shot, error) {
	for {
		shot, err := source.Next(ctx)
		if err != nil {
			return shot, fmt.Errorf("the demo needs more --boards: %w", err)
		}
		if truth, _ := source.Truth(shot.Frame.Serial); (len(truth) > 0) == defects {
			return shot, nil
		}
		shot.Frame.Image.Data.Release()
	}
}

// checkInterlock checks the interlock's answer for each part.
func (a *app) checkInterlock(ctx context.Context) error {
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	fmt.Fprintln(a.Out, "\nMay it move on?")
	var wrong []string
	for _, p := range demoParts {
		one, done := cli.CallContext(ctx)
		resp, err := assayv1.NewPartServiceClient(conn).MayPass(one, &assayv1.MayPassRequest{Serial: p.serial, Line: "demo", Station: "aoi"})
		done()
		if err != nil {
			return a.Explain("ask for part "+p.serial, err)
		}
		answer := "yes"
		if !resp.GetYes() {
			answer = "NO, " + resp.GetRefusal()
		}
		fmt.Fprintf(a.Out, "  %s (%s): %s: %s\n", p.serial, p.story, answer, resp.GetWhy())
		if resp.GetYes() != (p.refusal == "") || resp.GetRefusal() != string(p.refusal) {
			wrong = append(wrong, p.serial)
		}
	}
	if len(wrong) > 0 {
		return fmt.Errorf("the interlock's answer is wrong for %s", strings.Join(wrong, ", "))
	}
	return nil
}

// deliverParts starts the receiver and waits until it has each part's final state.
func (a *app) deliverParts(ctx context.Context, addr string, secret []byte) error {
	var lc net.ListenConfig
	lis, err := lc.Listen(ctx, "tcp", addr)
	if err != nil {
		return fmt.Errorf("start the receiver: %w", err)
	}
	fmt.Fprintln(a.Out, "\nThe receiver is up now. It receives:")
	var mu sync.Mutex
	last, all := map[string]inspection.Verdict{}, make(chan struct{})
	var once sync.Once
	allDelivered := func() bool {
		for _, p := range demoParts {
			if v, ok := last[p.serial]; ok != (p.boards != nil) || v != p.verdict {
				return false
			}
		}
		return true
	}
	receiving, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	var receiver sync.WaitGroup
	receiver.Go(func() {
		ended <- a.Receive(receiving, lis, [][]byte{secret}, func(id string, p *assayv1.Part) error {
			mu.Lock()
			defer mu.Unlock()
			last[p.GetSerial()] = proto.ToVerdict(p.GetVerdict())
			if allDelivered() {
				once.Do(func() { close(all) })
			}
			fmt.Fprint(a.Out, "  ")
			return a.PrintPart(id, p)
		}, func(*assayv1.Alarm) error { return nil })
	})
	defer receiver.Wait()
	defer stop()
	select {
	case <-all:
		mu.Lock()
		defer mu.Unlock()
		fmt.Fprintln(a.Out, "\nAs expected: one part moved on, three were stopped, and the MES was notified of each inspected part.")
		return nil
	case <-time.After(frameTimeout):
		return fmt.Errorf("after %v the receiver still lacks the final state of some parts", frameTimeout)
	case err := <-ended:
		return errors.Join(errors.New("the receiver ended"), err)
	case <-ctx.Done():
		return ctx.Err()
	}
}
