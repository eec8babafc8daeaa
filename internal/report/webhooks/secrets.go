package webhooks

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// secretKind marks a SharedRecord that contains one signing secret. Its name is the secret's ID.
	secretKind  = "webhook secret"
	secretBytes = 32
	readTimeout = 5 * time.Second
)

// Records stores the records that all nodes share. It is implemented by store.Store.
type Records interface {
	SharedRecords(ctx context.Context) ([]inspection.SharedRecord, error)
	SaveSharedRecords(ctx context.Context, records ...inspection.SharedRecord) ([]inspection.SharedRecord, error)
}

// Secrets keeps the signing secrets that the node has generated. They are stored apart from the settings, whose
// revisions appear in the audit log. A secret never changes and is never deleted, so that a rollback of the settings
// finds it again. Secrets is safe for concurrent use.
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
		if r.Kind == secretKind && r.Name == id && json.Unmarshal(r.Body, &secret) == nil {
			s.byID.Store(id, secret)
			return secret, nil
		}
	}
	return "", fmt.Errorf("%w: the database has no such secret: remove the webhook, and add it again",
		inspection.ErrNotFound)
}
