package api

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

// maxAuditText limits the author and reason in the audit trail, in bytes.
const maxAuditText = 1000

// auditName returns the credential's name for the audit trail. Local callers and nodes have none, and state one.
func auditName(ctx context.Context, stated string) string {
	switch who := access.Caller(ctx); who.Role {
	case "", access.Local, access.Node:
		return stated
	default:
		return who.Name
	}
}

// validateAuthor validates the author and reason for the audit trail.
func validateAuthor(by, reason string) error {
	for _, f := range [...]struct{ field, text string }{{"by", by}, {"reason", reason}} {
		if len(f.text) > maxAuditText {
			return fmt.Errorf(
				"%w: %s has %d bytes: write at most %d",
				inspection.ErrInvalid,
				f.field,
				len(f.text),
				maxAuditText,
			)
		}
	}
	if by == "" {
		return fmt.Errorf("%w: by is empty: name the requester for the audit trail", inspection.ErrInvalid)
	}
	return nil
}
