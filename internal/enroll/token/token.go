// Package token writes and reads the secrets that a person carries from one machine to another while setting up a
// cluster. Each is one line to paste. The package does not know what is done with them.
package token

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// Invitation lets one node fetch the cluster's secrets from the inviting node.
type Invitation struct {
	Addresses   []string `json:"addresses"` // host:port of gRPC
	Key         string   `json:"key"`
	Certificate []byte   `json:"certificate"` // SHA-256 of the one that the inviting node presents
}

// Database gives access to a PostgreSQL database.
type Database struct {
	URL      string `json:"url"`      // without sslrootcert
	Password string `json:"password"` // empty: none
	CA       string `json:"ca"`       // PEM; empty: the system's
}

// Token is an Invitation or a Database.
type Token interface {
	// describe returns the start of its text, and what it is called, with the command that prints it.
	describe() (prefix, name string)
}

func (Invitation) describe() (prefix, name string) {
	return "assay-invitation:", "the invitation from 'assay cluster invite'"
}

func (Database) describe() (prefix, name string) {
	return "assay-database:", "the token from 'assay cluster create-database'"
}

// Encode returns the token's text, without a line end.
func Encode(t Token) string {
	text, _ := json.Marshal(t) // strings and bytes never fail
	prefix, _ := t.describe()
	return prefix + base64.RawURLEncoding.EncodeToString(text)
}

// maxText bounds what Read takes, in bytes.
const maxText = 64 << 10

// Read reads up to the line that completes a token, so it does not wait for the end of a terminal's input. A mail or a
// terminal may have broken the token into several lines. Errors wrap inspection.ErrInvalid, and never quote the input.
func Read[T Token](r io.Reader) (T, error) {
	var t, none T
	prefix, name := t.describe()
	text := ""
	for lines := bufio.NewScanner(io.LimitReader(r, maxText)); lines.Scan(); {
		line := strings.Join(strings.Fields(string(inspection.PlainText(lines.Bytes()))), "")
		if line == "" && text == "" {
			continue
		}
		text += line
		encoded, ok := strings.CutPrefix(text, prefix)
		if !ok || line == "" {
			break
		}
		if body, err := base64.RawURLEncoding.DecodeString(encoded); err == nil && json.Unmarshal(body, &t) == nil {
			return t, nil
		}
	}
	if strings.HasPrefix(text, prefix) {
		return none, fmt.Errorf("%w: %s is incomplete: copy the whole line", inspection.ErrInvalid, name)
	}
	return none, fmt.Errorf("%w: that is not %s: paste the line that begins with %s",
		inspection.ErrInvalid, name, prefix)
}
