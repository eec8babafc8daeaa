package plc

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/enip/assembly"
	"github.com/assay-vision/assay/internal/line/plcdata"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// This file converts EtherNet/IP data blocks (assemblies) to and from Modbus registers, so that both protocols share
// one implementation. The EtherNet/IP networking is done by a separate program; see package enip.

// adapterReports remembers what the EtherNet/IP adapter last reported about each of a station's ports.
type adapterReports struct {
	// mu is held throughout each call from the adapter, so that calls are applied in order. Lock it before unit.mu.
	mu     sync.Mutex
	byPort map[string]adapterReport
}

type adapterReport struct {
	link *assayv1.AdapterLink
	at   time.Time
	// token is a fencing token, which the adapter must send back in its next call. A call with an old token may have
	// been delayed, so the PLC's outputs in that call are ignored.
	token string
}

// links returns the connection state of each EtherNet/IP port. It omits ports whose adapter has gone silent.
func (a *adapterReports) links() (links []*assayv1.AdapterLink) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, port := range slices.Sorted(maps.Keys(a.byPort)) {
		if report := a.byPort[port]; time.Since(report.at) < silenceTimeout {
			links = append(links, report.link)
		}
	}
	return links
}

// Exchange applies the data that a PLC sent over EtherNet/IP, and returns the data to send back. The caller must have
// checked that the PLC may use the port.
// If another node has the station's lease, the request is forwarded there. Exchange returns ErrNotReady if no lease
// holder answers.
func (s *Server) Exchange(
	ctx context.Context,
	req *assayv1.ExchangeAssembliesRequest,
) (*assayv1.ExchangeAssembliesResponse, error) {
	if holder := s.cfg.Router.Remote(req.GetLine(), req.GetStation()); holder != "" {
		return s.cfg.Router.ForwardAssemblies(ctx, holder, req)
	}
	return s.ExchangeHere(req) //nolint:contextcheck // a part request outlives its call
}

// ExchangeHere is like Exchange, but never forwards the request.
func (s *Server) ExchangeHere(req *assayv1.ExchangeAssembliesRequest) (*assayv1.ExchangeAssembliesResponse, error) {
	station := s.cfg.Router.Stations.Station(req.GetLine(), req.GetStation())
	if station == nil {
		return nil, fmt.Errorf("%w: this node does not know the station: see assay status", inspection.ErrNotReady)
	}
	u, err := s.leasedUnit(station)
	if err != nil {
		return nil, err
	}
	return u.exchange(req), nil
}

// exchange applies a PLC's output data, and returns the input data to send back. If the output data is not applied, the
// reply omits all results. Otherwise the PLC could mistake another controller's results for its own, since both may use
// the same request numbers.
func (u *unit) exchange(req *assayv1.ExchangeAssembliesRequest) *assayv1.ExchangeAssembliesResponse {
	const failed = assayv1.AdapterState_ADAPTER_STATE_FAILED
	link := req.GetLink()
	port := fmt.Sprint(link.GetAddress(), "/", link.GetUnit())
	u.adapters.mu.Lock()
	defer u.adapters.mu.Unlock()
	last := u.adapters.byPort[port]
	resp := &assayv1.ExchangeAssembliesResponse{Inputs: assembly.NotReady(uint32(u.heartbeat())), Token: rand.Text()}
	switch {
	case link.GetState() == failed && last.link.GetState() != failed && time.Since(last.at) < silenceTimeout:
		return resp // Ignore the failure, because an adapter on another machine is already serving this address.
	case len(req.GetOutputs()) == 0:
	case req.GetToken() != last.token || time.Since(last.at) > assembly.MaxAge:
		resp.Inputs = nil
	default:
		if err := u.writeAssembly(link, route{node: port}, req.GetOutputs()); err != nil {
			link.Problem = "the PLC's outputs are ignored, because " + err.Error()
		} else {
			resp.Inputs = toInputAssembly(u.readInputs(plcdata.Logix))
		}
	}
	if link.GetProblem() != "" && link.GetProblem() != last.link.GetProblem() {
		u.server.warn("EtherNet/IP adapter of "+u.station.Name().String(),
			inspection.Problemf("ENIP_FAULT", "%s", link.GetProblem()).With("station", u.station.Name()))
	}
	u.adapters.byPort[port] = adapterReport{link, time.Now(), resp.GetToken()}
	return resp
}

func (u *unit) writeAssembly(link *assayv1.AdapterLink, via route, outputs assembly.Data) error {
	holding, err := toHolding(outputs)
	if err != nil {
		return err
	}
	// The address is valid, because the node that first received the call has checked it.
	host, _ := netip.ParseAddr(link.GetPlc())
	if u.write(origin{host: host, format: plcdata.Logix, via: via}, 0, holding) != nil {
		return errors.New("another controller is using the station: give each PLC a station of its own")
	}
	return nil
}

// toHolding converts the data that an EtherNet/IP PLC sent to the equivalent Modbus holding registers.
func toHolding(out assembly.Data) ([]uint16, error) {
	if len(out) != assembly.OutputBytes {
		return nil, fmt.Errorf("they have %d bytes: send %d", len(out), assembly.OutputBytes)
	}
	holding := make([]uint16, HoldingCount)
	holding[HoldingHeartbeat] = uint16(out.Get(assembly.OutHeartbeat))
	holding[HoldingOptions] = uint16(out.Get(assembly.OutOptions))
	for _, number := range [...]struct{ index, register int }{
		{assembly.OutRequest, HoldingRequest},
		{assembly.OutWithdraw, HoldingWithdraw},
		{assembly.OutRecipeNumber, HoldingRecipeNumber},
		{assembly.OutSelection, HoldingSelection},
	} {
		value := out.Get(number.index)
		if value > math.MaxUint16 { // a truncated number would name another request or recipe
			return nil, fmt.Errorf("output Data[%d] is %d: keep it between 0 and 65535", number.index, int32(value))
		}
		holding[number.register] = uint16(value)
	}
	copyString := func(registers []uint16, index int) {
		for i := range registers {
			registers[i] = binary.LittleEndian.Uint16(out[index*assembly.DINTBytes+2*i:])
		}
	}
	copyString(holding[HoldingSerial:HoldingRequest], assembly.OutSerial)
	copyString(holding[HoldingRecipeName:HoldingLot], assembly.OutRecipeName)
	copyString(holding[HoldingLot:HoldingRecipeNumber], assembly.OutLot)
	return holding, nil
}

// toInputAssembly converts the Modbus input registers to the data block that an EtherNet/IP PLC receives. Serials read
// from images are omitted, because a Logix PLC's generic module accepts at most 500 bytes.
func toInputAssembly(registers []uint16) assembly.Data {
	word := func(address int) uint32 { return uint32(registers[address]) }
	double := func(address int) uint32 { return word(address)<<16 | word(address+1) }
	in := assembly.NotReady(word(InputHeartbeat))
	in.Set(assembly.InReady, word(InputReady))
	in.Set(assembly.InAlarms, word(InputAlarms))
	in.Set(assembly.InArmed, word(InputArmed))
	in.Set(assembly.InParts, double(InputParts))
	in.Set(assembly.InNG, double(InputNG))
	in.Set(assembly.InEcho, word(InputEcho))
	in.Set(assembly.InRecipe, word(InputRecipe))
	in.Set(assembly.InSelection, word(InputSelection))
	in.Set(assembly.InSelectionStatus, word(InputSelectionStatus))
	for i := range Slots {
		result := InputSlots + i*SlotSize
		summary := InputSummary + i*SummarySize
		values := InputValues + i*ValuesSize
		slot := in.Slot(i)
		slot.Set(assembly.SlotNumber, word(result))
		slot.Set(assembly.SlotVerdict, word(result+1))
		slot.Set(assembly.SlotFlags, word(result+2)|word(values+1)<<assembly.ValidShift)
		slot.Set(assembly.SlotDefects, word(result+3))
		slot.Set(assembly.SlotDefectNumber, word(summary+1))
		slot.Set(assembly.SlotTools, double(summary+2))
		for v := range inspection.MaxPLCValues {
			slot.Set(assembly.SlotValues+v, double(values+valuesReals+2*v))
		}
	}
	return in
}

// CheckAdapterPort validates the IP address and unit number of an EtherNet/IP port.
func CheckAdapterPort(address string, unit int) error {
	ip, err := netip.ParseAddr(address)
	if err != nil || !ip.Is4() || ip.IsUnspecified() || ip.IsMulticast() {
		return fmt.Errorf("%.80q is not the IPv4 address of one machine: write it like 10.0.0.5, with no port", address)
	}
	if unit < 0 || unit > assembly.MaxUnit {
		return fmt.Errorf("unit %d has no assembly instances: give 0 to %d", unit, assembly.MaxUnit)
	}
	return nil
}
