package plc

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	maxLine      = 1024 // bytes
	writeTimeout = 10 * time.Second
	// selectTimeout is the time limit for the PRODUCT command, which stores the selection and loads the recipe's
	// models.
	selectTimeout = 5 * time.Minute
)

// session is one client connection that uses the PLC text protocol.
type session struct {
	server     *Server
	station    arming.Name
	conn       *connection
	answered   chan struct{} // answered is closed once the results of all requests so far have been sent.
	triggered  bool          // triggered is true once the client has requested an inspection on this connection.
	valueCount int           // valueCount is the number of measurements in the previous RESULT reply.
}

// serve reads and executes the connection's commands. A disconnection does not cancel open requests, because their
// images may already be on the way. The client can reconnect and get the outcome with the ASK command.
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
		c.conn.addCalls(1)
		verb, serial, err := parseCommand(lines.Text())
		switch verb {
		case "TRIG", "SNAP":
			err = c.handleTrigger(ctx, serial, verb == "SNAP")
		case "PRODUCT":
			err = c.handleProduct(ctx, serial)
		// WITHDRAW gets no reply of its own. The client receives the withdrawn request's RESULT line.
		case "WITHDRAW":
			err = c.handleWithdraw(ctx, serial)
		case "ASK":
			c.handleAsk(ctx, serial)
		}
		if err != nil {
			c.send(c.server.cfg.Templates.Error, "{reason}", err.Error())
		}
		c.conn.addCalls(-1)
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		c.send(c.server.cfg.Templates.Error, "{reason}", "the line is too long: end each command with CR or LF")
	// At EOF, wait until the remaining results are sent, because the client may have closed only its sending side.
	case err == nil:
		select {
		case <-c.answered:
		case <-ctx.Done():
		}
	}
}

// splitLines is a bufio.SplitFunc for lines that end in CR or LF. It drops an unterminated last line, because the
// serial in that line may be truncated.
func splitLines(data []byte, _ bool) (advance int, line []byte, _ error) {
	if i := bytes.IndexAny(data, "\r\n"); i >= 0 {
		return i + 1, data[:i], nil
	}
	return 0, nil, nil
}

// parseCommand splits a line into verb and argument. The verb is empty for an empty line, and after an error.
func parseCommand(line string) (verb, serial string, _ error) {
	// Trim spaces and NULs, because PLCs send padded, fixed-size buffers.
	verb, serial, _ = strings.Cut(strings.Trim(line, " \x00"), " ")
	verb = strings.ToUpper(verb)
	serial = inspection.CleanName(serial)
	mayStandAlone := slices.Contains([]string{"", "TRIG", "SNAP", "WITHDRAW"}, verb)
	if !mayStandAlone && (verb != "ASK" && verb != "PRODUCT" || serial == "") {
		return "", "", errors.New("unknown command: send TRIG, SNAP, WITHDRAW or ASK with a serial, " +
			"or PRODUCT <recipe>;<lot>")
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
	// Disconnect after a failed write. Otherwise the client would mistake the next reply for the lost reply.
	if err != nil {
		_ = c.conn.Close()
	}
}

var errReached = errors.New("the phase is reached")

// await sends a call to Router.Arm, and waits until the inspection request reaches the given phase. It returns the last
// state received, even on error. The optional callback `accepted` runs when the first state arrives.
func (c *session) await(
	ctx context.Context,
	call *assayv1.ForwardArmRequest,
	phase assayv1.ArmPhase,
	accepted func(),
) (last *assayv1.ForwardArmResponse, err error) {
	call.Request.Line = c.station.Line
	call.Request.Station = c.station.Station
	err = c.server.cfg.Router.Arm(ctx, call, func(m *assayv1.ForwardArmResponse) error {
		if last == nil && accepted != nil {
			accepted()
		}
		if last = m; m.GetState().GetPhase() >= phase {
			return errReached
		}
		return nil
	})
	if errors.Is(err, errReached) {
		return last, nil
	}
	return last, err
}

// handleTrigger handles the commands TRIG and SNAP, which request the inspection of a part. Every accepted request gets
// exactly one result, and results are sent in request order.
func (c *session) handleTrigger(ctx context.Context, serial string, fire bool) error {
	call := &assayv1.ForwardArmRequest{
		Trigger:     fire,
		Request:     &assayv1.ArmRequest{Serial: serial},
		Detached:    true,
		Reconnected: !c.triggered,
	}
	previous := c.answered
	done := make(chan struct{})
	accepted := make(chan error, 1)
	c.server.spawn(func() {
		defer close(done)
		c.conn.addCalls(1)
		defer c.conn.addCalls(-1)
		last, err := c.await(ctx, call, assayv1.ArmPhase_ARM_PHASE_ARMED, func() {
			c.conn.markController(0)
			accepted <- nil
		})
		if last == nil {
			accepted <- err
			return
		}
		if last.GetArmed() {
			c.send(c.server.cfg.Templates.Armed, "{serial}", serial)
		}
		<-previous
		c.sendResult(ctx, serial, last.GetState().GetRunId())
	})
	select {
	case err := <-accepted:
		if err == nil {
			c.answered = done
			c.triggered = true
		}
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// sendResult waits for the verdict of inspection runID and sends it to the client. If the station's lease holder fails
// or changes meanwhile, it sends UNDETERMINED.
func (c *session) sendResult(ctx context.Context, serial, runID string) {
	call := &assayv1.ForwardArmRequest{Request: &assayv1.ArmRequest{RunId: runID}}
	last, err := c.await(ctx, call, assayv1.ArmPhase_ARM_PHASE_DECIDED, nil)
	if err != nil {
		last = nil
	}
	state := last.GetState()
	verdict := proto.ToVerdict(state.GetVerdict())
	ok := "NG"
	if state.GetOk() {
		ok = "OK"
	}
	found := state.GetFindings()
	c.valueCount = c.countValues(found, verdict)
	pairs := append(valuePlaceholders(found.GetPlcValues(), c.valueCount),
		"{serial}", serial, "{verdict}", verdict.String(), "{ok}", ok,
		"{code}", strconv.Itoa(int(verdict)), "{defects}", strconv.Itoa(int(state.GetDefects())),
		"{defect_code}", found.GetDefectCode(), "{defect_number}", fmt.Sprint(found.GetDefectNumber()),
		"{tools}", fmt.Sprint(found.GetFailedTools()), "{read_serial}", found.GetReadSerial())
	c.send(c.server.cfg.Templates.Result, pairs...)
}

// countValues returns the number of measurement fields in a RESULT reply. The PLC expects a fixed number of fields,
// even for an uninspected part that has no measurements. For such a part, the number is taken from the station's recipe
// or, failing that, from the previous reply.
func (c *session) countValues(found *assayv1.PartFindings, verdict inspection.Verdict) int {
	if count := len(found.GetPlcValues()); count > 0 || verdict != inspection.Undetermined {
		return count
	}
	plant := c.server.cfg.Plant
	if r := plant.Recipe(plant.Order(c.station.Line, c.station.Station).Recipe).Recipe; r != nil {
		return len(proto.FromPLCValues(r.PLCValuesOf(nil)))
	}
	return c.valueCount
}

// handleProduct selects a product. The argument is RECIPE or RECIPE;LOT, and RECIPE is a name or a number. It blocks
// the connection until the selection is done, so that the next request is judged by the new recipe.
func (c *session) handleProduct(ctx context.Context, argument string) error {
	ctx, cancel := context.WithTimeout(ctx, selectTimeout)
	defer cancel()
	who := plcActor(c.conn.host)
	req := &assayv1.SelectProductRequest{Line: c.station.Line, Station: c.station.Station, By: who.Name, Wait: true}
	req.Recipe, req.Lot, _ = strings.Cut(argument, ";")
	if number, err := strconv.ParseUint(strings.TrimSpace(req.GetRecipe()), 10, 16); err == nil {
		req.Recipe = ""
		req.RecipeNumber = uint32(number)
	}
	call := &assayv1.ForwardSelectRequest{Request: req, Peer: who.From, Role: who.Role}
	s, err := c.server.cfg.Router.Select(ctx, call)
	switch templates := c.server.cfg.Templates; {
	case err != nil:
		return err
	case s.GetStatus() == selectionReady:
		c.send(templates.Selected,
			"{recipe}", s.GetRecipe(), "{number}", fmt.Sprint(s.GetRecipeNumber()), "{lot}", s.GetLot())
	default:
		c.send(templates.Refused, "{code}", strconv.Itoa(int(s.GetStatus())), "{reason}", s.GetDetail())
	}
	return nil
}

func (c *session) handleWithdraw(ctx context.Context, serial string) error {
	call := &assayv1.ForwardArmRequest{Request: &assayv1.ArmRequest{Serial: serial, Withdraw: true}}
	_, err := c.await(ctx, call, assayv1.ArmPhase_ARM_PHASE_WAITING, nil)
	if errors.Is(err, inspection.ErrNotFound) {
		return errors.New("this node has no request with that serial: withdraw only after TRIG")
	}
	return err
}

func (c *session) handleAsk(ctx context.Context, serial string) {
	answer, err := c.server.cfg.Router.Ask(ctx, c.station.Line, c.station.Station, serial)
	if err != nil {
		answer = &assayv1.CheckInterlockResponse{Refusal: "UNAVAILABLE"}
		c.server.warn("PLC of "+c.station.String(), notServed(c.station, err))
	}
	template := c.server.cfg.Templates.NG
	if answer.GetAllowed() {
		template = c.server.cfg.Templates.OK
	}
	c.send(template, "{serial}", serial, "{reason}", answer.GetRefusal())
}
