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
)

// pace is quick, and long enough for a busy machine not to take a node for dead for good.
const pace = 100 * time.Millisecond

var starts atomic.Int64

// config is a node's on loopback. Each call is a later start.
func config(name, store string, join ...string) Config {
	return Config{
		Name:    name,
		ID:      fmt.Sprintf("01JF%022d", starts.Add(1)),
		Store:   store,
		Version: "1.2.3",
		Label:   "test",
		Listen:  "127.0.0.1:0",
		Join:    join,
		Pace:    pace,
	}
}

// open starts a node's membership without joining.
func open(t *testing.T, cfg Config) *Membership {
	t.Helper()
	m, err := New(
		t.Context(),
		cfg,
		slog.New(slog.NewTextHandler(testLog{t}, &slog.HandlerOptions{Level: slog.LevelInfo})),
		prometheus.NewRegistry(),
	)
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

func joined(t *testing.T, cfg Config) *Membership {
	t.Helper()
	m := open(t, cfg)
	if err := m.Join(t.Context(), "127.0.0.1:7070", "127.0.0.1:7071"); err != nil {
		t.Fatal(err)
	}
	return m
}

// kill ends a node as a power cut does: nobody is told.
func kill(m *Membership) {
	m.once.Do(func() {
		m.stop()
		m.working.Wait()
		_ = m.list.Shutdown()
	})
}

// until waits for a node to see what is wanted.
func until(t *testing.T, m *Membership, what string, is func([]Member) bool) {
	t.Helper()
	deadline := time.After(10 * time.Minute)
	for {
		changed := m.Changed()
		if is(m.Members()) {
			return
		}
		select {
		case <-changed:
		case <-time.After(pace): // load rings nobody
		case <-deadline:
			t.Fatalf("%s: not so for long; the members are %+v", what, m.Members())
		}
	}
}

func names(want ...string) func([]Member) bool {
	return func(members []Member) bool {
		return slices.EqualFunc(members, want, func(m Member, name string) bool { return m.Name == name })
	}
}

func TestNodesFindEachOther(t *testing.T) {
	a := joined(t, config("a", "1"))
	b := joined(t, config("b", "2", a.Addr()))
	c := joined(t, config("c", "3", a.Addr(), a.Addr()))
	until(t, a, "a sees both", names("b", "c"))
	until(t, b, "b sees both", names("a", "c"))
	until(t, c, "c sees both", names("a", "b"))

	var ready Ready
	ready.Add("r", "m")
	c.SetLoad(func() inspection.Load {
		return inspection.Load{Waiting: 3, InFlight: 5, Threads: 2, Wait: 40 * time.Millisecond}
	})
	c.SetReady(ready)
	c.SetDraining()
	want := c.Self()
	for _, m := range []*Membership{a, b} {
		until(t, m, "all that c says is known", func(members []Member) bool {
			got := members[len(members)-1]
			heard := got.Heard
			got.Heard = want.Heard
			return !heard.IsZero() && got == want
		})
	}
	if err := c.Close(t.Context()); err != nil {
		t.Error(err)
	}
	until(t, a, "c has left", names("b"))
}

func TestADeadNodeIsGoneAndBackAtOnceOnAnotherPort(t *testing.T) {
	a := joined(t, config("a", "1"))
	b := joined(t, config("b", "2", a.Addr()))
	c := joined(t, config("c", "3", a.Addr()))
	until(t, a, "both are there", names("b", "c"))
	until(t, b, "both are there", names("a", "c"))
	old := c.Self().ID
	kill(c)
	again := joined(t, config("c", "3", a.Addr())) // before anybody has missed the old one
	until(t, a, "the new start counts", func(all []Member) bool {
		return names("b", "c")(all) && all[1].ID == again.Self().ID && all[1].ID != old
	})
	if got := again.Members(); !names("a", "b")(got) {
		t.Errorf("the restarted node sees %+v, want a and b", got)
	}
	kill(b)
	until(t, a, "the dead node is gone", names("c"))
}

func TestASecondNodeOfANameDoesNotStart(t *testing.T) {
	a := joined(t, config("a", "1"))
	b := joined(t, config("b", "2", a.Addr()))
	until(t, a, "b is there", names("b"))
	other := open(t, config("b", "3", a.Addr()))
	err := other.Join(t.Context(), "127.0.0.1:1", "127.0.0.1:2")
	if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), "node.name") ||
		!strings.Contains(err.Error(), b.Self().GRPC) {
		t.Errorf("got %v, want it to name node.name and where the other runs", err)
	}
	_ = other.Close(t.Context())

	copied := config("b", "2", a.Addr()) // a PC made from the disk image of another one
	copied.Listen = "127.0.0.2:0"
	other = open(t, copied)
	if err := other.Join(
		t.Context(),
		"127.0.0.2:1",
		"127.0.0.2:2",
	); !errors.Is(err, inspection.ErrInvalid) ||
		!strings.Contains(err.Error(), "node.data_dir") {
		t.Errorf("on a copy of its data: got %v, want it to name node.data_dir", err)
	}
	_ = other.Close(t.Context())

	kill(b) // its data is deleted, and it starts anew under its name: nobody answers for it
	joined(t, config("b", "4", a.Addr()))
}

func TestPartitionsHeal(t *testing.T) {
	a := joined(t, config("a", "1"))
	address := a.Addr()
	b := joined(t, config("b", "2", address))
	kill(a)
	until(t, b, "a is gone", names())
	cfg := config("a", "1")
	cfg.Listen = address
	cfg.Join = []string{address} // it finds itself alone: b must find it
	a = joined(t, cfg)
	until(t, a, "b is back", names("b"))
	until(t, b, "a is back", names("a"))
	if got := append(a.Warnings(), b.Warnings()...); len(got) != 0 {
		t.Errorf("got %q, want no warning", got)
	}
}

func TestAnAddressThatNobodyAnswersIsNamed(t *testing.T) {
	lis, err := net.Listen("tcp", "127.0.0.1:0") // nobody else takes the port meanwhile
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
	a := joined(t, config("a", "1", lis.Addr().String()))
	if got := a.Warnings(); len(got) != 1 || !strings.Contains(got[0], lis.Addr().String()) {
		t.Errorf("got %q, want the address", got)
	}
}

// A node that has come by itself is not called absent until its address is tried again.
func TestANodeThatCameIsNotAbsent(t *testing.T) {
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := lis.Addr().String()
	_ = lis.Close()
	patient := config("a", "1", address)
	patient.Pace = time.Minute // and ten of them between two attempts
	a := joined(t, patient)
	if got := a.Warnings(); len(got) != 1 || !strings.Contains(got[0], address) {
		t.Fatalf("got warnings %q, want the address", got)
	}
	late := config("b", "2", a.Addr())
	late.Listen = address
	joined(t, late)
	until(t, a, "b is there", names("b"))
	if warnings := a.Warnings(); len(warnings) != 0 {
		t.Errorf("got warnings %q, want none", warnings)
	}
}

func TestOtherClustersAndKeysAreNotMet(t *testing.T) {
	key := bytes.Repeat([]byte{7}, 32)
	next := bytes.Repeat([]byte{9}, 32)
	first := config("a", "1")
	first.Keys = [][]byte{key, next}
	a := joined(t, first)
	for name, change := range map[string]func(*Config){
		"label":  func(c *Config) { c.Label = "other" },
		"key":    func(c *Config) { c.Keys = [][]byte{bytes.Repeat([]byte{8}, 32)} },
		"no key": func(c *Config) { c.Keys = nil },
	} {
		cfg := config(name, name, a.Addr())
		cfg.Keys = first.Keys[:1]
		change(&cfg)
		b := joined(t, cfg)
		if len(b.Members()) != 0 || len(b.Warnings()) != 1 {
			t.Errorf("another %s: %+v, %q, want nobody and a warning", name, b.Members(), b.Warnings())
		}
	}
	turned := config("b", "2", a.Addr())
	turned.Keys = [][]byte{next, key}
	b := joined(t, turned)
	until(t, a, "the next key is understood", names("b"))
	until(t, b, "the first key is understood", names("a"))
}

func TestWhatANodeSaysIsNeverTooLong(t *testing.T) {
	m := open(t, config("a", "1"))
	err := m.Join(t.Context(), strings.Repeat("x", 200)+":7070", strings.Repeat("y", 200)+":7071")
	if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), "cluster.advertise") {
		t.Errorf("got %v, want what to shorten", err)
	}
	cfg := config("a", "1")
	cfg.Version = strings.Repeat("v", 600)
	if _, err := New(
		t.Context(),
		cfg,
		slog.New(slog.DiscardHandler),
		prometheus.NewRegistry(),
	); !errors.Is(
		err,
		inspection.ErrInvalid,
	) {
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

func TestVersionsMixButProtocolsAndDatabasesDoNot(t *testing.T) {
	first := config("a", "1")
	first.Database = "plant"
	a := joined(t, first)
	newer := config("b", "2", a.Addr())
	elsewhere := config("c", "3", a.Addr())
	newer.Version, newer.Database, elsewhere.Database = "9.0.0", "plant", "trial"
	joined(t, newer)
	joined(t, elsewhere)
	joined(t, config("d", "4", a.Addr())).updateSelf(func(m *Member) { m.Protocol = 99 })
	until(t, a, "b is a member, c and d are named", func(members []Member) bool {
		w := a.Rejected()
		return names("b")(members) && len(w) == 2 && strings.Contains(w[0], `"c" records in another database`) &&
			strings.Contains(w[1], `"d" (version "1.2.3") has protocol 99`)
	})
}
