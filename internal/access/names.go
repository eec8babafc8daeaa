package access

import (
	"fmt"
	"strings"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"github.com/assay-vision/assay/inspection"
)

// foldName returns the same text for names that a reader would take for one, such as "olga" and "Olga".
func foldName(name string) string {
	return cases.Fold().String(norm.NFKC.String(strings.TrimSpace(name)))
}

// checkNewName returns an error if the name of a new key or account could be taken for another actor's. Only new names
// are checked, so stored ones keep working.
func checkNewName(kind, name string, inUse []string) error {
	folded := foldName(name)
	for _, prefix := range []string{inspection.ActorKey, inspection.ActorCertificate} {
		if strings.HasPrefix(folded, prefix) {
			return fmt.Errorf("%w: the audit log reserves names that begin with %s: choose another",
				inspection.ErrInvalid, prefix)
		}
	}
	for _, other := range inUse {
		if foldName(other) == folded {
			return &inspection.ProblemError{Kind: inspection.ErrExists, Problem: inspection.Problemf("NAME_TOO_SIMILAR",
				"the %s %s exists, and %s could be taken for it: choose another name", kind, other, name).
				With("name", other)}
		}
	}
	return nil
}

func (reg *Registry) accountNames() (names []string) {
	for _, a := range reg.Accounts() {
		names = append(names, a.Name)
	}
	return names
}

func (reg *Registry) validKeyNames() (names []string) {
	for _, k := range reg.Keys() {
		if !k.Revoked && !k.expired() {
			names = append(names, k.Name)
		}
	}
	return names
}
