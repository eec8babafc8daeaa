package access

import (
	"encoding/json"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// auditedFields lists what the audit log may show of a key or an account. A field that is not here stays out of it.
type auditedFields struct {
	Principal
	Expires time.Time `json:"expires,omitzero"`
	Revoked bool      `json:"revoked,omitempty"`
	Removed bool      `json:"removed,omitempty"`
}

// describeRecord returns a record's body for the audit log, or "" if it gives no access.
func describeRecord(body []byte) string {
	var f auditedFields
	if json.Unmarshal(body, &f) != nil || f.Revoked || f.Removed {
		return ""
	}
	return inspection.AuditJSON(f)
}

// auditEntry describes the step from one body of a record to the next.
func auditEntry(kind, name, by string, before, after []byte) *inspection.AuditEntry {
	e := &inspection.AuditEntry{
		Action:  kind + ".create",
		Subject: name,
		Before:  describeRecord(before),
		After:   describeRecord(after),
		Actor:   inspection.Actor{Name: by},
	}
	switch {
	case e.After == "" && kind == keyKind:
		e.Action = "key.revoke"
	case e.After == "":
		e.Action = "account.remove"
	case e.Before != "" && kind == accountKind:
		e.Action = "account.password"
	}
	return e
}

// WrongPasswordError is the error of a failed login to an account that exists. Its text does not reveal that.
type WrongPasswordError struct{ Account string }

func (WrongPasswordError) Error() string { return errBadLogin.Error() }

func (WrongPasswordError) Unwrap() error { return errBadLogin }
