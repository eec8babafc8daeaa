package gvtest

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"time"
)

// GVCP commands and status codes.
const (
	cmdDiscovery     = 0x02
	cmdResend        = 0x40
	cmdReadRegister  = 0x80
	cmdWriteRegister = 0x82
	cmdReadMemory    = 0x84
	cmdWriteMemory   = 0x86

	statusOK             = 0
	statusNotImplemented = 0x8001
	statusBadAddress     = 0x8003
	statusWriteProtect   = 0x8004
	statusDenied         = 0x8006
)

const (
	heartbeatTimeout = 15 * time.Second // real cameras use 3 s, but test machines may be busy
	tick             = 8 * time.Nanosecond
)

var be = binary.BigEndian

func (c *Camera) at(address uint32) uint32  { return be.Uint32(c.memory[address:]) }
func (c *Camera) put(address, value uint32) { be.PutUint32(c.memory[address:], value) }
func (c *Camera) get(name string) uint32    { return c.at(address(name)) }
func (c *Camera) float(name string) float64 {
	return float64(math.Float32frombits(c.get(name)))
}

func (c *Camera) ticks() uint64 {
	return uint64(time.Since(c.booted) / tick)
}

func (c *Camera) boot() {
	xml := describe(c.cfg)
	c.memory = slices.Concat(make([]byte, atXML), []byte(xml), make([]byte, 512))
	c.unplugged = false
	c.booted = time.Now().Add(-time.Hour)
	c.controller = netip.AddrPort{}
	c.history = nil
	c.nextID = cmp.Or(c.cfg.FirstID, 1)
	ip := string(local(c.control).Addr().AsSlice())
	for at, text := range map[int]string{
		0x00:  "\x00\x02\x00\x00\x80\x00\x00\x01",
		0x0a:  "\x02\x00" + ip,
		0x24:  ip,
		0x34:  "\xff",
		0x48:  "Assay",
		0x68:  cmp.Or(c.cfg.Model, "gvtest"),
		0xd8:  c.cfg.Serial,
		0xe8:  c.cfg.Name,
		0x200: fmt.Sprintf("Local:gvtest.xml;%x;%x", atXML, len(xml)),
	} {
		copy(c.memory[at:], text)
	}
	const canWriteMemory, canResend = 2, 4
	c.put(atCapabilities, canWriteMemory)
	if c.cfg.Resend {
		c.put(atCapabilities, canWriteMemory|canResend)
	}
	c.put(atChannels, 1)
	c.put(atTickRate, uint32(time.Second/tick))
	c.put(atPacketSize, uint32(c.cfg.PacketSize))
	c.put(atSourcePort, uint32(local(c.stream).Port()))
	c.loadDefaults()
}

// loadUserSet loads the selected preset of camera settings. The preset UserSet1 has an exposure time of 200 us and a
// black level of 9.
func (c *Camera) loadUserSet() {
	isDefault := c.get("UserSetSelector") == 0
	c.loadDefaults()
	if !isDefault {
		c.put(address("ExposureTime"), math.Float32bits(200))
		c.put(address("BlackLevel"), 9)
		c.put(address("ReverseX"), 1)
	}
}

func (c *Camera) loadDefaults() {
	clear(c.memory[atFeatures:atXML])
	width := uint32(c.cfg.Width)
	height := uint32(c.cfg.Height)
	for name, value := range map[string]uint32{
		"SensorWidth":          width,
		"Width":                width,
		"SensorHeight":         height,
		"Height":               height,
		"PixelFormat":          0x01080001,
		"AcquisitionFrameRate": math.Float32bits(float32(c.cfg.Rate)),
		"ExposureTime":         math.Float32bits(100),
		"ChunkSelector":        chunkTimestamp,
	} {
		c.put(address(name), value)
	}
	if c.cfg.LineScan {
		c.put(address("DeviceScanType"), 1)
	}
}

// serve answers GVCP commands until conn is closed.
func (c *Camera) serve(conn *net.UDPConn) {
	packet := make([]byte, 1500)
	for {
		n, from, err := conn.ReadFromUDPAddrPort(packet)
		if err != nil {
			return
		}
		c.mu.Lock()
		switch command := be.Uint16(packet[2:]); {
		case c.unplugged || n < 8 || packet[0] != 0x42:
		case !from.Addr().IsLoopback(): // ignore broadcasts from a real network
		case command == cmdResend:
			c.resend(packet[8:n])
		default:
			c.heartbeat(from)
			status, answer := c.answer(command, packet[8:n], from)
			ack := pack(status, command+1, uint16(len(answer)), packet[6:8], answer)
			_, _ = c.control.WriteToUDPAddrPort(ack, from) // If the reply cannot be sent, the client retries.
		}
		c.mu.Unlock()
	}
}

// pack encodes fixed-size values one after another, in network byte order.
func pack(values ...any) (out []byte) {
	for _, v := range values {
		var err error
		if out, err = binary.Append(out, be, v); err != nil {
			panic(err)
		}
	}
	return out
}

func (c *Camera) heartbeat(from netip.AddrPort) {
	if from == c.controller {
		c.heard = time.Now()
	} else if time.Since(c.heard) > heartbeatTimeout {
		c.release()
	}
}

func (c *Camera) release() {
	c.controller = netip.AddrPort{}
	c.put(atPrivilege, 0)
	c.put(atStreamPort, 0)
}

func (c *Camera) answer(command uint16, body []byte, from netip.AddrPort) (status uint16, answer []byte) {
	if command == cmdDiscovery {
		return statusOK, c.memory[:0xf8]
	}
	if len(body) < 4 || int64(be.Uint32(body))+4 > int64(len(c.memory)) {
		return statusBadAddress, nil
	}
	at := be.Uint32(body)
	if at == address("PayloadSize") {
		c.put(at, uint32(len(c.payload(Frame{}, 0))))
	}
	switch {
	case command == cmdReadRegister:
		return statusOK, c.memory[at : at+4]
	case len(body) != 8:
	case command == cmdReadMemory:
		return statusOK, pack(at, c.memory[at:min(int(at)+int(be.Uint16(body[6:])), len(c.memory))])
	case command == cmdWriteRegister || command == cmdWriteMemory:
		if at == atPrivilege && !c.controller.IsValid() {
			c.controller = from
			c.heard = time.Now()
		}
		if from != c.controller {
			return statusDenied, nil
		}
		return c.write(at, be.Uint32(body[4:])), pack(uint32(1))
	}
	return statusNotImplemented, nil
}

func (c *Camera) write(at, value uint32) (status uint16) {
	switch at {
	case atPrivilege:
		if value == 0 {
			c.release()
		}
	case address("SensorWidth"), address("SensorHeight"), address("PayloadSize"):
		return statusWriteProtect
	case address("Width"), address("Height"), address("PixelFormat"), address("ChunkModeActive"):
		if c.get("AcquisitionStart") != 0 {
			return statusWriteProtect
		}
	case address("ExposureTime"):
		round := math.Round
		if c.cfg.ExposureStep != 0 {
			round = math.Floor
		}
		value = math.Float32bits(float32(20 * round(float64(math.Float32frombits(value))/20)))
	case address("Gain"):
		if c.get("GainAuto") != 0 {
			return statusOK
		}
	case address("UserSetLoad"):
		if c.cfg.LoadTime == 0 {
			c.loadUserSet()
			return statusOK
		}
		time.AfterFunc(c.cfg.LoadTime, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.loadUserSet() // this also clears the command's register
		})
	case address("AcquisitionStart"), address("AcquisitionFrameRate"):
		c.limitExposure()
	case address("AcquisitionStop"):
		c.put(address("AcquisitionStart"), 0)
	case address("TriggerSoftware"):
		if len(c.triggers) == 0 { // like a real camera, keep at most one pending trigger
			c.trigger(sourceSoftware)
		}
	case atLatch:
		be.PutUint64(c.memory[atLatched:], c.ticks())
	}
	c.put(at, value)
	return statusOK
}

func (c *Camera) trigger(source uint32) {
	awaitsSource := c.streaming() && c.get("TriggerMode") != 0 && c.get("TriggerSource") == source
	if awaitsSource && len(c.triggers) < cap(c.triggers) {
		c.triggers <- struct{}{}
	}
}

func (c *Camera) limitExposure() {
	if limit := c.cfg.MaxExposure; limit != 0 && math.Float32frombits(c.get("ExposureTime")) > limit {
		c.put(address("ExposureTime"), math.Float32bits(limit))
	}
}
