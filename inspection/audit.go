package inspection

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Actor identifies the person or program that makes a change.
type Actor struct {
	Name string `json:"Name"` // the name in the actor's credential
	Role string `json:"Role"`
	// From is where the change came from: a network address, a socket or a file.
	From string `json:"From"`
}

// These prefixes begin the name of an actor who has used a key or a client certificate. An account's name has no prefix,
// so the key "erik" cannot be taken for the account "erik".
const (
	ActorKey         = "key:"
	ActorCertificate = "certificate:"
)

// The roles of actors without a credential.
const (
	RoleSystem    = "system"    // a node that acts by itself
	RoleAnonymous = "anonymous" // a caller who proved no identity
)

// RoleAdmin is the role that may override the checks on releasing a recipe or model.
const RoleAdmin = "admin"

// Audit actions that the store records when the database may have been reset to an earlier state.
const (
	ActionRestore = "database.restore"
	// ActionDatabaseStart records that a shared database server has started. Assay cannot tell whether the server was
	// merely restarted or was restored from a backup.
	ActionDatabaseStart = "database.start"
)

type actorKey struct{}

// WithActor returns a context whose changes the audit log attributes to a.
func WithActor(ctx context.Context, a Actor) context.Context {
	return context.WithValue(ctx, actorKey{}, a)
}

// ActorOf returns the actor in ctx, or the zero Actor.
func ActorOf(ctx context.Context) Actor {
	a, _ := ctx.Value(actorKey{}).(Actor)
	return a
}

// Complete fills in an actor that has no role yet. It returns the actor stored in ctx, with a.Name as the default name.
// If ctx has no actor, the result has RoleSystem and is named a.Name, or `node` if a.Name is empty.
func (a Actor) Complete(ctx context.Context, node string) Actor {
	if a.Role != "" {
		return a
	}
	caller := ActorOf(ctx)
	if caller.Role == "" {
		return Actor{Name: cmp.Or(a.Name, node), Role: RoleSystem, From: caller.From}
	}
	caller.Name = cmp.Or(caller.Name, a.Name)
	return caller
}

type reasonKey struct{}

// WithReason returns a context that carries the reason for a change. Audit entries without a reason of their own get
// this reason.
func WithReason(ctx context.Context, reason string) context.Context {
	return context.WithValue(ctx, reasonKey{}, reason)
}

// ReasonOf returns the reason in ctx, or "".
func ReasonOf(ctx context.Context) string {
	reason, _ := ctx.Value(reasonKey{}).(string)
	return reason
}

// Auditor adds audit entries for changes that are made outside a store transaction. Record returns no error, because
// the change has already happened. If the database is unreachable, Record keeps the entry on disk until the database is
// back.
type Auditor interface {
	Record(ctx context.Context, e AuditEntry)
}

// AuditEntry is one record in the audit log. Most entries describe a change. Denied requests are also logged, with one
// entry per caller and minute. An entry must not contain secrets. See docs/how-to/audit.md.
type AuditEntry struct {
	Action  string `json:"Action"`  // "noun.verb", such as "recipe.change"
	Subject string `json:"Subject"` // the name or id of what was changed
	// Before shows the changed item as it was before the change. It is empty if the item is new.
	Before string `json:"Before"`
	After  string `json:"After"`
	// Detail gives further information about the change, in one line.
	Detail string `json:"Detail"`
	// Reason is the explanation that the actor gave for the change.
	Reason string `json:"Reason"`
	// Override is true if the actor bypassed a check to make the change.
	Override bool `json:"Override"`

	// The audit log fills in the following fields if they are zero.
	// Actor is who made the change. It defaults to the actor in the context; see Actor.Complete.
	Actor Actor `json:"Actor"`
	// ID prevents duplicates. An entry is ignored if the log already contains its ID.
	ID   string    `json:"ID"`
	At   time.Time `json:"At"` // At is the time of the event, by the node's clock.
	Node string    `json:"Node"`
	// Count is the number of events that this entry stands for.
	Count int `json:"Count"`

	// The audit log always sets the following fields.
	// Seq numbers the entries consecutively, starting at 1.
	Seq uint64 `json:"Seq"`
	// Prev is the Hash of the previous entry. It is empty in the first entry.
	Prev string `json:"Prev"`
	// Hash is the SHA-256 of all the other fields, as computed by Digest.
	Hash string `json:"Hash"`
}

// AuditTime is the time layout used in digests and exports of audit entries. Times are in UTC.
const AuditTime = "2006-01-02T15:04:05.000000Z"

// Digest computes the expected value of Hash: the hex-encoded SHA-256 of all other fields, written as netstrings. The
// format must never change, because third-party scripts use it to verify exports.
func (e AuditEntry) Digest() string {
	h := sha256.New()
	for _, field := range [...]string{
		strconv.FormatUint(e.Seq, 10), e.ID, e.At.UTC().Format(AuditTime), e.Node,
		e.Actor.Name, e.Actor.Role, e.Actor.From,
		e.Action, e.Subject, e.Before, e.After, e.Detail, e.Reason,
		strconv.FormatBool(e.Override), strconv.Itoa(e.Count), e.Prev,
	} {
		fmt.Fprintf(h, "%d:%s,", len(field), field)
	}
	return hex.EncodeToString(h.Sum(nil))
}

// Head returns the sequence number and hash of e, which together identify the log up to e.
func (e AuditEntry) Head() AuditHead { return AuditHead{e.Seq, e.Hash} }

// AuditJSON formats v as indented JSON, for use in AuditEntry.Before and AuditEntry.After.
func AuditJSON(v any) string {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Sprintf("%T cannot be shown: %v", v, err)
	}
	return string(text) + "\n"
}

// AuditHead identifies the last entry of the audit log at some point in time. Because entries are chained, its hash
// also covers all earlier entries.
type AuditHead struct {
	Seq  uint64
	Hash string
}

// String returns SEQ:HASH.
func (h AuditHead) String() string { return fmt.Sprintf("%d:%s", h.Seq, h.Hash) }

// ParseAuditHead parses a text of the form SEQ:HASH. An empty text gives the zero AuditHead. Any error wraps
// ErrInvalid.
func ParseAuditHead(s string) (AuditHead, error) {
	if s == "" {
		return AuditHead{}, nil
	}
	number, hash, _ := strings.Cut(s, ":")
	seq, err := strconv.ParseUint(number, 10, 63)
	sum, hexErr := hex.DecodeString(hash)
	if err != nil || hexErr != nil || seq == 0 || len(sum) != sha256.Size {
		return AuditHead{}, fmt.Errorf("%w: head %q: give SEQ:HASH, as 'assay audit verify' prints it", ErrInvalid, s)
	}
	return AuditHead{seq, hex.EncodeToString(sum)}, nil
}

// AuditQuery filters the audit log. A field with its zero value does not restrict the result.
type AuditQuery struct {
	Action       string // a full action such as "recipe.change", or only its noun, "recipe"
	Actor        string // a name without a prefix also matches the key and the certificate of that name
	Subject      string
	Since, Until time.Time // Until is exclusive
	Overrides    bool      // select only entries that overrode a rule
	// After and Before are exclusive bounds of Seq.
	After, Before uint64
	OldestFirst   bool
	Brief         bool // Brief omits the texts AuditEntry.Before and AuditEntry.After from the results.
	Limit         int
}
