package files

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection/atomicfile"
)

// ledgerName is the file in processed/ that says which rows of the table of frames were used.
const ledgerName = ".rows.ndjson"

// ledgerSlack is how many outdated lines, and how many names that have left the table, a ledger may hold.
const ledgerSlack = 10_000

// rowState is what became of the last row of a name.
type rowState struct {
	Name   string `json:"name"`
	Row    string `json:"row"`    // see tableRow.content
	Copies int    `json:"copies"` // see tableRow
	// bounds of the moment at which the row was written
	Earliest time.Time `json:"earliest,omitzero"`
	Latest   time.Time `json:"latest"`
	Image    string    `json:"image,omitempty"` // the imageID of the file that got it; empty: unused
	Order    RowOrder  `json:"order,omitempty"` // in which the name's rows and images come

	seen time.Time // the scan that found it; zero if an earlier process did
}

// rowLedger keeps rowStates in an append-only log of JSON lines, in which the last line of a name counts.
type rowLedger struct {
	path   string
	states map[string]*rowState // by name
	lines  int                  // that this process has written; 0: the log must be written anew
	failed bool                 // the last save
}

func openLedger(path string) (*rowLedger, error) {
	l := &rowLedger{path: path, states: map[string]*rowState{}}
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read which rows of the table of frames were used: %w", err)
	}
	for line := range bytes.Lines(text) {
		if !bytes.HasSuffix(line, []byte("\n")) {
			break // a crash cut it short, so its image was not sent
		}
		state := &rowState{}
		if err := json.Unmarshal(line, state); err != nil {
			return nil, fmt.Errorf("%s is damaged, so it is unknown which rows were used: "+
				"remove the old rows from the table of frames, then delete this file: %w", path, err)
		}
		l.states[state.Name] = state
	}
	return l, nil
}

// prune deletes the states of absent names once the ledger exceeds the table's size by ledgerSlack.
func (l *rowLedger) prune(absent func(name string) bool, names int) {
	if len(l.states) > names+ledgerSlack {
		maps.DeleteFunc(l.states, func(name string, _ *rowState) bool {
			return absent(name)
		})
	}
}

// save replaces the states of their names, and returns when they are on disk.
func (l *rowLedger) save(states ...*rowState) error {
	if len(states) == 0 {
		return nil
	}
	for _, state := range states {
		l.states[state.Name] = state
	}
	var err error
	if l.lines > 0 && l.lines < 2*len(l.states)+ledgerSlack {
		err = appendStates(l.path, states)
		l.lines += len(states)
	}
	if err != nil || l.lines == 0 || l.lines >= 2*len(l.states)+ledgerSlack { // somebody may have emptied processed/
		err = l.rewrite()
	}
	l.failed = err != nil
	return err
}

// rewrite replaces the log by one line for each name.
func (l *rowLedger) rewrite() error {
	l.lines = 0
	text, err := encodeStates(slices.Collect(maps.Values(l.states)))
	if err == nil {
		err = atomicfile.Write(l.path, text, 0o644)
	}
	if err != nil {
		return fmt.Errorf("save which rows were used: %w: check the folder's space and rights", err)
	}
	l.lines = len(l.states)
	return nil
}

func encodeStates(states []*rowState) ([]byte, error) {
	var text bytes.Buffer
	for _, state := range states {
		if err := json.NewEncoder(&text).Encode(state); err != nil {
			return nil, err
		}
	}
	return text.Bytes(), nil
}

func appendStates(path string, states []*rowState) error {
	text, err := encodeStates(states)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	return errors.Join(err, file.Sync(), file.Close())
}
