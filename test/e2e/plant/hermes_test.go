package plant

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"time"

	"github.com/assay-vision/assay/internal/line/hermes"
	"github.com/assay-vision/assay/internal/sim/hermessim"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/test/testbed"
)

// hop simulates the machines upstream and downstream of an `assay hermes hop` process. It never transports a board.
// Each board is offered downstream and then withdrawn, as if removed by hand.
type hop struct {
	upstream net.Conn
	triggers chan struct{}
	offers   chan hermes.Message
}

func say(to net.Conn, m hermes.Message) error {
	_, err := to.Write(m.Encode(time.Now()))
	return err
}

func (c *cell) startHop() *hop {
	t := c.plant.t
	s := c.stations[lastStation]
	h := &hop{triggers: make(chan struct{}), offers: make(chan hermes.Message, 1024)}
	agent := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		select {
		case h.triggers <- struct{}{}:
		// Drop the trigger, because the test is no longer waiting for this board.
		case <-time.After(100 * time.Millisecond):
		}
	}))
	t.Cleanup(agent.Close)
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	testutil.NoError(t, err)
	defer listener.Close()
	addr := testutil.PrivateAddr(t)
	process := testutil.StartProcess(t, exec.Command(
		program("assay"),
		"hermes",
		"hop",
		"--line",
		s.line,
		"--station",
		s.name,
		"--upstream",
		listener.Addr().String(),
		"--listen",
		addr,
		"--allow",
		"127.0.0.0/8",
		"--trigger",
		agent.URL,
		"--resume",
		"0",
		"--addr",
		c.plant.nodes[c.home].Addr(testbed.GRPCPort),
	))

	var downstream net.Conn
	process.Eventually("the hop listens", func() error {
		downstream, err = new(net.Dialer).DialContext(t.Context(), "tcp", addr)
		return err
	})
	hello := hermes.NewServiceDescription("simulated machine", 1)
	hello.Children = []hermes.Message{{Name: "SupportedFeatures"}}
	testutil.NoError(t, say(downstream, hello))
	h.upstream, err = listener.Accept()
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = errors.Join(h.upstream.Close(), downstream.Close()) })
	_, err = hermes.NewReader(h.upstream).Read()
	testutil.NoError(t, errors.Join(err, say(h.upstream, hello)))
	messages := hermes.NewReader(downstream)
	_, err = messages.Read()
	testutil.NoError(t, errors.Join(err, say(downstream, hermes.New(hermes.MachineReady, "FailedBoard", "0"))))
	go func() {
		for m, err := messages.Read(); err == nil; m, err = messages.Read() {
			if m.Name == hermes.BoardAvailable {
				h.offers <- m
			}
		}
	}()
	return h
}

func (c *cell) conveyByHermes(serial string, trigger func() *run) bool {
	board := hermessim.Board(serial)
	if err := say(c.hop.upstream, board); err != nil {
		c.fail("the hop keeps its connections", "%v", err)
	}
	// Revoke the offered board when this function returns. Ignore any error, because a broken connection will be
	// noticed when the next board is offered.
	defer func() { _ = say(c.hop.upstream, hermes.New(hermes.RevokeBoardAvailable)) }()
	s := c.stations[lastStation]
	// Keep the timeout short, because a refused board is never offered downstream and so uses up the whole wait.
	// remedyTime extends it when the board is expected to pass.
	ctx, cancel := context.WithTimeout(c.plant.ctx, time.Second+c.remedyTime)
	defer cancel()
	for {
		select {
		case <-c.hop.triggers:
			if trigger(); serial == goodChallengePart || serial == badChallengePart {
				return false
			}
		case offer := <-c.hop.offers:
			if offer.BoardID() != board.BoardID() {
				continue
			}
			c.logf("    Hermes offers FailedBoard %d", offer.Quality())
			c.checkPart("Hermes", offer.Quality() == hermes.Good, s, serial, wholePanel)
			for _, sub := range offer.Child("SubBoards").Children {
				c.checkPart("Hermes", sub.Int("St") == 1, s, serial, sub.Int("Pos")-1)
			}
			return offer.Quality() == hermes.Good
		case <-ctx.Done():
			return false
		}
	}
}
