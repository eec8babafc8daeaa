package server_test

import (
	"context"
	"io"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/audit"
)

// fakeAudit keeps what is recorded and denied, and has no entries to read.
type fakeAudit struct {
	mu      sync.Mutex
	entries []inspection.AuditEntry
}

func (a *fakeAudit) Record(ctx context.Context, e inspection.AuditEntry) {
	a.mu.Lock()
	defer a.mu.Unlock()
	e.Actor = e.Actor.Complete(ctx, "node-1")
	e.Reason = inspection.ReasonOf(ctx)
	a.entries = append(a.entries, e)
}

func (a *fakeAudit) Deny(who inspection.Actor, call, why string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.entries = append(a.entries, inspection.AuditEntry{Action: "access.deny", Actor: who, Subject: call, Detail: why})
}

func (*fakeAudit) Entries(context.Context, inspection.AuditQuery) ([]inspection.AuditEntry, error) {
	return nil, nil
}

func (*fakeAudit) Verify(context.Context, audit.Check) (audit.Report, error) {
	return audit.Report{}, nil
}

func (*fakeAudit) Export(context.Context, uint64, io.Writer) error { return nil }
