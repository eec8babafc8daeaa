//go:build acceptance

package acceptance_test

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"fmt"
	"image"
	"io"
	"math"
	"net"
	"net/netip"
	"os/exec"
	"sync"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/enip"
	"github.com/assay-vision/assay/internal/line/enip/assembly"
	"github.com/assay-vision/assay/internal/line/enip/eniptest"
	"github.com/assay-vision/assay/internal/testutil"
)

// stripesRecipe measures the brightness of three stripes in an image. The first stripe is dark on a defective part. The
// other two encode the part's number and are sent to the PLC. The test can thus check that each OK belongs to the right
// part.
const stripesRecipe = `name: stripes
budget: 10m
image: {size: [96, 32], refuse_repeated: false}
regions:
  - {name: quality, tool: bright, box: [0, 0, 32, 32]}
  - {name: hundreds, tool: grey, box: [32, 0, 64, 32]}
  - {name: units, tool: grey, box: [64, 0, 96, 32]}
tools:
  bright: {brightness: {min: 100}}
  grey: {brightness: {min: 10}}
plc_values:
  - {region: hundreds, value: brightness}
  - {region: units, value: brightness}
`

// stripeOffset encodes numbers as stripes: the number n is drawn with the grey value n+stripeOffset.
const stripeOffset = 50

func isGoodPart(part int) bool { return part%7 != 3 }

// stripesSerial returns a part's serial number. Its length varies with the part, from 7 to 32 characters.
func stripesSerial(part int) string { return fmt.Sprintf("SN%0*d", 5+part%26, part) }

// logixPLC simulates the PLC of a line on which each part stops under the camera. It checks every EtherNet/IP packet
// that it receives.
type logixPLC struct {
	t       *testing.T
	camera  *camera.Stream
	write   func(assembly.Data)
	number  int
	outputs assembly.Data

	mu      sync.Mutex
	inputs  assembly.Data
	packets int
	imaged  map[int]int // imaged maps each request number to the part that was photographed for that request.
	falseOK string
}

func newLogixPLC(t *testing.T, cam *camera.Stream) *logixPLC {
	// Start the request numbers just below 32767, to test the point at which a signed 16-bit integer overflows.
	p := &logixPLC{t: t, camera: cam, number: math.MaxInt16 - 20, imaged: map[int]int{}}
	t.Cleanup(func() {
		if p.falseOK != "" {
			t.Error(p.falseOK)
		}
	})
	return p
}

func (p *logixPLC) receive(in assembly.Data) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.inputs = bytes.Clone(in)
	p.packets++
	for i := range 8 {
		slot := in.Slot(i)
		value := func(i int) int { return int(math.Float32frombits(slot.Get(assembly.SlotValues+i))) - stripeOffset }
		part, imaged := p.imaged[int(slot.Get(assembly.SlotNumber))]
		flags := slot.Get(assembly.SlotFlags)
		ownValues := flags>>assembly.ValidShift == 0b11 && 100*value(0)+value(1) == part
		if flags&1 != 0 && !(imaged && isGoodPart(part) && ownValues) {
			p.falseOK = fmt.Sprintf("false OK for part %d (imaged: %t) in the slot %x", part, imaged, slot)
		}
	}
}

// await waits until the PLC receives a new packet that meets the condition, and returns that packet's data.
func (p *logixPLC) await(what string, condition func(assembly.Data) bool) (in assembly.Data) {
	p.t.Helper()
	p.mu.Lock()
	before := p.packets
	p.mu.Unlock()
	testutil.WaitFor(p.t, fmt.Sprintf("%s (request %d)", what, p.number), func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		in = p.inputs
		return p.packets > before && condition(in)
	})
	return in
}

func isReady(in assembly.Data) bool { return in.Get(assembly.InReady) == 1 }

// isBlank reports whether the data sent to the PLC says "not ready" and contains no results. The heartbeat counter may
// have any value.
func isBlank(in assembly.Data) bool {
	return bytes.Equal(in, assembly.NotReady(in.Get(assembly.InHeartbeat)))
}

func isAnswered(in assembly.Data, number int) bool {
	return int(in.Slot(number).Get(assembly.SlotNumber)) == number
}

func isOK(in assembly.Data, number int) bool {
	return isAnswered(in, number) && in.Slot(number).Get(assembly.SlotFlags)&1 != 0
}

func (p *logixPLC) request(part int) {
	p.number++
	p.outputs = eniptest.Outputs(p.number, stripesSerial(part))
	p.write(p.outputs)
}

// arm asks the station to inspect a part, and waits until the station is ready for the image. If the request expires
// first, arm sends a new one.
func (p *logixPLC) arm(part int) {
	p.t.Helper()
	armed := func(in assembly.Data) bool { return int(in.Get(assembly.InArmed)) == p.number }
	testutil.WaitFor(p.t, "the station is armed", func() bool {
		p.request(part)
		return armed(p.await("armed", func(in assembly.Data) bool { return armed(in) || isAnswered(in, p.number) }))
	})
}

func (p *logixPLC) withdraw() {
	p.outputs.Set(assembly.OutWithdraw, uint32(p.number))
	p.write(p.outputs)
}

func (p *logixPLC) trigger(part int) *camera.Ticket {
	p.mu.Lock()
	p.imaged[p.number] = part
	p.mu.Unlock()
	stripes := [3]int{40, stripeOffset + part/100, stripeOffset + part%100}
	if isGoodPart(part) {
		stripes[0] = 200
	}
	im := image.NewGray(image.Rect(0, 0, 96, 32))
	for i := range im.Pix {
		im.Pix[i] = uint8(stripes[i%96/32])
	}
	ticket, err := p.camera.Send(p.t.Context(), inspection.Frame{Image: codetest.Raw(im)})
	testutil.NoError(p.t, err)
	return ticket
}

func (p *logixPLC) result() assembly.Data {
	p.t.Helper()
	return p.await("a result", func(in assembly.Data) bool { return isReady(in) && isAnswered(in, p.number) })
}

func (p *logixPLC) inspect(part int) assembly.Data {
	p.t.Helper()
	p.arm(part)
	testutil.WaitSettled(p.t, p.trigger(part))
	return p.result()
}

// useProgram connects the simulated PLC through an external EtherNet/IP client. The command cmd runs one of the clients
// in testdata/scanners.
func (p *logixPLC) useProgram(cmd *exec.Cmd) {
	stdin, err := cmd.StdinPipe()
	testutil.NoError(p.t, err)
	p.write = func(outputs assembly.Data) { fmt.Fprintf(stdin, "%x\n", outputs) }
	lines, stdout := io.Pipe()
	cmd.Stdout = stdout
	var work sync.WaitGroup
	work.Go(func() {
		for line := bufio.NewScanner(lines); line.Scan(); {
			if in, _ := hex.DecodeString(line.Text()); len(in) == assembly.InputBytes {
				p.receive(in)
			}
		}
	})
	p.t.Cleanup(func() {
		_ = stdout.Close()
		work.Wait()
	})
	testutil.StartProcess(p.t, cmd)
}

// useOwnScanner connects the simulated PLC through our own EtherNet/IP test client, which drops and reorders packets on
// purpose.
func (p *logixPLC) useOwnScanner(adapter string, unit uint8) *eniptest.Scanner {
	own := net.ParseIP(testutil.LoopbackHost(p.t))
	udp, err := net.ListenUDP("udp4", &net.UDPAddr{IP: own, Port: enip.IOPort})
	testutil.NoError(p.t, err)
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: own}}
	to := netip.AddrPortFrom(netip.MustParseAddr(adapter), enip.IOPort)
	s := &eniptest.Scanner{
		Module: eniptest.NewModule(unit),
		Dial:   func() (net.Conn, error) { return dialer.Dial("tcp4", fmt.Sprint(adapter, ":", enip.SessionPort)) },
		Send:   func(packet []byte) { _, _ = udp.WriteToUDPAddrPort(packet, to) },
	}
	s.Unreliable.Store(true)
	s.Write(eniptest.Outputs(0, ""))
	p.write = s.Write
	var work sync.WaitGroup
	work.Go(func() { s.Run(p.t.Context()) })
	work.Go(func() {
		for buffer := make([]byte, 1500); ; {
			n, err := udp.Read(buffer)
			if err != nil {
				return
			}
			p.receive(s.Receive(buffer[:n]))
		}
	})
	p.t.Cleanup(func() {
		_ = udp.Close()
		work.Wait()
	})
	return s
}
