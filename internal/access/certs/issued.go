package certs

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

// defaultLifetime applies if none is given. It exceeds the service life of any machine.
const defaultLifetime = 50 * 365 * 24 * time.Hour

// Issued describes a certificate issued by this node's CA.
type Issued struct {
	access.Principal
	Serial  string // hexadecimal
	Created time.Time
	Expires time.Time
	Revoked time.Time // zero: not revoked
}

// kind is the kind of acts on certificates. An act is named after the serial number; its body is a record as JSON.
const kind = "certificate"

// record is the stored form of Issued.
type record struct {
	Name    string    `json:"name"` // assay://ROLE/NAME
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires"`
	Revoked time.Time `json:"revoked,omitzero"`
}

// entry is an Issued with its versioned record.
type entry struct {
	Issued
	act inspection.SharedRecord
}

func newEntry(a inspection.SharedRecord) (entry, error) {
	var r record
	err := json.Unmarshal(a.Body, &r)
	var name *url.URL
	if err == nil {
		name, err = url.Parse(r.Name)
	}
	e := entry{Issued{
		Serial:  a.Name,
		Created: r.Created,
		Expires: r.Expires,
		Revoked: r.Revoked,
	}, a}
	if err == nil {
		e.Principal, err = principal(name)
	}
	if err != nil {
		return e, fmt.Errorf("the record of certificate %s: %w", a.Name, err)
	}
	return e, nil
}

// nextEntry returns the next version of a certificate's entry.
func (k *Manager) nextEntry(before entry, now Issued) (entry, error) {
	body, err := json.Marshal(
		record{
			Name:    uris(now.Principal)[0].String(),
			Created: now.Created,
			Expires: now.Expires,
			Revoked: now.Revoked,
		},
	)
	if err != nil {
		return entry{}, fmt.Errorf("record certificate %s: %w", now.Serial, err)
	}
	return entry{now, inspection.SharedRecord{
		Kind:  kind,
		Name:  now.Serial,
		Count: before.act.Count + 1,
		By:    k.cfg.Node,
		At:    time.Now().UTC().Truncate(time.Microsecond),
		Body:  body,
	}}, nil
}

// Issue creates a certificate for a principal and its private key, both as PEM. The key cannot be retrieved later. A
// lifetime of 0 means 50 years. hosts are server names and addresses, allowed only for a node. A principal may have
// several certificates, so that it can rotate them.
func (k *Manager) Issue(
	name access.Principal,
	lifetime time.Duration,
	hosts ...string,
) (certPEM, keyPEM []byte, err error) {
	if err := name.Validate(); err != nil {
		return nil, nil, err
	}
	if lifetime < 0 {
		return nil, nil, fmt.Errorf(
			"%w: the certificate would already be expired: give a lifetime of more than 0, or 0 for 50 years",
			inspection.ErrInvalid,
		)
	}
	if hosts, err = parseHosts(hosts); err != nil {
		return nil, nil, err
	}
	if len(hosts) > 0 && name.Role != access.Node {
		return nil, nil, fmt.Errorf(
			"%w: hosts are for the role node: a %s is not a server",
			inspection.ErrInvalid,
			name.Role,
		)
	}
	if lifetime == 0 {
		lifetime = defaultLifetime
	}
	k.changing.Lock()
	defer k.changing.Unlock()
	created := now()
	key, cert, err := k.ca.issue(name, hosts, created.Add(lifetime))
	if err != nil {
		return nil, nil, err
	}
	if certPEM, keyPEM, err = encodePair(key, cert); err != nil {
		return nil, nil, err
	}
	fresh, err := k.nextEntry(
		entry{},
		Issued{
			Principal: name,
			Serial:    serial(cert),
			Created:   created,
			Expires:   cert.NotAfter,
		},
	)
	if err != nil {
		return nil, nil, err
	}
	if err := k.saveIssued(append(k.entries(), fresh)); err != nil { // an unrecorded one could not be revoked
		return nil, nil, err
	}
	return certPEM, keyPEM, nil
}

// Issued returns the certificates that this node's CA made, the oldest first.
func (k *Manager) Issued() []Issued {
	entries := k.entries()
	issued := make([]Issued, len(entries))
	for i, e := range entries {
		issued[i] = e.Issued
	}
	return issued
}

func (k *Manager) entries() []entry {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.issued)
}

// Revoke revokes the certificate with the given serial number, or all certificates of the principal with that name, and
// cancels their calls. It returns ErrNotFound if this node's CA issued none.
func (k *Manager) Revoke(which string) error {
	k.changing.Lock()
	defer k.changing.Unlock()
	found := false
	err := k.change(func(c *Issued) {
		if strings.EqualFold(c.Serial, which) || c.Name == which {
			if found = true; c.Revoked.IsZero() {
				c.Revoked = now()
			}
		}
	})
	if err == nil && !found {
		return fmt.Errorf(
			"certificate %q: %w: 'assay certs show' lists those that this node made; "+
				"those of another CA are revoked there, by a list in tls.client_ca",
			which,
			inspection.ErrNotFound,
		)
	}
	k.sweep()
	return err
}

// capExpiry records that all issued certificates expire no later than at.
func (k *Manager) capExpiry(at time.Time) error {
	return k.change(func(c *Issued) {
		if at.Before(c.Expires) {
			c.Expires = at
		}
	})
}

// change applies do to each certificate and saves the changes. The caller holds changing.
func (k *Manager) change(do func(*Issued)) error {
	entries := k.entries()
	changed := false
	for i, before := range entries {
		now := before.Issued
		do(&now)
		if now.Expires.Equal(before.Expires) && now.Revoked.Equal(before.Revoked) {
			continue
		}
		after, err := k.nextEntry(before, now)
		if err != nil {
			return err
		}
		entries[i] = after
		changed = true
	}
	if !changed {
		return nil
	}
	return k.saveIssued(entries)
}

// SharedRecords returns the certificate records, for synchronisation with nodes that share the CA.
func (k *Manager) SharedRecords() []inspection.SharedRecord {
	entries := k.entries()
	acts := make([]inspection.SharedRecord, len(entries))
	for i, e := range entries {
		acts[i] = e.act
	}
	return acts
}

// Merge applies the certificate records from other nodes that supersede the local ones. It ignores other kinds.
func (k *Manager) Merge(_ context.Context, acts []inspection.SharedRecord) error {
	k.changing.Lock()
	defer k.changing.Unlock()
	entries := k.entries()
	changed := false
	for _, a := range acts {
		i := slices.IndexFunc(entries, func(e entry) bool {
			return e.act.Name == a.Name
		})
		if a.Kind != kind || i >= 0 && !a.Supersedes(entries[i].act) {
			continue
		}
		e, err := newEntry(a)
		if err != nil {
			return err
		}
		if changed = true; i < 0 {
			entries = append(entries, e)
		} else {
			entries[i] = e
		}
	}
	if !changed {
		return nil
	}
	defer k.sweep()
	return k.saveIssued(entries)
}
