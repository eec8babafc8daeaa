package certs

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/access"
	"github.com/assay-vision/assay/inspection"
)

// endless is the life of a certificate that was given no end: longer than the machine that it is for.
const endless = 50 * 365 * 24 * time.Hour

// Issued is a certificate that this node's CA made for somebody.
type Issued struct {
	access.Principal
	Serial  string // hexadecimal
	Created time.Time
	Expires time.Time
	Revoked time.Time // zero: it is not
}

// kind is the kind of acts on certificates. An act is named after the serial number; its body is a record as JSON.
const kind = "certificate"

// record is how an Issued is kept.
type record struct {
	Name    string    `json:"name"` // assay://ROLE/NAME
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires"`
	Revoked time.Time `json:"revoked,omitzero"`
}

// entry is an Issued with the act that made it as it is.
type entry struct {
	Issued
	act inspection.Act
}

func newEntry(a inspection.Act) (entry, error) {
	var r record
	err := json.Unmarshal(a.Body, &r)
	var name *url.URL
	if err == nil {
		name, err = url.Parse(r.Name)
	}
	e := entry{Issued{Serial: a.Name, Created: r.Created, Expires: r.Expires, Revoked: r.Revoked}, a}
	if err == nil {
		e.Principal, err = principal(name)
	}
	if err != nil {
		return e, fmt.Errorf("the record of certificate %s: %w", a.Name, err)
	}
	return e, nil
}

// decide returns the entry after the node's decision about a certificate.
func (k *Keeper) decide(before entry, now Issued) (entry, error) {
	body, err := json.Marshal(record{Name: uris(now.Principal)[0].String(), Created: now.Created, Expires: now.Expires, Revoked: now.Revoked})
	if err != nil {
		return entry{}, fmt.Errorf("record certificate %s: %w", now.Serial, err)
	}
	return entry{now, inspection.Act{Kind: kind, Name: now.Serial, Count: before.act.Count + 1, By: k.cfg.Node, At: time.Now().UTC().Truncate(time.Microsecond), Body: body}}, nil
}

// Issue makes a certificate that says who its holder is, and its private key, both as PEM. Nobody can ask for the key
// again. It ends after life; where that is 0, after 50 years. hosts are names and addresses by which its holder is
// called: another node, which is a server too. Who has a certificate may have another one, so that the first is used
// until the second is in place.
func (k *Keeper) Issue(name access.Principal, life time.Duration, hosts ...string) (certPEM, keyPEM []byte, err error) {
	if err := name.Validate(); err != nil {
		return nil, nil, err
	}
	if life < 0 {
		return nil, nil, fmt.Errorf("%w: the certificate would end before it begins: give a life of more than 0, or 0 for 50 years", inspection.ErrInvalid)
	}
	if hosts, err = parseHosts(hosts); err != nil {
		return nil, nil, err
	}
	if len(hosts) > 0 && name.Role != access.Node {
		return nil, nil, fmt.Errorf("%w: hosts are for the role node: nobody calls a %s", inspection.ErrInvalid, name.Role)
	}
	if life == 0 {
		life = endless
	}
	k.changing.Lock()
	defer k.changing.Unlock()
	created := now()
	key, cert, err := k.ca.issue(name, hosts, created.Add(life))
	if err != nil {
		return nil, nil, err
	}
	if certPEM, keyPEM, err = encodePair(key, cert); err != nil {
		return nil, nil, err
	}
	fresh, err := k.decide(entry{}, Issued{Principal: name, Serial: serial(cert), Created: created, Expires: cert.NotAfter})
	if err != nil {
		return nil, nil, err
	}
	if err := k.register(append(k.entries(), fresh)); err != nil { // first, or it could not be revoked
		return nil, nil, err
	}
	return certPEM, keyPEM, nil
}

// Issued returns the certificates that this node's CA made, the oldest first.
func (k *Keeper) Issued() []Issued {
	entries := k.entries()
	issued := make([]Issued, len(entries))
	for i, e := range entries {
		issued[i] = e.Issued
	}
	return issued
}

func (k *Keeper) entries() []entry {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.issued)
}

// Revoke ends certificates, and the calls that go by them: the one with that serial number, or all of the principal
// with that name. ErrNotFound where this node's CA made none such.
func (k *Keeper) Revoke(which string) error {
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
		return fmt.Errorf("certificate %q: %w: 'assay certs show' lists those that this node made; those of another CA are revoked there, by a list in tls.client_ca", which, inspection.ErrNotFound)
	}
	k.sweep()
	return err
}

// endIssued notes that all certificates end at a time at the latest.
func (k *Keeper) endIssued(at time.Time) error {
	return k.change(func(c *Issued) {
		if at.Before(c.Expires) {
			c.Expires = at
		}
	})
}

// change lets do change certificates, and records what it did. changing is held.
func (k *Keeper) change(do func(*Issued)) error {
	entries, changed := k.entries(), false
	for i, before := range entries {
		now := before.Issued
		do(&now)
		if now.Expires.Equal(before.Expires) && now.Revoked.Equal(before.Revoked) {
			continue
		}
		after, err := k.decide(before, now)
		if err != nil {
			return err
		}
		entries[i], changed = after, true
	}
	if !changed {
		return nil
	}
	return k.register(entries)
}

// Acts returns what was decided about certificates, for other nodes with the same CA to learn.
func (k *Keeper) Acts() []inspection.Act {
	entries := k.entries()
	acts := make([]inspection.Act, len(entries))
	for i, e := range entries {
		acts[i] = e.act
	}
	return acts
}

// Learn puts in force what other nodes decided about certificates, where it supersedes what is known here. Acts on
// other things are passed over.
func (k *Keeper) Learn(_ context.Context, acts []inspection.Act) error {
	k.changing.Lock()
	defer k.changing.Unlock()
	entries, changed := k.entries(), false
	for _, a := range acts {
		i := slices.IndexFunc(entries, func(e entry) bool { return e.act.Name == a.Name })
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
	return k.register(entries)
}
