package plc

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/simonvetter/modbus"
	"go.uber.org/goleak"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming/armingtest"
	"github.com/assay-vision/assay/internal/line/control"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/testutil/poll"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const waitTimeout = 2 * time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type fixture struct {
	modbusAddr string
	*armingtest.Line
	t      *testing.T
	server *Server
	modbus *modbus.ModbusClient
	text   string
	plant  *armingtest.Plant
	// fired lets a test control camera triggers. Each trigger sends a reply channel on fired, and blocks until the test
	// replies with an error or nil.
	fired chan chan error
}

func start(t *testing.T, allow string, templates Templates) *fixture {
	t.Helper()
	return serve(t, armingtest.New(t), allow, templates)
}

func serve(t *testing.T, line *armingtest.Line, allow string, templates Templates) *fixture {
	t.Helper()
	f := &fixture{Line: line, t: t, fired: make(chan chan error)}
	f.plant = &armingtest.Plant{
		Store:  line.Store,
		Active: []alarm.Kind{alarm.ConsecutiveDefects, alarm.LateAnswers},
	}
	allowed, err := ParseAllow([]string{allow})
	must(t, err)
	f.server = New(Config{
		Router: &control.Router{
			Stations:   line.Stations,
			Interlock:  line.Check,
			Handshakes: func() control.Handshakes { return f.server },
			Trigger:    f.fire,
		},
		Plant:     f.plant,
		Templates: templates,
	}, slog.New(slog.DiscardHandler))
	e := Endpoint{Station: f.Station.Name(), Protocol: Modbus, Listen: "127.0.0.1:0", Allow: allowed, Unit: 1}
	text := e
	text.Protocol = Text
	must(t, errors.Join(f.server.Configure([]Endpoint{e, text})...))
	f.text = f.server.Addr(text).String()
	f.modbusAddr = f.server.Addr(e).String()
	f.modbus, err = modbus.NewClient(
		&modbus.ClientConfiguration{URL: "tcp://" + f.modbusAddr, Timeout: waitTimeout},
	)
	must(t, err)
	must(t, f.modbus.Open())
	t.Cleanup(func() {
		f.server.Close()
		_ = f.modbus.Close()
	})
	return f
}

func (f *fixture) await(address uint16, want ...uint16) {
	f.t.Helper()
	poll.Until(f.t, fmt.Sprintf("input %d is %v", address, want), func() error {
		got, err := f.modbus.ReadRegisters(address, uint16(len(want)), modbus.INPUT_REGISTER)
		if err != nil {
			f.t.Fatalf("read input %d: %v", address, err)
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("it is %v", got)
		}
		return nil
	})
}

// dial connects to the server's text protocol port. The returned function sends a string, and checks that the next
// response lines start with the wanted prefixes.
func (f *fixture) dial() (func(send string, want ...string), *net.TCPConn) {
	conn, err := net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(netip.MustParseAddrPort(f.text)))
	must(f.t, err)
	must(f.t, conn.SetDeadline(time.Now().Add(waitTimeout)))
	f.t.Cleanup(func() { _ = conn.Close() })
	answers := bufio.NewReader(conn)
	return func(send string, want ...string) {
		f.t.Helper()
		_, _ = io.WriteString(conn, send) // the read below reports any error
		for _, w := range want {
			if got, err := answers.ReadString('\n'); !strings.HasPrefix(got, w) {
				f.t.Fatalf("after %q: got %q (%v), want %q", send, got, err, w)
			}
		}
	}, conn
}

// The test uses literal addresses in order to check the published register map.
func TestRegisterMap(t *testing.T) {
	f := start(t, "127.0.0.1", DefaultTemplates())
	must(t, f.modbus.WriteRegisters(0, append(block("A", 9), 77)))
	must(t, f.modbus.WriteRegisters(0, block("B", 10)))
	f.await(1, 1, 5, 9)
	id := f.Trigger(inspection.Fail)
	f.await(3, 10)
	f.Trigger(inspection.Review)
	f.await(20, 9, 3, 2, 1, 10, 2, 2, 0)
	// Writing holding registers must not change the input registers with the same addresses.
	must(t, f.modbus.WriteRegisters(24, []uint16{10, 1, 1, 0}))
	f.Decide(id, inspection.JudgedGood)
	f.await(20, 9, 1, 1, 0, 10, 2, 2, 0)
	f.await(4, 0, 2, 0, 2, 77)
	must(t, f.modbus.WriteRegister(32, 0))
	f.await(16, make([]uint16, 32)...)

	_, coil := f.modbus.ReadCoil(0)
	_, input := f.modbus.ReadRegisters(487, 2, modbus.INPUT_REGISTER)
	holding := f.modbus.WriteRegister(98, 1)
	must(t, f.modbus.SetUnitId(2))
	got := []error{coil, input, holding, f.modbus.WriteRegister(0, 1)}
	want := []error{
		modbus.ErrIllegalFunction,
		modbus.ErrIllegalDataAddress,
		modbus.ErrIllegalDataAddress,
		modbus.ErrGWTargetFailedToRespond,
	}
	if !slices.EqualFunc(got, want, errors.Is) {
		t.Errorf("exceptions are %v, want %v", got, want)
	}
}

func TestSecondPLCTakesOverOnlyFromASilentOne(t *testing.T) {
	f := start(t, "127.0.0.0/8", DefaultTemplates())
	u := f.server.unitOf(f.Station)
	first := origin{host: netip.MustParseAddr("127.0.0.2")}
	second := origin{host: netip.MustParseAddr("127.0.0.3")}
	must(t, u.write(first, 0, append(block("A", 0), 1)))
	u.lastWrite = u.lastWrite.Add(waitTimeout)
	if err := u.write(second, HoldingRequest, []uint16{1}); !errors.Is(err, errServerDeviceBusy) {
		t.Fatalf("got %v, want busy", err)
	}
	u.lastWrite, u.lastHeartbeat = time.Now().Add(-silenceTimeout), u.lastHeartbeat.Add(-silenceTimeout)
	must(t, u.write(second, HoldingRequest, []uint16{1}))
	f.await(InputArmed, 1)
	f.Trigger(inspection.Pass)
	// The part gets an error, because the second PLC must not use a serial that the first PLC wrote.
	f.await(20, 1, 0, FlagNG|FlagError)
	got := strings.Join(inspection.ProblemTexts(f.server.Warnings()), "\n")
	if !strings.Contains(got, "heartbeat") || !strings.Contains(got, "no serial") {
		t.Errorf("warnings are %q, want heartbeat and serial", got)
	}
}

func TestOnlyListedAddressesAreServed(t *testing.T) {
	f := start(t, "10.0.0.0/8", DefaultTemplates())
	if err := f.modbus.WriteRegisters(0, block("A", 1)); err == nil {
		t.Error("Modbus took a write")
	}
	say, conn := f.dial()
	say("ASK A\n")
	if n, _ := conn.Read(make([]byte, 1)); n > 0 {
		t.Error("the text port answered")
	}
}

// leak opens more connections than the server allows, like a PLC that never closes them. All but the first send a
// request, so the server should evict the first.
func (f *fixture) leak(address, request string) {
	var conns []net.Conn
	for i := range maxConnections + 10 {
		conn, err := net.Dial("tcp", address)
		must(f.t, err)
		f.t.Cleanup(func() { _ = conn.Close() })
		must(f.t, conn.SetDeadline(time.Now().Add(waitTimeout)))
		conns = append(conns, conn)
		if i > 0 {
			_, _ = io.WriteString(conn, request) // the read below reports any error
			_, err = conn.Read(make([]byte, 1))
			must(f.t, err)
		}
	}
	_, err := io.ReadAll(conns[0])
	must(f.t, err)
	warnings := strings.Join(inspection.ProblemTexts(f.server.Warnings()), "\n")
	if !strings.Contains(warnings, address) || !strings.Contains(warnings, "256 sessions of 127.0.0.1") {
		f.t.Errorf("the warnings do not name port and caller: %q", warnings)
	}
}

func TestFullModbusPortAdmitsANewcomerAndKeepsThePLC(t *testing.T) {
	const readHeartbeat = "\x00\x01\x00\x00\x00\x06\x01\x04\x00\x00\x00\x01"
	f := start(t, "127.0.0.1", DefaultTemplates())
	must(t, f.modbus.WriteRegister(HoldingRequest, 0))
	f.leak(f.modbusAddr, readHeartbeat)
	must(t, f.modbus.WriteRegisters(0, block("A", 1)))
	f.await(3, 1)
}

func TestFullTextPortAdmitsANewcomerAndKeepsThePLC(t *testing.T) {
	f := start(t, "127.0.0.1", DefaultTemplates())
	plc, _ := f.dial()
	plc("TRIG A\n", "ARMED A")
	f.Trigger(inspection.Pass)
	plc("", "RESULT A PASS")
	f.leak(f.text, "ASK A\n")
	plc("TRIG B\n", "ARMED B")
}

func TestTextCommands(t *testing.T) {
	f := start(t, "127.0.0.1", DefaultTemplates())
	say, conn := f.dial()
	say("ASK A 1\rHELLO\nTRIG A 1\r\n", "NG A 1 NOT_INSPECTED\r\n", "ERROR unknown", "ARMED A 1\r\n")
	f.Trigger(inspection.Pass)
	say("", "RESULT A 1 PASS\r\n")
	say("\x00\x00ASK A 1\nTR", "OK A 1\r\n")
	say("IG A 1\r", "ARMED A 1\r\n")
	must(t, conn.Close())
	say, conn = f.dial()
	say("ASK A 1\n", "NG A 1 IN_DOUBT")
	f.Trigger(inspection.Fail)
	say("ASK A 1\nTRIG B\nASK cut sho", "NG A 1 VERDICT", "ARMED B")
	must(t, conn.CloseWrite())
	f.Trigger(inspection.Review)
	say("", "RESULT B REVIEW")
}

func TestResultsKeepTheirOrderAndTemplate(t *testing.T) {
	templates := DefaultTemplates()
	templates.Result = "\x02{serial};{code};{ok};{defects}\x03"
	templates.LineEnd = "\n"
	f := start(t, "127.0.0.1", templates)
	say, _ := f.dial()
	say("TRIG {ok}\n", "ARMED {ok}\n")
	slow := f.Capture()
	d := f.Station.Assign(t.Context(), &slow)
	say("TRIG B\n", "ARMED B\n")
	f.Trigger(inspection.Pass)
	say("ASK B\n", "OK B\n")
	must(t, f.Deliver(slow, inspection.Fail))
	d.Done()
	say("", "\x02{ok};3;NG;1\x03\n", "\x02B;1;OK;0\x03\n")
}

func TestUnsafeTemplatesAreRefused(t *testing.T) {
	for i, change := range []func(*Templates){
		func(t *Templates) { t.Result = "RESULT {serial} PASS" },
		func(t *Templates) { t.Armed = "{verdict}" },
		func(t *Templates) { t.NG = t.OK },
	} {
		templates := DefaultTemplates()
		if change(&templates); templates.Validate() == nil {
			t.Errorf("change %d is accepted", i)
		}
	}
}

func FuzzCommands(f *testing.F) {
	f.Add("TRIG A\r\nask \x1dB\x00\nASK\rTRIG \xff\n")
	f.Fuzz(func(t *testing.T, input string) {
		lines := bufio.NewScanner(strings.NewReader(input))
		for lines.Split(splitLines); lines.Scan(); {
			verb, serial, err := parseCommand(lines.Text())
			if inspection.ValidName("serial", serial) != nil ||
				err != nil && (verb != "" || strings.ContainsAny(err.Error(), "\r\n")) {
				t.Errorf("%q gives %q, %q, %v", lines.Text(), verb, serial, err)
			}
		}
	})
}

func TestWebPageCannotArmAStation(t *testing.T) {
	say, conn := start(t, "127.0.0.1", DefaultTemplates()).dial()
	say("POST / HTTP/1.1\r\nHost: node\r\n\r\nTRIG A\n")
	if n, _ := conn.Read(make([]byte, 1)); n > 0 {
		t.Error("the text port serves an HTTP request")
	}
}

func TestPLCWithdrawsARequestByItsNumber(t *testing.T) {
	f := start(t, "127.0.0.1", DefaultTemplates())
	must(t, f.modbus.WriteRegisters(0, append(block("A", 1), 0, 2)))
	f.await(InputArmed, 1)
	f.Trigger(inspection.Pass)
	// The PLC wrote 2 to the withdraw register before request 2 existed. That stale value must not withdraw the request
	// now.
	must(t, f.modbus.WriteRegisters(0, append(block("B", 2), 0, 2)))
	f.await(InputArmed, 2)
	f.Trigger(inspection.Pass)
	f.await(20, 1, 1, FlagOK, 0, 2, 1, FlagOK, 0)
	must(t, f.modbus.WriteRegister(34, 1))
	f.await(20, 1, 0, FlagNG|FlagError, 0, 2, 1, FlagOK, 0)
}

func TestPLCWithdrawsARequestByText(t *testing.T) {
	f := start(t, "127.0.0.1", DefaultTemplates())
	say, _ := f.dial()
	say("WITHDRAW A\nTRIG A\n", "ERROR this node has no request", "ARMED A\r\n")
	say("TRIG B\nWITHDRAW B\nASK A\n", "NG A ")
	f.Trigger(inspection.Pass)
	say("", "RESULT A PASS\r\n", "RESULT B UNDETERMINED\r\n")
}

func TestCyclicWriteAfterARestartIsNoNewRequest(t *testing.T) {
	f := start(t, "127.0.0.1", DefaultTemplates())
	must(t, f.modbus.WriteRegisters(0, block("A", 1)))
	f.await(InputArmed, 1)
	f.Trigger(inspection.Pass)
	f.await(20, 1, 1, FlagOK)

	f.server.Close()
	f.Restart(time.Hour)
	f = serve(t, f.Line, "127.0.0.1", DefaultTemplates())
	for range 2 {
		must(t, f.modbus.WriteRegisters(0, block("A", 1)))
	}
	f.await(20, 1, 0, FlagNG|FlagError)
	must(t, f.modbus.WriteRegisters(0, block("B", 2)))
	f.await(InputArmed, 2)
	f.Trigger(inspection.Pass)
	f.await(24, 2, 1, FlagOK)
	say, _ := f.dial()
	say("ASK A\n", "OK A\r\n")
}

func TestSlotShowsNoOKOnceTheStationIsInSetup(t *testing.T) {
	f := start(t, "127.0.0.1", DefaultTemplates())
	request := make([]uint16, HoldingRequest+1)
	request[HoldingSerial] = 'A' << 8
	request[HoldingRequest] = 1
	must(t, f.modbus.WriteRegisters(0, request))
	f.await(InputArmed, 1)
	f.Trigger(inspection.Pass)
	const slot = InputSlots + SlotSize
	f.await(slot, 1, uint16(inspection.Pass), FlagOK)

	change := inspection.ModeChange{Line: "l", Station: "s", Mode: inspection.ModeSetup, Reason: "a new lens"}
	must(t, f.ChangeMode(t.Context(), change))
	got, err := f.modbus.ReadRegisters(slot, 3, modbus.INPUT_REGISTER)
	if want := []uint16{
		1,
		uint16(inspection.Undetermined),
		FlagNG | FlagError,
	}; err != nil ||
		!slices.Equal(got, want) {
		t.Errorf("the first scan after the switch: got %v (%v), want %v", got, err, want)
	}
	exchange, _ := f.dial()
	exchange("ASK A\nASK B\n", "NG A SETUP", "NG B SETUP")
	if link := f.server.Describe(f.Station).GetModbus(); link.GetHost() != "127.0.0.1" {
		t.Errorf("got the link %v, want the PLC's address", link)
	}
}
