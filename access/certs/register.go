package certs

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// line is an act as issued.json has it.
type line struct {
	Serial string          `json:"serial"`
	Count  int             `json:"count"`
	By     string          `json:"by"`
	At     time.Time       `json:"at"`
	Body   json.RawMessage `json:"certificate"`
}

// readRegister reads issued.json. Where there is none, nobody has a certificate.
func readRegister(path string) ([]entry, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var lines []line
	if err == nil {
		err = json.Unmarshal(text, &lines)
	}
	entries := make([]entry, len(lines))
	for i, l := range lines {
		var body bytes.Buffer // as it was before the file was laid out for people: nodes compare acts byte by byte
		if err = json.Compact(&body, l.Body); err != nil {
			break
		}
		if entries[i], err = newEntry(inspection.Act{Kind: kind, Name: l.Serial, Count: l.Count, By: l.By, At: l.At, Body: body.Bytes()}); err != nil {
			break
		}
	}
	if err != nil { // without it, revoked certificates would count again
		return nil, fmt.Errorf("read who got certificates, in %s: %w: put it back from a backup; or remove its whole folder, and make all credentials anew", path, err)
	}
	return entries, nil
}

// register records who has certificates. changing is held.
func (k *Keeper) register(entries []entry) error {
	lines := make([]line, len(entries))
	for i, e := range entries {
		lines[i] = line{e.act.Name, e.act.Count, e.act.By, e.act.At, e.act.Body}
	}
	text, err := json.MarshalIndent(lines, "", "  ")
	if err != nil {
		return fmt.Errorf("write who got certificates: %w", err)
	}
	if err := writeFile(k.cfg.issuedFile(), text); err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.issued = entries
	return nil
}
