package store

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// What one transaction writes of attachments. A larger one is written alone.
const (
	attachmentBatch      = 256
	attachmentBatchBytes = 1 << 20
)

// StageAttachments writes attachments ahead of their revision or draft, in small transactions, because frames wait for
// each. It leaves the last batch to the caller's transaction, so a small change needs only that one. If the change then
// fails, the data stays unused until the change is repeated.
func (db DB) StageAttachments(ctx context.Context, all []inspection.Attachment) error {
	first, size := 0, 0
	for i, a := range all {
		if i-first == attachmentBatch || i > first && size+len(a.Data) > attachmentBatchBytes {
			if err := db.Transact(ctx, func(t *Tx) error { return t.InsertAttachments(all[first:i]) }); err != nil {
				return err
			}
			first, size = i, 0
		}
		size += len(a.Data)
	}
	return nil
}

// InsertAttachments checks and writes those attachments that the database lacks.
func (t *Tx) InsertAttachments(all []inspection.Attachment) error {
	if len(all) == 0 {
		return nil
	}
	digests := make([]string, len(all))
	for i, a := range all {
		digests[i] = a.Digest
	}
	these := "SELECT digest FROM config_attachments WHERE " + t.Dialect().InStrings("digest", "$1")
	found, err := SelectValues[string](these, JSONList(digests)).All(t.ctx, t)
	if err != nil {
		return err
	}
	stored := map[string]bool{}
	for _, digest := range found {
		stored[digest] = true
	}
	for _, a := range all {
		if stored[a.Digest] {
			continue
		}
		if sum := sha256.Sum256(a.Data); hex.EncodeToString(sum[:]) != a.Digest {
			return fmt.Errorf("%w: the SHA-256 of %s is %x, not %s", inspection.ErrInvalid, a.Path, sum, a.Digest)
		}
		if err := t.InsertIfNew("config_attachments", []Column{{"digest", a.Digest}, {"data", a.Data}}); err != nil {
			return err
		}
	}
	return nil
}
