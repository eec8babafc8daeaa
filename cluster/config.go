package cluster

import (
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Config says who this node is, where it gossips and whom it looks for.
type Config struct {
	Name     string // node.name; required
	ID       string // ULID of this start; required. Of two starts of one node the one with the higher ID counts
	Store    string // ID of its store; required
	Database string // ID of the shared database; empty: not known
	Version  string // of the program
	Listen   string // host:port for gossip, UDP and TCP; port 0 takes a free one
	// host or host:port under which others reach this node; empty: what Listen says, or the machine's private address
	Advertise string
	Label     string        // name of the cluster: nodes of another one are not listened to
	Keys      [][]byte      // from ParseKeys; the first one encrypts, each of them decrypts. None: plain text
	Join      []string      // host:port of other nodes' Listen; this node's own may be among them
	Transport Transport     // how the other nodes are called
	Pace      time.Duration // how often a node tells its load and looks whether another one lives; 0: one second
}

// maxLabel is memberlist's.
const maxLabel = 255

func (c Config) validate() error {
	invalid := func(format string, args ...any) error {
		return fmt.Errorf("%w: cluster: "+format, append([]any{inspection.ErrInvalid}, args...)...)
	}
	switch {
	case c.Name == "" || c.Store == "":
		return invalid("the node's name %q or its store's ID %q is empty", c.Name, c.Store)
	case len(c.ID) != idBytes:
		return invalid("ID %q is no ULID", c.ID)
	case len(c.Label) > maxLabel:
		return invalid("the cluster's name has %d bytes: give at most %d in cluster.name", len(c.Label), maxLabel)
	case c.Pace < 0:
		return invalid("Pace is %v: give 0 or more", c.Pace)
	}
	return nil
}

// ParseKeys reads a key file: a key a line, each of 16, 24 or 32 bytes in base64, as `openssl rand -base64 32` prints
// it.
func ParseKeys(file []byte) ([][]byte, error) {
	var keys [][]byte
	n := 0
	for line := range strings.Lines(string(inspection.PlainText(file))) {
		n++
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		key, err := base64.StdEncoding.DecodeString(line)
		if err != nil || len(key) != 16 && len(key) != 24 && len(key) != 32 { // the key itself is for no log
			return nil, fmt.Errorf(
				"%w: line %d is no key: write one with `openssl rand -base64 32`",
				inspection.ErrInvalid,
				n,
			)
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf(
			"%w: there is no key in it: write one with `openssl rand -base64 32`",
			inspection.ErrInvalid,
		)
	}
	return keys, nil
}
