package certs

import (
	"crypto/x509"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"
)

// warnBefore is how long before its end a certificate is warned of: time enough for a plant that stands still only on
// holidays.
const warnBefore = 60 * 24 * time.Hour

// endsSoon reports whether to warn of the end of a file. One that lives for less than half a year is renewed by a
// program: step-ca and cert-manager do it at two thirds of its life, Vault at nine tenths. That the program does not
// run is seen after that.
func endsSoon(c *x509.Certificate) bool {
	before, life := warnBefore, c.NotAfter.Sub(c.NotBefore)
	if life < 3*warnBefore {
		before = life / 20
	}
	return time.Until(c.NotAfter) < before
}

// Warnings says what ends soon or has ended, and what is wrong with files.
func (k *Keeper) Warnings() (warnings []string) {
	k.mu.Lock()
	trouble := k.trouble
	k.mu.Unlock()
	f := k.force.Load()
	if trouble != nil {
		warnings = append(warnings, fmt.Sprintf("%v. The certificate that ends at %s stays in force", trouble, f.shown.Leaf.NotAfter.Format(time.RFC3339)))
	}
	warnings = append(warnings, f.flaws...)
	if k.cfg.AllowTLS12 {
		warnings = append(warnings, "tls.min_version is 1.2, which sends certificates unencrypted: "+
			"set it to 1.3 when every client supports that")
	}
	for _, what := range slices.Sorted(maps.Keys(f.lasting)) {
		if c := f.lasting[what]; endsSoon(c) {
			warnings = append(warnings, fmt.Sprintf("%s ends at %s: renew it, or look why nothing did", what, c.NotAfter.Format(time.RFC3339)))
		}
	}
	for _, c := range lasting(k.Issued()) {
		if time.Until(c.Expires) < warnBefore {
			warnings = append(warnings, fmt.Sprintf("the certificate of %s (%s) ends at %s: make a new one with 'assay certs issue', or revoke it with 'assay certs revoke %s'",
				c.Name, c.Role, c.Expires.Format(time.RFC3339), c.Serial))
		}
	}
	return append(warnings, k.openKeys()...)
}

// lasting returns of each principal the certificate that ends last: the others were replaced by it.
func lasting(issued []Issued) (last []Issued) {
	for _, c := range issued {
		if !c.Revoked.IsZero() {
			continue
		}
		i := slices.IndexFunc(last, func(l Issued) bool { return l.Role == c.Role && l.Name == c.Name })
		switch {
		case i < 0:
			last = append(last, c)
		case c.Expires.After(last[i].Expires):
			last[i] = c
		}
	}
	return last
}

// openKeys warns of private keys that every user of the machine may read. They are used nevertheless: Kubernetes mounts
// them so.
func (k *Keeper) openKeys() (warnings []string) {
	for _, path := range []string{k.cfg.Key, k.cfg.nodeFile(), k.cfg.caFile()} {
		if at, err := os.Stat(path); err == nil && at.Mode().Perm()&0o007 != 0 {
			warnings = append(warnings, fmt.Sprintf("every user of this machine may read the private key in %s: run chmod 600 on it (in Kubernetes: defaultMode 0440 and fsGroup)", path))
		}
	}
	return warnings
}
