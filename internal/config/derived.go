package config

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/bucket"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/plc"
	"github.com/assay-vision/assay/internal/line/plcdata"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/report/alarm"
)

// Always reports whether all clients must authenticate, including those on the same machine.
func (c Access) Always() bool { return c.Require == "always" }

// RequiresAuth reports whether a listen address requires TLS and a credential. It must agree with
// server.Config.RequiresAuth.
func (c Config) RequiresAuth(address string) bool {
	return c.Access.Always() || !IsLoopback(address)
}

// AllHosts returns the node's configured host names: listen.public_host, if set, followed by listen.hosts.
func (c Listen) AllHosts() []string {
	if c.PublicHost == "" {
		return slices.Clone(c.Hosts)
	}
	return append([]string{c.PublicHost}, c.Hosts...)
}

// CertificateHosts returns the configured host names and addresses to put in the node's certificate. Package certs adds
// the machine's own names and addresses.
func (c Config) CertificateHosts() []string {
	hosts := c.Listen.AllHosts()
	for _, address := range []string{c.Listen.GRPC, c.Listen.HTTP, c.Cluster.Advertise} {
		host, _, err := net.SplitHostPort(address)
		if err != nil {
			host = address // cluster.advertise may have no port
		}
		if ip := net.ParseIP(host); host != "" && (ip == nil || !ip.IsUnspecified()) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// ParseRules converts the configured alarm rules to alarm.Rules. It returns an error if a rule is invalid.
func (c Alarms) ParseRules() (rules alarm.Rules, err error) {
	for i, r := range c.Rules {
		rule := alarm.Rule{
			Kind:     alarm.Kind(r.Kind),
			Line:     r.Line,
			Station:  r.Station,
			Disabled: r.Disabled,
			Count:    r.Count,
			Of:       r.Of,
			Radius:   r.Radius,
			Days:     r.Days,
			Percent:  r.Percent,
		}
		if r.For != "" {
			if rule.For, err = time.ParseDuration(r.For); err != nil {
				return nil, fmt.Errorf(
					"rule %d (%s): for %q is not a duration: write it with its unit, such as 90s or 5m",
					i+1, r.Kind, r.For,
				)
			}
		}
		rules = append(rules, rule)
	}
	return rules, rules.Validate()
}

// NewAlarms converts alarm settings to their configuration form. It is the inverse of ParseRules.
func NewAlarms(s alarm.Settings) Alarms {
	c := Alarms{ClearAfter: s.ClearAfter}
	for _, r := range s.Rules {
		rule := AlarmRule{
			Kind:     string(r.Kind),
			Line:     r.Line,
			Station:  r.Station,
			Disabled: r.Disabled,
			Count:    r.Count,
			Of:       r.Of,
			Radius:   r.Radius,
			Days:     r.Days,
			Percent:  r.Percent,
		}
		if r.For != 0 {
			rule.For = r.For.String()
		}
		c.Rules = append(c.Rules, rule)
	}
	return c
}

// ClusterPort is the default port of the gossip protocol between nodes. The setting listen.cluster overrides it.
const ClusterPort = "7072"

// GossipAddress returns the address on which to listen for gossip, or "" if the node is not in a cluster.
func (c Config) GossipAddress() string {
	isMember := len(c.Cluster.Join) > 0 || c.Cluster.KeyFile != "" && c.Record.URL != ""
	if c.Listen.Cluster != "" || !isMember {
		return c.Listen.Cluster
	}
	host, _, _ := net.SplitHostPort(c.Listen.GRPC)
	return net.JoinHostPort(host, ClusterPort)
}

// IsLoopback reports whether an address is reachable only from this machine. The only host name accepted is localhost,
// because other names depend on DNS.
func IsLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return err == nil && (host == "localhost" || net.ParseIP(host).IsLoopback())
}

// The values of ModbusStation.ByteOrder. Empty means HighByteFirst.
const (
	HighByteFirst = "high_first"
	LowByteFirst  = "low_first"
)

// Templates returns the templates for the replies that the text protocol sends to a PLC.
func (c Text) Templates() plc.Templates {
	return plc.Templates{
		Armed:    c.Armed,
		Result:   c.Result,
		OK:       c.OK,
		NG:       c.NG,
		Selected: c.Selected,
		Refused:  c.Refused,
		Error:    c.Error,
		LineEnd:  c.LineEnd,
	}
}

// Names parses each LINE/STATION entry of a.Stations.
func (a Arming) Names() (names []arming.Name) {
	for _, s := range a.Stations {
		line, station, _ := strings.Cut(s, "/")
		names = append(names, arming.Name{Line: line, Station: station})
	}
	return names
}

// Stations returns the stations that have a PLC interface. A station may occur twice.
func (c PLC) Stations() (names []arming.Name) {
	for _, e := range c.Endpoints() {
		names = append(names, e.Station)
	}
	return names
}

// Database returns the settings of the PostgreSQL connection.
func (c Record) Database() postgres.Config {
	return postgres.Config{URL: c.URL, PasswordFile: c.PasswordFile}
}

// BucketConfig returns the settings of the S3 bucket.
func (c Images) BucketConfig() bucket.Config {
	return bucket.Config{URL: c.Bucket, CredentialsFile: c.BucketCredentialsFile}
}

// Calendar returns the calendar of the configured work shifts, in the plant's time zone.
func (c Stats) Calendar() (stats.Calendar, error) {
	return stats.NewCalendar(c.TimeZone, c.Shifts)
}

// Name returns the node's configured name, or the machine's host name if none is configured.
func (c Config) Name() string {
	if c.Node.Name != "" {
		return c.Node.Name
	}
	if h, err := os.Hostname(); err == nil && h != "" {
		return h
	}
	return "assay"
}

var logLevels = map[string]*slog.Level{
	"debug": ref(slog.LevelDebug),
	"info":  ref(slog.LevelInfo),
	"warn":  ref(slog.LevelWarn),
	"error": ref(slog.LevelError),
}

func ref[T any](v T) *T { return &v }

// Logger returns a logger that writes to w with the configured level and format.
func (c Log) Logger(w io.Writer) *slog.Logger {
	opts := &slog.HandlerOptions{}
	if l := logLevels[c.Level]; l != nil {
		opts.Level = *l
	}
	if c.Format == "json" {
		return slog.New(slog.NewJSONHandler(w, opts))
	}
	return slog.New(slog.NewTextHandler(w, opts))
}

func (s ModbusStation) format() plcdata.StringFormat {
	return plcdata.StringFormat{
		LowByteFirst: s.ByteOrder == LowByteFirst || s.ByteOrder == "" && s.LogixHeader,
		S7Header:     s.S7Header,
		LogixHeader:  s.LogixHeader,
	}
}

// Endpoints returns the configured PLC endpoints. The configuration must be valid.
func (c PLC) Endpoints() (all []plc.Endpoint) {
	allow, _ := plc.ParseAllow(c.Allow) // Validate reports the error
	for _, s := range c.Modbus.Stations {
		all = append(all, plc.Endpoint{
			Station:  arming.Name{Line: s.Line, Station: s.Station},
			Protocol: plc.Modbus,
			Listen:   c.Modbus.Listen,
			Allow:    allow,
			Unit:     uint8(s.Unit),
			Format:   s.format(),
		})
	}
	for _, s := range c.Text.Stations {
		name := arming.Name{Line: s.Line, Station: s.Station}
		all = append(all, plc.Endpoint{Station: name, Protocol: plc.Text, Listen: s.Listen, Allow: allow})
	}
	for _, s := range c.EtherNetIP.Stations {
		all = append(all, plc.Endpoint{
			Station:  arming.Name{Line: s.Line, Station: s.Station},
			Protocol: plc.EtherNetIP,
			Listen:   s.Address,
			Allow:    allow,
			Unit:     uint8(s.Unit),
		})
	}
	return all
}
