package node

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/plc"
	"github.com/assay-vision/assay/internal/server"
)

// ArmingConfig configures the stations at which a line controller announces each part.
type ArmingConfig struct {
	Stations []string      `koanf:"stations" doc:"Armed stations, each as LINE/STATION, besides those under plc. There a frame without a run id belongs to the armed request, and is UNDETERMINED without one. List them on every node of a cluster."`
	Timeout  time.Duration `koanf:"timeout" doc:"How long a request waits for its images after it is armed. Give more than the time from armed to the last image's arrival, and on a moving belt less than the cycle time."`
	Settle   time.Duration `koanf:"settle" doc:"How long no image must arrive after a fault, before a request is armed again; after a timeout, that timeout is added. A request that is made meanwhile expires unarmed. The same limits apply as for timeout."`
}

// PLCConfig configures the PLC interfaces.
type PLCConfig struct {
	Allow  []string     `koanf:"allow" doc:"Addresses or networks of the PLCs: [10.0.0.20, 10.0.1.0/28]. Required, because these protocols have no login."`
	Modbus ModbusConfig `koanf:"modbus" doc:"The Modbus TCP server."`
	Text   TextConfig   `koanf:"text" doc:"Lines of text over TCP."`
}

// ModbusConfig configures the Modbus TCP server.
type ModbusConfig struct {
	Listen   string              `koanf:"listen" doc:"host:port, usually with port 502. Empty: off."`
	Stations List[ModbusStation] `koanf:"stations" doc:"One unit id per station: [{unit: 1, line: line-1, station: station-1}]. Add byte_order: low_first if the PLC keeps the first character of a string in the low byte (default: high_first), and s7_header: true for a Siemens STRING."`
}

// ModbusStation gives a station its unit id, and says how its PLC stores strings.
type ModbusStation struct {
	Unit    int    `koanf:"unit" json:"unit"`
	Line    string `koanf:"line" json:"line"`
	Station string `koanf:"station" json:"station"`

	ByteOrder string `koanf:"byte_order" json:"byte_order,omitempty"`
	S7Header  bool   `koanf:"s7_header" json:"s7_header,omitempty"`
}

// The values of ModbusStation.ByteOrder. Empty means highByteFirst.
const (
	highByteFirst = "high_first"
	lowByteFirst  = "low_first"
)

// TextConfig configures the text interface.
type TextConfig struct {
	Stations List[TextStation] `koanf:"stations" doc:"One port per station: [{listen: \"10.0.0.5:7080\", line: line-1, station: station-1}]. Empty: off."`
	Armed    string            `koanf:"armed" doc:"First answer to TRIG: trigger the camera now."`
	Result   string            `koanf:"result" doc:"Second answer to TRIG. Further placeholders: {code} (the verdict's number), {ok} (OK or NG), {defects}."`
	OK       string            `koanf:"ok" doc:"Answer to ASK if the part may pass."`
	NG       string            `koanf:"ng" doc:"Answer to ASK if it may not."`
	Error    string            `koanf:"error" doc:"Answer to an invalid command."`
	LineEnd  string            `koanf:"line_end" doc:"Appended to each answer."`
}

// TextStation gives a station its port.
type TextStation struct {
	Listen  string `koanf:"listen" json:"listen"`
	Line    string `koanf:"line" json:"line"`
	Station string `koanf:"station" json:"station"`
}

func defaultPLC() PLCConfig {
	t := plc.DefaultTemplates()
	return PLCConfig{
		Allow:  []string{},
		Modbus: ModbusConfig{Stations: List[ModbusStation]{}},
		Text: TextConfig{
			Stations: List[TextStation]{},
			Armed:    t.Armed,
			Result:   t.Result,
			OK:       t.OK,
			NG:       t.NG,
			Error:    t.Error,
			LineEnd:  t.LineEnd,
		},
	}
}

func (c TextConfig) templates() plc.Templates {
	return plc.Templates{
		Armed:   c.Armed,
		Result:  c.Result,
		OK:      c.OK,
		NG:      c.NG,
		Error:   c.Error,
		LineEnd: c.LineEnd,
	}
}

func (c Config) armedStations() (names []arming.Name) {
	for _, s := range c.Arming.Stations {
		line, station, _ := strings.Cut(s, "/")
		names = append(names, arming.Name{Line: line, Station: station})
	}
	for _, s := range c.PLC.Modbus.Stations {
		names = append(names, arming.Name{Line: s.Line, Station: s.Station})
	}
	for _, s := range c.PLC.Text.Stations {
		names = append(names, arming.Name{Line: s.Line, Station: s.Station})
	}
	return names
}

func (c Config) validateArming(p *problems) {
	a := c.Arming
	p.require(
		a.Timeout > 0 && a.Timeout <= arming.MaxTimeout,
		"arming.timeout",
		"is %v: give more than 0, and at most 24h",
		a.Timeout,
	)
	p.require(a.Settle > 0, "arming.settle", "is %v: give more than 0", a.Settle)
	valid := func(s string) bool {
		return s != "" && s == inspection.CleanName(s) && inspection.ValidName("name", s) == nil
	}
	for _, name := range c.armedStations() {
		p.require(
			valid(name.Line) && valid(name.Station),
			"arming.stations",
			"or plc has the station %q: name its line and its station",
			name,
		)
	}
}

func (c PLCConfig) validate(p *problems) {
	m := c.Modbus
	_, err := plc.ParseAllow(c.Allow)
	p.require(err == nil, "plc.allow", "%v", err)
	p.require(
		len(c.Allow) > 0 || len(m.Stations)+len(c.Text.Stations) == 0,
		"plc.allow",
		"is empty, and these protocols have no login: list the PLCs' addresses",
	)
	p.require(
		(m.Listen == "") == (len(m.Stations) == 0),
		"plc.modbus.listen",
		"and plc.modbus.stations require each other: set both, or neither",
	)
	fixedPort := func(s string) bool {
		return isHostPort(s) && !strings.HasSuffix(s, ":0")
	}
	p.require(
		m.Listen == "" || fixedPort(m.Listen),
		"plc.modbus.listen",
		"%q names no fixed port: write it like 10.0.0.5:502",
		m.Listen,
	)
	for i, s := range m.Stations {
		p.require(s.Unit >= 0 && s.Unit <= 255, "plc.modbus.stations", "has unit %d: give 0 to 255", s.Unit)
		p.require(slices.Contains([]string{"", highByteFirst, lowByteFirst}, s.ByteOrder), "plc.modbus.stations",
			"has byte_order %q: give %s or %s", s.ByteOrder, highByteFirst, lowByteFirst)
		twice := slices.ContainsFunc(m.Stations[:i], func(o ModbusStation) bool {
			return o.Unit == s.Unit || o.Line == s.Line && o.Station == s.Station
		})
		p.require(
			!twice,
			"plc.modbus.stations",
			"has unit %d or its station twice: give each station one unit id",
			s.Unit,
		)
	}
	for i, s := range c.Text.Stations {
		twice := slices.ContainsFunc(c.Text.Stations[:i], func(o TextStation) bool {
			return o.Listen == s.Listen
		})
		p.require(
			fixedPort(s.Listen) && !twice,
			"plc.text.stations",
			"has listen %q: give each station its own fixed host:port",
			s.Listen,
		)
	}
	err = c.Text.templates().Validate()
	p.require(err == nil, "plc.text", "%v", err)
}

func (n *Node) openArming(context.Context) error {
	c := arming.Config{
		Stations: n.cfg.armedStations(),
		Timeout:  n.cfg.Arming.Timeout,
		Settle:   n.cfg.Arming.Settle,
	}
	n.stations = arming.New(c, n.store, n.recorder(), n.log, n.reg)
	n.onClose(n.stations.Close)
	return nil
}

// armedParts lets the interlock know of requests and faults that are not in the store yet.
type armedParts struct {
	server.Parts
	stations *arming.Stations
}

func (p armedParts) LatestRun(ctx context.Context, line, station, serial string) (inspection.Part, error) {
	return p.stations.LatestRun(ctx, line, station, serial)
}

func (n *Node) openPLC(context.Context) (err error) {
	c := n.cfg.PLC
	cfg := plc.Config{
		Modbus:    c.Modbus.Listen,
		Units:     map[uint8]plc.Unit{},
		Ready:     n.readyForPart,
		Alarms:    n.alarmBits,
		Text:      map[string]*arming.Station{},
		Templates: c.Text.templates(),
	}
	if cfg.Allow, err = plc.ParseAllow(c.Allow); err != nil {
		return err
	}
	for _, s := range c.Modbus.Stations {
		cfg.Units[uint8(s.Unit)] = plc.Unit{
			Station: n.stations.Station(s.Line, s.Station),
			Format:  plc.StringFormat{LowByteFirst: s.ByteOrder == lowByteFirst, S7Header: s.S7Header},
		}
	}
	for _, s := range c.Text.Stations {
		cfg.Text[s.Listen] = n.stations.Station(s.Line, s.Station)
	}
	if n.plc, err = plc.Listen(cfg, n.log); err != nil { //nolint:contextcheck // it runs until its Close
		return err
	}
	n.onClose(func(context.Context) error { return n.plc.Close() })
	return nil
}
