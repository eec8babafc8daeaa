package certs

import (
	"crypto/x509"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// expiryWarningPeriod is how far in advance Assay warns that a certificate will expire. The period is long because some
// plants can replace a certificate only during a holiday shutdown.
const expiryWarningPeriod = 60 * 24 * time.Hour

// expiresSoon reports whether to warn that a certificate will expire. A certificate that lasts under half a year is
// assumed to renew automatically, so the warning comes only in the last 5 % of its lifetime. Common tools renew before
// that: step-ca and cert-manager after 2/3 of the lifetime, and Vault after 9/10.
func expiresSoon(c *x509.Certificate) bool {
	before := expiryWarningPeriod
	lifetime := c.NotAfter.Sub(c.NotBefore)
	if lifetime < 3*expiryWarningPeriod {
		before = lifetime / 20
	}
	return time.Until(c.NotAfter) < before
}

// Warnings lists expiring and expired certificates, and problems with files.
func (m *Manager) Warnings() (warnings []inspection.Problem) {
	m.mu.Lock()
	reloadErr := m.reloadErr
	m.mu.Unlock()
	active := m.state.Load()
	if reloadErr != nil {
		warnings = append(
			warnings,
			inspection.Problemf("CERTIFICATE_NOT_LOADED",
				"%v. The certificate that expires at %s stays active",
				reloadErr, active.cert.Leaf.NotAfter.Format(time.RFC3339)).
				With("until", active.cert.Leaf.NotAfter),
		)
	}
	warnings = append(warnings, active.warnings...)
	if m.cfg.AllowTLS12 {
		warnings = append(warnings, inspection.Problemf("TLS_12_ALLOWED",
			"tls.min_version is 1.2, which sends certificates unencrypted: "+
				"set it to 1.3 when every client supports that"))
	}
	for _, what := range slices.Sorted(maps.Keys(active.expiring)) {
		if c := active.expiring[what]; expiresSoon(c) {
			warnings = append(
				warnings,
				inspection.Problemf("NODE_CERTIFICATE_EXPIRES",
					"%s expires at %s: renew it, or check the automatic renewal",
					what, c.NotAfter.Format(time.RFC3339)).
					With("until", c.NotAfter),
			)
		}
	}
	for _, c := range latestPerPrincipal(m.ListIssued()) {
		if time.Until(c.Expires) < expiryWarningPeriod {
			warnings = append(
				warnings,
				inspection.Problemf(
					"CLIENT_CERTIFICATE_EXPIRES",
					"the certificate of %s (%s) expires at %s: make a new one with 'assay certs issue', "+
						"or revoke it with 'assay certs revoke %s'",
					c.Name,
					c.Role,
					c.Expires.Format(time.RFC3339),
					c.Serial,
				).With("name", c.Name).With("until", c.Expires),
			)
		}
	}
	return append(warnings, m.keyModeWarnings()...)
}

// latestPerPrincipal returns one certificate for each combination of name and role: the one that expires last. Revoked
// certificates are ignored.
func latestPerPrincipal(issued []IssuedCertificate) (last []IssuedCertificate) {
	for _, c := range issued {
		if !c.Revoked.IsZero() {
			continue
		}
		i := slices.IndexFunc(last, func(l IssuedCertificate) bool {
			return l.Role == c.Role && l.Name == c.Name
		})
		switch {
		case i < 0:
			last = append(last, c)
		case c.Expires.After(last[i].Expires):
			last[i] = c
		}
	}
	return last
}

// keyModeWarnings returns a warning for each private key file that is world-readable. This is not an error, because
// Kubernetes mounts secrets as world-readable by default.
func (m *Manager) keyModeWarnings() (warnings []inspection.Problem) {
	for _, path := range []string{m.cfg.Key, m.cfg.CAKeyFile, m.cfg.nodeFile(), m.cfg.caFile()} {
		if at, err := os.Stat(path); err == nil && at.Mode().Perm()&0o007 != 0 {
			warnings = append(
				warnings,
				inspection.Problemf(
					"PRIVATE_KEY_READABLE",
					"every user of this machine may read the private key in %s: run chmod 600 on it (in Kubernetes: "+
						"defaultMode 0440 and fsGroup)",
					path,
				).With("file", path),
			)
		}
	}
	return warnings
}
