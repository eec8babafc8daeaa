package config

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/internal/line/plc"
)

// Validate returns an error that lists every invalid setting and how to fix it, or nil.
func (c Config) Validate() error {
	var p problems
	p.require(c.Node.DataDir != "", "node.data_dir", "is empty: name a directory on a local disk")

	const noHostPort = "%q is not host:port: write it like %s"
	p.require(isHostPort(c.Listen.GRPC), "listen.grpc", noHostPort, c.Listen.GRPC, "127.0.0.1:7070")
	p.require(isHostPort(c.Listen.HTTP), "listen.http", noHostPort, c.Listen.HTTP, "127.0.0.1:7071")
	p.require(c.Listen.PublicHost == "" || c.RequiresAuth(c.Listen.GRPC) && c.RequiresAuth(c.Listen.HTTP),
		"listen.public_host",
		"lets other machines in, and a loopback port asks for no credential: set access.require to always")
	p.oneOf("access.require", c.Access.Require, "network", "always")
	c.validateProxy(&p)
	p.oneOf("tls.min_version", c.TLS.MinVersion, "1.3", "1.2")
	paired := (c.TLS.Cert == "") == (c.TLS.Key == "")
	p.require(paired, "tls.cert", "and tls.key require each other: set both, or neither")
	c.Limits.validate(&p)

	c.Models.validateDevices(&p)
	atLeast(&p, "models.upload_bytes", c.Models.UploadBytes, 1<<10)
	notNegative(&p, "recipes.scan_every", c.Recipes.ScanEvery)
	notNegative(&p, "inference.threads", c.Inference.Threads)
	atLeast(&p, "inference.queue", c.Inference.Queue, 1)
	notNegative(&p, "inference.max_batch_delay", c.Inference.MaxBatchDelay)
	notNegative(&p, "inference.measure", c.Inference.Measure)

	atLeast(&p, "pipeline.in_flight", c.Pipeline.InFlight, 1)
	attempts := c.Pipeline.PoisonAttempts
	p.require(attempts > 1, "pipeline.poison_attempts", "%d: give at least 2, or a frame would never be judged",
		attempts)
	atLeast(&p, "pipeline.commit_group", c.Pipeline.CommitGroup, 1)
	p.require(c.Models.MemoryLimit >= 0, "models.memory_limit", "must not be negative")
	p.require(c.Images.Budget >= 0 && c.Images.MinFree >= 0, "images.budget", "and min_free must not be negative")

	c.Plant.validate(&p, c.Record.URL != "")
	c.PLC.validate(&p)
	c.validateCluster(&p)
	c.validateRecord(&p)
	c.validateBucket(&p)
	p.oneOf("log.level", c.Log.Level, "debug", "info", "warn", "error")
	p.oneOf("log.format", c.Log.Format, "text", "json")
	return p.err()
}

func (l Limits) validate(p *problems) {
	p.require(l.FrameBytes >= 1<<10 && l.FrameBytes <= 1<<30, "limits.frame_bytes", "%v: give 1KiB to 1GiB",
		l.FrameBytes)
	atLeast(p, "limits.frame_pixels", l.FramePixels, 1)
	credits := l.StreamCredits
	p.require(credits >= 0 && credits <= 1<<16, "limits.stream_credits",
		"%d: give 1 to 65536, or 0 to let the node choose", credits)
	p.require(l.InFlightBytes >= l.FrameBytes, "limits.in_flight_bytes",
		"%v is less than limits.frame_bytes %v: one frame must fit", l.InFlightBytes, l.FrameBytes)
	atLeast(p, "limits.streams", l.Streams, 1)
	atLeast(p, "limits.credential_streams", l.CredentialStreams, 1)
	atLeast(p, "limits.credential_bytes", l.CredentialBytes, 1<<20)
}

func atLeast[T ~int | ~int64](p *problems, field string, value, least T) {
	p.require(value >= least, field, "%v: give at least %v", value, least)
}

func notNegative[T ~int | ~int64](p *problems, field string, value T) {
	p.require(value >= 0, field, "%v is negative: give 0 or more", value)
}

func (p *problems) oneOf(field, value string, choices ...string) {
	last := len(choices) - 1
	list := strings.Join(choices[:last], ", ") + " or " + choices[last]
	p.require(slices.Contains(choices, value), field, "%q: give %s", value, list)
}

func isHostPort(s string) bool {
	_, port, err := net.SplitHostPort(s)
	return err == nil && port != ""
}

// CheckDirs returns an error if the configured model or recipe directory is missing. Call it before creating the data
// directory, so that a start with a mistyped path leaves nothing behind.
func (c Config) CheckDirs() error {
	var p problems
	for _, d := range [...]struct{ key, dir, remedy string }{
		{"models.dir", c.Models.Dir, "name the model repository, or leave the key out to use the built-in models"},
		{"recipes.dir", c.Recipes.Dir, "create it, or name the directory that contains the recipe files"},
	} {
		if d.dir == "" {
			continue
		}
		info, err := os.Stat(d.dir)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			p.require(false, d.key, "%s does not exist: %s", d.dir, d.remedy)
		case err != nil:
			p.require(false, d.key, "cannot be accessed: %v: %s", err, d.remedy)
		default:
			p.require(info.IsDir(), d.key, "%s is not a directory: %s", d.dir, d.remedy)
		}
	}
	return p.err()
}

// problems collects configuration errors, so that all are reported at once.
type problems []string

func (p *problems) require(ok bool, field, format string, args ...any) {
	if !ok {
		*p = append(*p, field+" "+fmt.Sprintf(format, args...))
	}
}

func (p problems) err() error {
	if len(p) == 0 {
		return nil
	}
	return fmt.Errorf("configuration: %s", strings.Join(p, "; "))
}

func (c Config) validateCluster(p *problems) {
	local := true // local stays true if every cluster address is a loopback address.
	for _, address := range c.Cluster.Join {
		p.require(isHostPort(address), "cluster.join", "%q is not host:port: write it like 10.0.0.5:%s",
			address, ClusterPort)
		local = local && IsLoopback(address)
	}
	gossip := c.GossipAddress()
	if gossip == "" {
		return
	}
	p.require(isHostPort(gossip), "listen.cluster", "%q is not host:port: write it like 10.0.0.5:%s",
		gossip, ClusterPort)
	if local = local && IsLoopback(gossip); local {
		return
	}
	p.require(
		c.Cluster.KeyFile != "",
		"cluster.key_file",
		"is empty, and other machines belong to the cluster: create a key with `(umask 077; "+
			"openssl rand -base64 32 > cluster.key)`, copy the file to every node and name it here",
	)
	for _, l := range [...]struct{ key, address string }{{"listen.cluster", gossip}, {"listen.grpc", c.Listen.GRPC}} {
		p.require(!IsLoopback(l.address), l.key,
			"%s cannot be reached by the other nodes: give an address of this machine", l.address)
	}
}

func (c PLC) validate(p *problems) {
	m := c.Modbus
	_, err := plc.ParseAllow(c.Allow)
	p.require(err == nil, "plc.allow", "%v", err)
	p.require(len(c.Allow) > 0 || len(c.Stations()) == 0, "plc.allow",
		"is empty, and these protocols have no login: list the PLCs' addresses")
	p.require((m.Listen == "") == (len(m.Stations) == 0), "plc.modbus.listen",
		"and plc.modbus.stations require each other: set both, or neither")
	fixedPort := func(s string) bool {
		return isHostPort(s) && !strings.HasSuffix(s, ":0")
	}
	p.require(m.Listen == "" || fixedPort(m.Listen), "plc.modbus.listen",
		"%q names no fixed port: write it like 10.0.0.5:502", m.Listen)
	for i, s := range m.Stations {
		p.require(s.Unit >= 0 && s.Unit <= 255, "plc.modbus.stations", "has unit %d: give 0 to 255", s.Unit)
		p.require(slices.Contains([]string{"", HighByteFirst, LowByteFirst}, s.ByteOrder), "plc.modbus.stations",
			"has byte_order %q: give %s or %s", s.ByteOrder, HighByteFirst, LowByteFirst)
		formatErr := s.format().Validate()
		p.require(formatErr == nil, "plc.modbus.stations", "unit %d: %v", s.Unit, formatErr)
		twice := slices.ContainsFunc(m.Stations[:i], func(o ModbusStation) bool {
			return o.Unit == s.Unit || o.Line == s.Line && o.Station == s.Station
		})
		p.require(!twice, "plc.modbus.stations", "has unit %d or its station twice: give each station one unit id",
			s.Unit)
	}
	for i, s := range c.Text.Stations {
		twice := slices.ContainsFunc(c.Text.Stations[:i], func(o TextStation) bool {
			return o.Listen == s.Listen
		})
		p.require(fixedPort(s.Listen) && !twice, "plc.text.stations",
			"has listen %q: give each station its own fixed host:port", s.Listen)
	}
	for i, s := range c.EtherNetIP.Stations {
		err := plc.CheckAdapterPort(s.Address, s.Unit)
		p.require(err == nil, "plc.ethernet_ip.stations", "%v", err)
		twice := slices.ContainsFunc(c.EtherNetIP.Stations[:i], func(o EtherNetIPStation) bool {
			return o.Address == s.Address && o.Unit == s.Unit
		})
		p.require(!twice, "plc.ethernet_ip.stations",
			"has unit %d at %s twice: give each station its own address or unit", s.Unit, s.Address)
	}
	validateStations(p, "plc", c.Stations())
	err = c.Text.Templates().Validate()
	p.require(err == nil, "plc.text", "%v", err)
}

func (c Config) validateRecord(p *problems) {
	if c.Record.URL == "" {
		p.require(c.Record.PasswordFile == "",
			"record.password_file", "is set without record.url: set both, or neither")
		p.require(c.GossipAddress() == "", "record.url", "is empty, and the nodes of a cluster share one PostgreSQL: "+
			"use 'assayd init' and 'assayd join' (docs/how-to/cluster.md), or remove cluster.join and listen.cluster")
		return
	}
	p.require(c.Record.Lease == 0 || c.Record.Lease >= time.Second && c.Record.Lease <= 30*time.Second, "record.lease",
		"is %v: give 1s to 30s", c.Record.Lease)
	err := c.Record.Database().Validate()
	p.require(err == nil, "record.url", "%v", err)
}

func (c Config) validateBucket(p *problems) {
	p.require((c.Images.Bucket == "") == (c.Images.BucketCredentialsFile == ""), "images.bucket",
		"and bucket_credentials_file need each other: set both, or neither")
	if c.Images.Bucket != "" {
		err := c.Images.BucketConfig().Validate()
		p.require(err == nil, "images.bucket", "%v", err)
	}
}
