//go:build gocv_specific_modules

package process_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil/pythontest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// armedLine is a camera at line-1/aoi, and optionally pymodbus as its PLC.
type armedLine struct {
	*site
	camera *camera.Stream
	boards map[inspection.Verdict][]inspection.Frame
	taken  int

	commands io.Writer
	inputs   *json.Decoder
	mayBeOK  map[int]bool // numbers whose own image is a good one
	reads    int
}

// newArmedLine sorts boards by their verdict, as simulated frames, which arming ignores.
func newArmedLine(s *site) *armedLine {
	l := &armedLine{
		site:    s,
		camera:  s.connect(),
		boards:  map[inspection.Verdict][]inspection.Frame{},
		mayBeOK: map[int]bool{},
	}
	for src := newParts(s.t, distinct); len(l.boards[inspection.Pass]) < 2 || len(l.boards[inspection.Fail]) < 2; {
		shot, err := src.Next(s.t.Context())
		l.must(err)
		shot.Frame.Serial = ""
		shot.Frame.Simulated = true
		ticket, err := l.camera.Send(s.t.Context(), shot.Frame)
		l.must(err)
		v := s.settled([]*camera.Ticket{ticket})[0].Verdict
		shot.Frame.Simulated = false
		l.boards[v] = append(l.boards[v], shot.Frame)
	}
	return l
}

func (l *armedLine) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *armedLine) trigger(v inspection.Verdict) []*camera.Ticket {
	ticket, err := l.camera.Send(l.t.Context(), l.boards[v][l.taken%2])
	l.must(err)
	l.taken++
	return []*camera.Ticket{ticket}
}

func (l *armedLine) startPLC(address string) {
	cmd := pythontest.CommandWith(l.t.Context(), l.t, "pymodbus==3.11.3", "testdata/plc.py", address)
	in, err := cmd.StdinPipe()
	l.must(err)
	out, err := cmd.StdoutPipe()
	l.must(err)
	l.commands = in
	l.inputs = json.NewDecoder(out)
	cmd.Stderr = os.Stderr
	l.must(cmd.Start())
	l.t.Cleanup(func() { _ = cmd.Wait() })
}

// plc runs a command, and checks every slot of every read.
func (l *armedLine) plc(command ...any) (in []int) {
	l.t.Helper()
	_, err := fmt.Fprintln(l.commands, command...)
	l.must(err)
	l.must(l.inputs.Decode(&in))
	l.reads++
	for at := 16; at < len(in); at += 4 {
		n := in[at]
		verdict := in[at+1]
		ok := in[at+2]&1 != 0
		if ok && !l.mayBeOK[n] || ok != (verdict == 1) || n != 0 && at != 16+n%8*4 {
			l.t.Fatalf("register %d has the slot %v; good parts are %v", at, in[at:at+4], l.mayBeOK)
		}
	}
	return in
}

// request arms the station for number n. A request within arming.settle of a fault expires, and is made again.
func (l *armedLine) request(n int) {
	l.t.Helper()
	l.requestFor(n, fmt.Sprint("SN", n))
}

func (l *armedLine) requestFor(n int, serial string) {
	l.t.Helper()
	l.until("the station is ready", func() bool { return l.plc("read")[1] == 1 })
	l.plc("request", n, serial)
	l.until("it is armed", func() bool {
		in := l.plc("read")
		if in[3] != n && in[16+n%8*4] == n {
			l.plc("request", 0, serial)
			l.plc("request", n, serial)
		}
		return in[3] == n
	})
}

func (l *armedLine) slot(n int) []int { return l.plc("read")[16+n%8*4:][:4] }

// expect waits for a slot, and compares it with the interlock.
func (l *armedLine) expect(what string, n int, want inspection.Verdict) {
	l.t.Helper()
	l.until("the slot is filled", func() bool { return l.slot(n)[0] == n })
	slot := l.slot(n)
	code, body := l.get(fmt.Sprint("/v1/interlock?line=line-1&station=aoi&serial=SN", n))
	if slot[1] != int(want) || (code == http.StatusOK) != (want == inspection.Pass) ||
		(slot[3] > 0) != (want == inspection.Fail) {
		l.t.Fatalf("%s: slot %v and interlock %s, want %v", what, slot, body, want)
	}
	l.t.Logf("%-38s number %2d  %-12v flags %03b  defects %d  interlock %d", what, n, want, slot[2], slot[3], code)
}

func (l *armedLine) inspect(what string, n int, board, want inspection.Verdict) {
	l.t.Helper()
	l.request(n)
	l.mayBeOK[n] = want == inspection.Pass
	l.settled(l.trigger(board))
	l.expect(what, n, want)
}

func TestPLCWithPymodbus(t *testing.T) {
	const pass, fail, undetermined = inspection.Pass, inspection.Fail, inspection.Undetermined
	s := newSite(t, "", generous)
	address := freeAddr(t)
	s.set = []string{
		"plc.allow=127.0.0.1",
		"plc.modbus.listen=" + address,
		"plc.modbus.stations=[{unit: 7, line: line-1, station: aoi}]",
		"arming.timeout=1h",
		"arming.settle=50ms",
	}
	node := s.start().ready()
	l := newArmedLine(s)
	l.startPLC(address)
	l.inspect("good part", 1, pass, pass)

	l.request(2)
	l.plc("cut")
	l.settled(l.trigger(fail))
	l.expect("connection cut before the result", 2, fail)

	l.request(3)
	l.inspect("number written twice", 3, pass, pass)
	if in := l.plc("request", 3, "SN3"); in[5] != 3 || in[7] != 1 || in[28] != 3 {
		t.Fatalf("inputs are %v, want 3 parts, 1 NG, and slot 3 as it was", in)
	}
	l.mayBeOK[3] = false
	l.plc("request", 3, "OTHER")
	l.until("it is armed", func() bool { return l.plc("read")[3] == 3 })
	l.settled(l.trigger(pass))
	l.until("the slot says Error", func() bool { return l.slot(3)[2] == 6 })
	t.Logf("the same number for another serial: slot %v", l.slot(3))

	l.inspect("good part", 4, pass, pass)
	l.settled(l.trigger(pass))
	l.until("the OK is withdrawn", func() bool { return l.slot(4)[1] != 1 })
	l.expect("before an image without a request", 4, undetermined)
	l.inspect("after it", 5, pass, undetermined)
	l.inspect("recovered", 6, pass, pass)
	l.plc("withdraw", 6)
	l.until("the OK is withdrawn", func() bool { return l.slot(6)[1] != 1 })
	l.expect("withdrawn", 6, undetermined)

	l.requestFor(7, "SN1")
	l.must(node.cmd.Process.Signal(syscall.SIGSTOP))
	spooled := l.trigger(pass)
	node.kill()
	l.plc("cut")
	clear(l.mayBeOK)
	node = s.start().ready()
	if code, body := s.get("/v1/interlock?line=line-1&station=aoi&serial=SN1"); code != http.StatusConflict {
		t.Errorf("a part that was armed again before the kill gets %d %s, want 409", code, body)
	}
	l.request(8)
	l.settled(spooled)
	t.Logf("node killed between request 7 and its result: slot %v", l.slot(7))
	l.inspect("bad part behind 7's spooled good image", 8, fail, fail)
	l.inspect("recovered", 9, pass, pass)
	if _, body := s.get("/v1/parts?serial=SN4&verdict=UNDETERMINED"); !strings.Contains(body, "SN4") {
		t.Errorf("after the kill the MES gets %s, want SN4 UNDETERMINED", body)
	}

	node.terminate()
	l.plc("cut")
	clear(l.mayBeOK)
	s.set = append(s.set, "arming.timeout=100ms") // only now: no image above may depend on the machine's speed
	s.start().ready()
	if in := l.plc("request", 9, "SN9"); in[3] != 0 || in[20] != 9 || in[22] != 6 {
		t.Fatalf("inputs are %v after a cyclic write of the last request, want it unarmed and its slot Error", in)
	}
	l.plc("request", 0, "SN9")
	l.request(9)
	l.expect("request without an image, old PASS", 9, undetermined)
	l.settled(l.trigger(pass))
	l.expect("its image comes late", 9, undetermined)
	t.Logf("%d reads: no OK without PASS, none under another number", l.reads)
}

// arm calls Arm, and returns a function that waits for a state.
func (l *armedLine) arm(
	ctx context.Context,
	at *site,
	serial, runID string,
) func(assayv1.ArmPhase, bool) *assayv1.ArmResponse {
	ctx, cancel := context.WithTimeout(ctx, patience)
	l.t.Cleanup(cancel)
	stream, err := assayv1.NewStationServiceClient(at.dial()).
		Arm(ctx, &assayv1.ArmRequest{Line: "line-1", Station: "aoi", Serial: serial, RunId: runID})
	l.must(err)
	return func(phase assayv1.ArmPhase, ok bool) *assayv1.ArmResponse {
		for {
			state, err := stream.Recv()
			if l.must(err); state.GetPhase() == phase && state.GetOk() == ok {
				return state
			}
		}
	}
}

func TestArmingWhenACameraSendsToAnotherNode(t *testing.T) {
	const armed, decided = assayv1.ArmPhase_ARM_PHASE_ARMED, assayv1.ArmPhase_ARM_PHASE_DECIDED
	db := pgtest.Database(t)
	home := newSite(t, "", generous)
	other := newSite(t, "", generous)
	for name, s := range map[string]*site{"home": home, "other": other} {
		s.set = []string{
			"node.name=" + name, "record.url=" + db.URL, "record.password_file=" + db.PasswordFile, "record.lease=30s",
			"arming.stations=line-1/aoi", "arming.timeout=1h", "arming.settle=50ms",
		}
		s.start().ready()
	}
	l := newArmedLine(home)
	first := l.arm(t.Context(), home, "A", "")
	runID := first(armed, false).GetRunId()
	l.trigger(inspection.Pass)
	first(decided, true)
	followed := l.arm(t.Context(), other, "", runID)
	followed(decided, true)

	ctx, cancel := context.WithCancel(t.Context())
	l.arm(ctx, home, "B", "")(armed, false)
	home.closeStream(l.camera)
	l.camera = other.connect()
	if got := l.settled(l.trigger(inspection.Pass))[0].Verdict; got != inspection.Undetermined {
		t.Errorf("the other node says %v, want UNDETERMINED", got)
	}
	first(decided, false)
	followed(decided, false)
	cancel()

	other.closeStream(l.camera)
	l.camera = home.connect()
	again := l.arm(t.Context(), home, "B", "")
	runID = again(armed, false).GetRunId()
	l.taken++ // not the image that this node saw last
	l.trigger(inspection.Pass)
	again(decided, true)

	withdrawal := &assayv1.ArmRequest{Line: "line-1", Station: "aoi", RunId: runID, Withdraw: true}
	_, err := assayv1.NewStationServiceClient(home.dial()).Arm(t.Context(), withdrawal)
	l.must(err)
	again(decided, false)

	stream, err := assayv1.NewStationServiceClient(home.dial()).
		Arm(t.Context(), &assayv1.ArmRequest{Line: "line-1", Station: "typo"})
	l.must(err)
	if _, err := stream.Recv(); status.Code(err) != codes.FailedPrecondition {
		t.Errorf("a station that is not listed: got %v, want FAILED_PRECONDITION", err)
	}
}
