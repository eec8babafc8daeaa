package access

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Key is what a node keeps of a key: not the key itself.
type Key struct {
	Principal
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"` // zero: never
	Revoked bool      `json:"revoked,omitempty"`
	SHA256  string    `json:"sha256"` // hexadecimal

	By string    `json:"-"` // who created or revoked it
	At time.Time `json:"-"`
}

func (k Key) expired() bool { return !k.Expires.IsZero() && !time.Now().Before(k.Expires) }

// keyKind is the kind of acts on keys; their body is a Key as JSON.
const keyKind = "key"

// keyPrefix lets people and scanners for leaked secrets see what a key is.
const keyPrefix = "assay_"

// newKey draws a key of 256 random bits.
func newKey() string {
	var bits [32]byte
	_, _ = rand.Read(bits[:]) // never fails
	return keyPrefix + base64.RawURLEncoding.EncodeToString(bits[:])
}

// digest is how a key is kept. It has as many random bits as the digest, so nothing slower is needed against guessing.
func digest(key string) string {
	sum := sha256.Sum256([]byte(strings.TrimSpace(key)))
	return hex.EncodeToString(sum[:])
}

// KeyIn returns the key in an HTTP header authorization: "Bearer KEY", or "Basic" with the key as the password, for
// programs and browsers that know no more.
func KeyIn(authorization string) (key string, ok bool) {
	scheme, value, _ := strings.Cut(strings.TrimSpace(authorization), " ")
	value = strings.TrimSpace(value)
	switch strings.ToLower(scheme) {
	case "bearer":
		return value, value != ""
	case "basic":
		pair, err := base64.StdEncoding.DecodeString(value)
		_, key, ok = strings.Cut(string(pair), ":")
		return key, err == nil && ok
	}
	return "", false
}

func keyOf(a inspection.Act) (Key, error) {
	var k Key
	if err := json.Unmarshal(a.Body, &k); err != nil {
		return k, fmt.Errorf("the record of key %s cannot be read: %w", a.Name, err)
	}
	k.Name, k.By, k.At = a.Name, a.By, a.At
	return k, nil
}
