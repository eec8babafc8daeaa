package certs

import (
	"crypto/x509"
	"testing"
	"time"
)

// An automatically renewed certificate causes a warning only when its renewal is overdue.
func TestExpiresSoon(t *testing.T) {
	const day = 24 * time.Hour
	for _, tc := range []struct {
		name           string
		lifetime, left time.Duration
		soon           bool
	}{
		{"a year, by hand", 365 * day, 61 * day, false},
		{"a year, by hand", 365 * day, 59 * day, true},
		{"cert-manager, before it renews", 90 * day, 31 * day, false},
		{"cert-manager, which did not", 90 * day, 4 * day, true},
		{"step-ca, before it renews", day, 8 * time.Hour, false},
		{"Vault, before it renews", 72 * time.Hour, 7 * time.Hour, false},
		{"Vault, which did not", 72 * time.Hour, 3 * time.Hour, true},
		{"ended", day, -time.Hour, true},
	} {
		end := time.Now().Add(tc.left)
		if got := expiresSoon(&x509.Certificate{NotBefore: end.Add(-tc.lifetime), NotAfter: end}); got != tc.soon {
			t.Errorf("%s, %v before its end: got %v, want %v", tc.name, tc.left, got, tc.soon)
		}
	}
}
