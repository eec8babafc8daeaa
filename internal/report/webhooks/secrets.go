package webhooks

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// secretKind marks a SharedRecord that contains one signing secret. Its name is the secret's ID.
	secretKind  = "webhook secret"
	secretBytes = 32
	// deletedBody is the body of a secret's record once the secret is deleted.
	deletedBody = "null"
	readTimeout = 5 * time.Second
)

// Records stores the records that all nodes share. It is implemented by store.Store.
type Records interface {
	SharedRecords(ctx context.Context) ([]inspection.SharedRecord, error)
	SaveSharedRecords(ctx context.Context, records ...inspection.SharedRecord) ([]inspection.SharedRecord, error)
	EraseSharedRecord(ctx context.Context, tombstone inspection.SharedRecord) error
}

// Secrets keeps the signing secrets that the node has generated. They are stored apart from the settings, whose
// revisions appear in the audit log. A secret never changes, and is deleted with its webhook. Secrets is safe for
// concurrent use.
type Secrets struct {
	records Records
	byID    sync.Map // byID caches each secret that was read, as a string.
}

// NewSecrets returns the secrets in records.
func NewSecrets(records Records) *Secrets { return &Secrets{records: records} }

// create generates and stores a secret, and returns it with its ID.
func (s *Secrets) create(ctx context.Context, by string) (id, secret string, _ error) {
	key := make([]byte, secretBytes)
	_, _ = rand.Read(key) // It never fails.
	id, secret = rand.Text(), "whsec_"+base64.StdEncoding.EncodeToString(key)
	body, err := json.Marshal(secret)
	if err == nil {
		at := time.Now().UTC().Truncate(time.Microsecond)
		record := inspection.SharedRecord{Kind: secretKind, Name: id, Count: 1, By: by, At: at, Body: body}
		_, err = s.records.SaveSharedRecords(ctx, record)
	}
	if err != nil {
		return "", "", fmt.Errorf("store a webhook's secret: %w", err)
	}
	return id, secret, nil
}

// Find returns a secret in the form of a secret file's line. It asks the database only until it has found the secret.
func (s *Secrets) Find(ctx context.Context, id string) (string, error) {
	if secret, ok := s.byID.Load(id); ok {
		return fmt.Sprint(secret), nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	records, err := s.records.SharedRecords(ctx)
	if err != nil {
		return "", err
	}
	for _, r := range records {
		var secret string
		if r.Kind == secretKind && r.Name == id && !isDeleted(r) && json.Unmarshal(r.Body, &secret) == nil {
			s.byID.Store(id, secret)
			return secret, nil
		}
	}
	return "", fmt.Errorf("%w: the database has no such secret, because it deletes that of a removed webhook: "+
		"remove the webhook, and add it again", inspection.ErrNotFound)
}

// DeleteRemoved deletes the secret of each webhook that was removed, in whichever way the settings were changed. The
// argument has all revisions of the section `delivery`, the oldest first.
//
// A secret that no revision names yet is kept, because another node may be adding its webhook at this moment.
func (s *Secrets) DeleteRemoved(ctx context.Context, history []inspection.ConfigRevision) error {
	records, err := s.records.SharedRecords(ctx)
	if err != nil {
		return err
	}
	for _, r := range records {
		if r.Kind != secretKind {
			continue
		}
		// An ID is random, so searching the text is exact. It also works on a revision that this node cannot parse.
		namesSecret := func(rev inspection.ConfigRevision) bool { return bytes.Contains(rev.Body, []byte(r.Name)) }
		switch {
		case isDeleted(r): // Another node may have deleted it.
			s.byID.Delete(r.Name)
		case slices.ContainsFunc(history, namesSecret) && !namesSecret(history[len(history)-1]):
			if err := s.delete(ctx, r.Name, history[len(history)-1].Author); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Secrets) delete(ctx context.Context, id, by string) error {
	at := time.Now().UTC().Truncate(time.Microsecond)
	tombstone := inspection.SharedRecord{Kind: secretKind, Name: id, Count: 2, By: by, At: at}
	tombstone.Body = []byte(deletedBody)
	if err := s.records.EraseSharedRecord(ctx, tombstone); err != nil {
		return fmt.Errorf("delete a webhook's secret: %w", err)
	}
	s.byID.Delete(id)
	return nil
}

func isDeleted(r inspection.SharedRecord) bool { return string(r.Body) == deletedBody }
