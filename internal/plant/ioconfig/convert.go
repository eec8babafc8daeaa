package ioconfig

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"strings"

	"github.com/assay-vision/assay/internal/line/iomodule"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// toConfig applies the defaults to a module's settings, and validates them. It returns nil if m is nil.
func toConfig(m *assayv1.IoModule) (*iomodule.Config, error) {
	if m == nil {
		return nil, nil
	}
	address, _ := netip.ParseAddrPort(m.GetAddress())
	if host, err := netip.ParseAddr(m.GetAddress()); err == nil {
		address = netip.AddrPortFrom(host, iomodule.DefaultPort)
	}
	highest := max(m.GetStartInput(), m.GetReadyOutput(), m.GetOkOutput(), m.GetNgOutput(), m.GetTriggerOutput(),
		m.GetWatchdogTestOutput())
	switch {
	case address.Port() == 0 || address.Addr().IsUnspecified():
		return nil, fmt.Errorf("%.80q is not a module's IP address: write it like 10.0.0.30:502", m.GetAddress())
	case m.GetUnit() > math.MaxUint8:
		return nil, fmt.Errorf("the unit id is %d: give 0 to 255", m.GetUnit())
	case highest > math.MaxUint16:
		return nil, fmt.Errorf("%d is not the address of an input or a coil: give 0 to 65535", highest)
	}
	cfg := &iomodule.Config{
		Address:       address,
		Unit:          uint8(m.GetUnit()),
		StartInput:    uint16(m.GetStartInput()),
		ReadyOutput:   uint16(m.GetReadyOutput()),
		OKOutput:      uint16(m.GetOkOutput()),
		NGOutput:      uint16(m.GetNgOutput()),
		Debounce:      cmp.Or(proto.ToDuration(m.GetDebounce()), iomodule.DefaultDebounce),
		Pulse:         cmp.Or(proto.ToDuration(m.GetPulse()), iomodule.DefaultPulse),
		PartChange:    proto.ToDuration(m.GetPartChange()),
		Timeout:       cmp.Or(proto.ToDuration(m.GetTimeout()), iomodule.DefaultTimeout),
		WatchdogReset: strings.TrimSpace(m.GetWatchdogReset()),
	}
	if m.TriggerOutput != nil {
		cfg.TriggerOutput = new(uint16(m.GetTriggerOutput()))
	}
	if m.WatchdogTestOutput != nil {
		cfg.WatchdogTestOutput = new(uint16(m.GetWatchdogTestOutput()))
	}
	return cfg, cfg.Validate()
}

func fromConfig(cfg *iomodule.Config) *assayv1.IoModule {
	m := &assayv1.IoModule{
		Address:       cfg.Address.String(),
		Unit:          uint32(cfg.Unit),
		StartInput:    uint32(cfg.StartInput),
		ReadyOutput:   uint32(cfg.ReadyOutput),
		OkOutput:      uint32(cfg.OKOutput),
		NgOutput:      uint32(cfg.NGOutput),
		Debounce:      proto.FromDuration(cfg.Debounce),
		Pulse:         proto.FromDuration(cfg.Pulse),
		PartChange:    proto.FromDuration(cfg.PartChange),
		Timeout:       proto.FromDuration(cfg.Timeout),
		WatchdogReset: cfg.WatchdogReset,
	}
	if cfg.TriggerOutput != nil {
		m.TriggerOutput = new(uint32(*cfg.TriggerOutput))
	}
	if cfg.WatchdogTestOutput != nil {
		m.WatchdogTestOutput = new(uint32(*cfg.WatchdogTestOutput))
	}
	return m
}
