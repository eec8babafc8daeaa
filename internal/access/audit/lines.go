package audit

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// errNoEntry is returned for a line of an export file that is not a valid audit entry.
var errNoEntry = errors.New("is not an entry as Assay exports it")

// line is the JSON form of an audit entry in an export file. Its fields are in the order in which
// inspection.AuditEntry.Digest hashes them.
type line struct {
	Seq      uint64 `json:"seq"`
	ID       string `json:"id"`
	At       string `json:"at"`
	Node     string `json:"node"`
	Actor    string `json:"actor"`
	Role     string `json:"role"`
	From     string `json:"from"`
	Action   string `json:"action"`
	Subject  string `json:"subject"`
	Before   string `json:"before"`
	After    string `json:"after"`
	Detail   string `json:"detail"`
	Reason   string `json:"reason"`
	Override bool   `json:"override"`
	Count    int    `json:"count"`
	Prev     string `json:"prev"`
	Hash     string `json:"hash"`
}

func writeLine(w io.Writer, e inspection.AuditEntry) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	return encoder.Encode(line{
		e.Seq, e.ID, e.At.UTC().Format(inspection.AuditTime), e.Node,
		e.Actor.Name, e.Actor.Role, e.Actor.From,
		e.Action, e.Subject, e.Before, e.After, e.Detail, e.Reason,
		e.Override, e.Count, e.Prev, e.Hash,
	})
}

// parseLine parses an exported entry. It rejects extra JSON keys, because the hash does not cover them.
func parseLine(text []byte) (inspection.AuditEntry, error) {
	var l line
	if err := json.Unmarshal(text, &l); err != nil {
		return inspection.AuditEntry{}, errNoEntry
	}
	at, err := time.Parse(inspection.AuditTime, l.At)
	const tokensOfLine = 2 + 2*17 // A valid line has two braces, plus a key and a value for each of the 17 fields.
	if err != nil || countTokens(text) != tokensOfLine {
		return inspection.AuditEntry{}, errNoEntry
	}
	return inspection.AuditEntry{
		Seq:      l.Seq,
		ID:       l.ID,
		At:       at,
		Node:     l.Node,
		Actor:    inspection.Actor{Name: l.Actor, Role: l.Role, From: l.From},
		Action:   l.Action,
		Subject:  l.Subject,
		Before:   l.Before,
		After:    l.After,
		Detail:   l.Detail,
		Reason:   l.Reason,
		Override: l.Override,
		Count:    l.Count,
		Prev:     l.Prev,
		Hash:     l.Hash,
	}, nil
}

func countTokens(text []byte) (n int) {
	for decoder := json.NewDecoder(bytes.NewReader(text)); ; n++ {
		if _, err := decoder.Token(); err != nil {
			return n
		}
	}
}

// readLines yields the entries of an export. It ends after an error.
func readLines(r io.Reader) iter.Seq2[inspection.AuditEntry, error] {
	return func(yield func(inspection.AuditEntry, error) bool) {
		const maxLineBytes = 64 << 20
		lines := bufio.NewScanner(inspection.TextReader(r))
		lines.Buffer(nil, maxLineBytes)
		for n := 1; lines.Scan(); n++ {
			e, err := parseLine(lines.Bytes())
			if err != nil {
				err = fmt.Errorf("line %d %w", n, err)
			}
			if !yield(e, err) || err != nil {
				return
			}
		}
		if err := lines.Err(); err != nil {
			yield(inspection.AuditEntry{}, err)
		}
	}
}
