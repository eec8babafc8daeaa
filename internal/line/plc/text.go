package plc

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
)

const (
	maxLine      = 1024 // bytes
	writeTimeout = 10 * time.Second
)

func (s *Server) listenText(address string, station *arming.Station) error {
	bound, err := s.listen(address, func(ctx context.Context, conn net.Conn, _ netip.Addr) {
		c := &session{server: s, station: station, conn: conn}
		c.serve(ctx)
	})
	s.textAddrs[station] = bound
	if err != nil {
		return fmt.Errorf("serve text for %s: %w: change its listen in plc.text.stations", station.Name(), err)
	}
	return nil
}

// session is one connection of the text interface.
type session struct {
	server   *Server
	station  *arming.Station
	conn     net.Conn
	answered chan struct{} // closed when all requests so far have their result
}

// serve executes the commands of a connection. Requests stay armed when it ends: their images may be in flight, and the
// client can get the verdict with ASK.
func (c *session) serve(ctx context.Context) {
	c.answered = make(chan struct{})
	close(c.answered)
	lines := bufio.NewScanner(c.conn)
	lines.Buffer(nil, maxLine)
	lines.Split(splitLines)
	for lines.Scan() {
		// Refuse HTTP: any web page opened on an allowed host could send commands as a request body.
		if strings.HasPrefix(lines.Text(), "POST /") {
			return
		}
		verb, serial, err := parseCommand(lines.Text())
		switch verb {
		case "TRIG":
			err = c.handleTrigger(ctx, serial)
		case "WITHDRAW": // the request's RESULT is its answer
			if !c.station.WithdrawSerial(serial) {
				err = errors.New("this node has no request with that serial: withdraw only after TRIG")
			}
		case "ASK":
			c.handleAsk(ctx, serial)
		}
		if err != nil {
			c.send(c.server.cfg.Templates.Error, "{reason}", err.Error())
		}
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		c.send(c.server.cfg.Templates.Error, "{reason}", "the line is too long: end each command with CR or LF")
	case err == nil: // the client may have closed only its sending side
		select {
		case <-c.answered:
		case <-ctx.Done():
		}
	}
}

// splitLines ends a line at CR or LF. It drops an unfinished last line, whose serial may be cut short.
func splitLines(data []byte, _ bool) (advance int, line []byte, _ error) {
	if i := bytes.IndexAny(data, "\r\n"); i >= 0 {
		return i + 1, data[:i], nil
	}
	return 0, nil, nil
}

// parseCommand splits a line into verb and serial. The verb is empty for an empty line, and after an error.
func parseCommand(line string) (verb, serial string, _ error) {
	verb, serial, _ = strings.Cut(strings.Trim(line, " \x00"), " ") // PLCs pad fixed-size buffers
	verb = strings.ToUpper(verb)
	serial = inspection.CleanName(serial)
	if verb != "" && verb != "TRIG" && verb != "WITHDRAW" && (verb != "ASK" || serial == "") {
		return "", "", errors.New("unknown command: send TRIG <serial>, WITHDRAW <serial> or ASK <serial>")
	}
	if err := inspection.ValidName("serial", serial); err != nil {
		return "", "", err
	}
	return verb, serial, nil
}

func (c *session) send(template string, pairs ...string) {
	err := c.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
	if err == nil {
		_, err = io.WriteString(c.conn, fill(template, pairs...)+c.server.cfg.Templates.LineEnd)
	}
	if err != nil { // the client would mistake the next answer for the lost one
		_ = c.conn.Close()
	}
}

// handleTrigger arms the station. It sends exactly one result per request, in the order of the requests.
func (c *session) handleTrigger(ctx context.Context, serial string) error {
	request, err := c.station.Arm(inspection.ArmRequest{Serial: serial})
	if err != nil {
		return err
	}
	templates := &c.server.cfg.Templates
	previous := c.answered
	done := make(chan struct{})
	c.answered = done
	c.server.spawn(func() {
		defer close(done)
		if await(ctx, request, inspection.ArmArmed); request.Armed() {
			c.send(templates.Armed, "{serial}", serial)
		}
		<-previous
		state := await(ctx, request, inspection.ArmDecided)
		ok := "NG"
		if state.OK {
			ok = "OK"
		}
		c.send(templates.Result, "{serial}", serial, "{verdict}", state.Verdict.String(), "{ok}", ok,
			"{code}", strconv.Itoa(int(state.Verdict)), "{defects}", strconv.Itoa(state.Defects))
	})
	return nil
}

// await returns the first state in or after a phase, or UNDETERMINED when ctx ends.
func await(ctx context.Context, request *arming.Request, phase inspection.ArmPhase) inspection.ArmState {
	for state := range request.States(ctx) {
		if state.Phase >= phase {
			return state
		}
	}
	return inspection.ArmState{}
}

func (c *session) handleAsk(ctx context.Context, serial string) {
	answer := inspection.InterlockResult{Refusal: "UNAVAILABLE"}
	switch latest, err := c.station.LatestRun(ctx, serial); {
	case err == nil:
		answer = inspection.MayPass(&latest, inspection.InterlockConditions{})
	case errors.Is(err, inspection.ErrNotFound):
		answer = inspection.MayPass(nil, inspection.InterlockConditions{})
	default:
		c.server.warn("PLC of "+c.station.Name().String(), err.Error())
	}
	template := c.server.cfg.Templates.NG
	if answer.Yes {
		template = c.server.cfg.Templates.OK
	}
	c.send(template, "{serial}", serial, "{reason}", string(answer.Refusal))
}
