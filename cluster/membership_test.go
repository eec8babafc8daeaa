package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/localport/porttest"
)

// interval is the probe interval. It is short, but long enough that a node on a busy machine is not declared dead.
const interval = 100 * time.Millisecond

var starts atomic.Int64

// testConfig returns the configuration for a node on the loopback interface. Config.ID increases with each call, as it
// does when a real node restarts.
func testConfig(name, store string, join ...string) Config {
	return Config{
		Name:          name,
		ID:            fmt.Sprintf("01JF%022d", starts.Add(1)),
		Store:         store,
		Version:       "1.2.3",
		Label:         "test",
		Listen:        "127.0.0.1:0",
		Join:          join,
		ProbeInterval: interval,
	}
}

// newNode creates a Membership without joining.
func newNode(t *testing.T, cfg Config) *Membership {
	t.Helper()
	m, err := New(t.Context(), cfg,
		slog.New(slog.NewTextHandler(testLog{t}, &slog.HandlerOptions{Level: slog.LevelInfo})),
		prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close(context.Background()) })
	return m
}

type testLog struct{ t *testing.T }

func (l testLog) Write(b []byte) (int, error) {
	l.t.Log(string(bytes.TrimSpace(b)))
	return len(b), nil
}

func startNode(t *testing.T, cfg Config) *Membership {
	t.Helper()
	m := newNode(t, cfg)
	if err := m.Join(t.Context(), "127.0.0.1:7070", "127.0.0.1:7071"); err != nil {
		t.Fatal(err)
	}
	return m
}

// kill stops a node without a leave message, as a power cut does.
func kill(m *Membership) {
	m.closeOnce.Do(func() {
		m.stop()
		m.wg.Wait()
		_ = m.list.Shutdown()
	})
}

// waitFor waits until a node's member list satisfies a condition.
func waitFor(t *testing.T, m *Membership, what string, is func([]Member) bool) {
	t.Helper()
	deadline := time.After(2 * time.Minute)
	for {
		changed := m.Changed()
		if is(m.Members()) {
			return
		}
		select {
		case <-changed:
		// Also poll, because a change in a member's load does not close the Changed channel.
		case <-time.After(interval):
		case <-deadline:
			t.Fatalf("%s: timed out; the members are %+v", what, m.Members())
		}
	}
}

func hasNames(want ...string) func([]Member) bool {
	return func(members []Member) bool {
		return slices.EqualFunc(members, want, func(m Member, name string) bool { return m.Name == name })
	}
}

func TestMembershipDiscoversNodes(t *testing.T) {
	a := startNode(t, testConfig("a", "1"))
	b := startNode(t, testConfig("b", "2", a.Addr()))
	c := startNode(t, testConfig("c", "3", a.Addr(), a.Addr()))
	waitFor(t, a, "a sees both", hasNames("b", "c"))
	waitFor(t, b, "b sees both", hasNames("a", "c"))
	waitFor(t, c, "c sees both", hasNames("a", "b"))

	var ready ReadySet
	ready.Add("r", "m")
	c.SetLoad(func() inspection.Load {
		return inspection.Load{Waiting: 3, InFlight: 5, Threads: 2, Wait: 40 * time.Millisecond}
	})
	c.SetReady(ready)
	c.SetDraining()
	want := c.Self()
	for _, m := range []*Membership{a, b} {
		waitFor(t, m, "all that c says is known", func(members []Member) bool {
			got := members[len(members)-1]
			heard := got.LoadReceivedAt
			got.LoadReceivedAt = want.LoadReceivedAt
			return !heard.IsZero() && got == want
		})
	}
	if err := c.Close(t.Context()); err != nil {
		t.Error(err)
	}
	waitFor(t, a, "c has left", hasNames("b"))
}

func TestPeersDoNotDialThePublicHost(t *testing.T) {
	a := startNode(t, testConfig("a", "1"))
	cfg := testConfig("b", "2", a.Addr())
	cfg.PublicHost = "aoi-1.plant"
	startNode(t, cfg)
	waitFor(t, a, "b is there", hasNames("b"))
	b := a.Members()[0]
	if b.GRPC != "aoi-1.plant:7070" || b.HTTP != "aoi-1.plant:7071" || b.peerAddress() != "127.0.0.1:7070" {
		t.Errorf("got %s and %s for cameras, and %s for peers", b.GRPC, b.HTTP, b.peerAddress())
	}
	local := Member{GRPC: "127.0.0.1:7070", PeerHost: "127.0.0.2"}
	if got := local.peerAddress(); got != local.GRPC {
		t.Errorf("got %s for a loopback member, want the address that cameras get", got)
	}
}

func TestMembershipReplacesRestartedNode(t *testing.T) {
	a := startNode(t, testConfig("a", "1"))
	b := startNode(t, testConfig("b", "2", a.Addr()))
	c := startNode(t, testConfig("c", "3", a.Addr()))
	waitFor(t, a, "both are there", hasNames("b", "c"))
	waitFor(t, b, "both are there", hasNames("a", "c"))
	old := c.Self().ID
	kill(c)
	// Restart node c before the other nodes have declared its old process dead.
	again := startNode(t, testConfig("c", "3", a.Addr()))
	waitFor(t, a, "the new start counts", func(all []Member) bool {
		return hasNames("b", "c")(all) && all[1].ID == again.Self().ID && all[1].ID != old
	})
	if got := again.Members(); !hasNames("a", "b")(got) {
		t.Errorf("the restarted node sees %+v, want a and b", got)
	}
	kill(b)
	waitFor(t, a, "the dead node is gone", hasNames("c"))
}

func TestJoinRejectsDuplicateName(t *testing.T) {
	a := startNode(t, testConfig("a", "1"))
	b := startNode(t, testConfig("b", "2", a.Addr()))
	waitFor(t, a, "b is there", hasNames("b"))
	other := newNode(t, testConfig("b", "3", a.Addr()))
	err := other.Join(t.Context(), "127.0.0.1:1", "127.0.0.1:2")
	if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), "node.name") ||
		!strings.Contains(err.Error(), b.Self().GRPC) {
		t.Errorf("got %v, want it to name node.name and where the other runs", err)
	}
	_ = other.Close(t.Context())

	// Reuse node b's name and store ID, as a PC cloned from b's disk would.
	copied := testConfig("b", "2", a.Addr())
	copied.Listen = "127.0.0.2:0"
	other = newNode(t, copied)
	err = other.Join(t.Context(), "127.0.0.2:1", "127.0.0.2:2")
	if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), "node.data_dir") {
		t.Errorf("on a copy of its data: got %v, want it to name node.data_dir", err)
	}
	_ = other.Close(t.Context())

	kill(b) // Once node b is dead, a node with a different store ID may use its name.
	startNode(t, testConfig("b", "4", a.Addr()))
}

func TestMembershipHealsPartition(t *testing.T) {
	address := porttest.Addr(t)
	first := testConfig("a", "1")
	first.Listen = address
	a := startNode(t, first)
	b := startNode(t, testConfig("b", "2", address))
	kill(a)
	waitFor(t, b, "a is gone", hasNames())
	cfg := testConfig("a", "1")
	cfg.Listen = address
	cfg.Join = []string{address} // Give node a only its own address to join, so that node b has to find node a.
	a = startNode(t, cfg)
	waitFor(t, a, "b is back", hasNames("b"))
	waitFor(t, b, "a is back", hasNames("a"))
	if got := append(a.Warnings(), b.Warnings()...); len(got) != 0 {
		t.Errorf("got %q, want no warning", got)
	}
}

func TestWarningsNameUnreachableSeed(t *testing.T) {
	// Keep the port open during the test, so that no other process can take it.
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer lis.Close()
	go func() {
		for {
			conn, err := lis.Accept()
			if err != nil {
				return
			}
			_ = conn.Close()
		}
	}()
	a := startNode(t, testConfig("a", "1", lis.Addr().String()))
	if got := a.Warnings(); len(got) != 1 || !strings.Contains(got[0].Text, lis.Addr().String()) {
		t.Errorf("got %q, want the address", got)
	}
}

// The warning about an unreachable seed node must disappear as soon as that seed connects to this node, without waiting
// for the next join attempt.
func TestWarningsOmitSeedThatJoined(t *testing.T) {
	address := porttest.Addr(t)
	slow := testConfig("a", "1", address)
	slow.ProbeInterval = time.Minute // Prevent a second join attempt during the test.
	a := startNode(t, slow)
	if got := a.Warnings(); len(got) != 1 || !strings.Contains(got[0].Text, address) {
		t.Fatalf("got warnings %q, want the address", got)
	}
	late := testConfig("b", "2", a.Addr())
	late.Listen = address
	startNode(t, late)
	waitFor(t, a, "b is there", hasNames("b"))
	if warnings := a.Warnings(); len(warnings) != 0 {
		t.Errorf("got warnings %q, want none", warnings)
	}
}

func TestJoinRequiresSameLabelAndKey(t *testing.T) {
	key := bytes.Repeat([]byte{7}, 32)
	next := bytes.Repeat([]byte{9}, 32)
	first := testConfig("a", "1")
	first.Keys = [][]byte{key, next}
	a := startNode(t, first)
	for name, change := range map[string]func(*Config){
		"label":  func(c *Config) { c.Label = "other" },
		"key":    func(c *Config) { c.Keys = [][]byte{bytes.Repeat([]byte{8}, 32)} },
		"no key": func(c *Config) { c.Keys = nil },
	} {
		cfg := testConfig(name, name, a.Addr())
		cfg.Keys = first.Keys[:1]
		change(&cfg)
		b := startNode(t, cfg)
		if len(b.Members()) != 0 || len(b.Warnings()) != 1 {
			t.Errorf("another %s: %+v, %q, want nobody and a warning", name, b.Members(), b.Warnings())
		}
	}
	rotated := testConfig("b", "2", a.Addr())
	rotated.Keys = [][]byte{next, key}
	b := startNode(t, rotated)
	waitFor(t, a, "the next key is understood", hasNames("b"))
	waitFor(t, b, "the first key is understood", hasNames("a"))
}

func TestHostOf128CharactersFitsTheGossip(t *testing.T) {
	host := strings.Repeat("x", 128)
	sent := Member{
		Store:        "01JD0000000000000000000000",
		Database:     "0b9d4c52-6f0e-4a55-9d57-0c1f2a3b4c5d",
		Version:      "v0.7.0-123-g0123456789-dirty",
		Protocol:     inspection.Protocol,
		Draining:     true,
		FencingToken: FencingToken{System: 1, TimelineID: 1},
		GRPC:         host + ":17070",
		HTTP:         host + ":17071",
		PeerHost:     "192.168.100.100",
	}
	meta, err := encodeMeta(sent)
	if err != nil {
		t.Fatal(err)
	}
	got, ok := decodeMember(gossipName("a", sent.Store), meta)
	if !ok || got.GRPC != sent.GRPC || got.HTTP != sent.HTTP {
		t.Errorf("got %s and %s", got.GRPC, got.HTTP)
	}
}

func TestNodeOnANetworkAdvertisesNoLoopbackAddress(t *testing.T) {
	for _, c := range []struct {
		listen, advertise string
		isRefused         bool
	}{
		{"0.0.0.0:0", "127.0.1.1", true},
		{"0.0.0.0:0", "0.0.0.0", true},
		{"127.0.0.1:0", "0.0.0.0", true},
		{"127.0.0.1:0", "127.0.0.1", false},
		{"0.0.0.0:0", "192.0.2.1", false},
	} {
		cfg := testConfig("a", "1")
		cfg.Listen = c.listen
		cfg.Advertise = c.advertise
		m, err := New(t.Context(), cfg, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		if err == nil {
			kill(m)
		}
		if errors.Is(err, inspection.ErrInvalid) != c.isRefused {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestOversizedMetadataIsRejected(t *testing.T) {
	m := newNode(t, testConfig("a", "1"))
	err := m.Join(t.Context(), strings.Repeat("x", 200)+":7070", strings.Repeat("y", 200)+":7071")
	if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), "cluster.advertise") {
		t.Errorf("got %v, want what to shorten", err)
	}
	cfg := testConfig("a", "1")
	cfg.Version = strings.Repeat("v", 600)
	_, err = New(t.Context(), cfg, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("got %v, want an error", err)
	}
}

func FuzzDecodeMember(f *testing.F) {
	meta, err := encodeMeta(Member{Store: "1", GRPC: "a:1", Version: "x"})
	if err != nil {
		f.Fatal(err)
	}
	f.Add("a/"+someID, meta)
	f.Add("", []byte(nil))
	f.Fuzz(func(t *testing.T, name string, meta []byte) {
		m, ok := decodeMember(name, meta)
		if ok && (gossipName(m.Name, m.ID) != name || len(m.ID) != idBytes) {
			t.Errorf("got %+v of %q", m, name)
		}
	})
}

func TestParseKeys(t *testing.T) {
	for file, want := range map[string]int{
		"MDEyMzQ1Njc4OWFiY2RlZg==\n":                               1,
		"\nMDEyMzQ1Njc4OWFiY2RlZg==\r\n\nMDEyMzQ1Njc4OWFiY2RlZg==": 2,
		"":         0,
		"secret":   0,
		"c2hvcnQ=": 0,
	} {
		keys, err := ParseKeys([]byte(file))
		if len(keys) != want || (err == nil) != (want > 0) {
			t.Errorf("%q: got %d keys, %v, want %d", file, len(keys), err, want)
		}
		if err != nil && (strings.Contains(err.Error(), "secret") || !strings.Contains(err.Error(), "openssl")) {
			t.Errorf("%q: %v tells the key or not the remedy", file, err)
		}
	}
}

func TestMembersNeedSameProtocolAndDatabase(t *testing.T) {
	first := testConfig("a", "1")
	first.Database = "plant"
	a := startNode(t, first)
	newer := testConfig("b", "2", a.Addr())
	elsewhere := testConfig("c", "3", a.Addr())
	newer.Version = "9.0.0"
	newer.Database = "plant"
	elsewhere.Database = "trial"
	startNode(t, newer)
	startNode(t, elsewhere)
	startNode(t, testConfig("d", "4", a.Addr())).updateSelf(func(m *Member) { m.Protocol = 99 })
	waitFor(t, a, "b is a member, c and d are named", func(members []Member) bool {
		w := a.RejectionWarnings()
		return hasNames("b")(members) && len(w) == 2 &&
			strings.Contains(w[0].Text, `"c" records in another database`) &&
			strings.Contains(w[1].Text, `"d" (version "1.2.3") has protocol 99`)
	})
}
