package bridge

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/line/hermes"
)

// saveSeenInterval is how far Board.Seen in the state file may lag.
const saveSeenInterval = 10 * time.Second

// removalSuffix names the file by which Remove reaches a running machine. It holds the BoardId.
const removalSuffix = ".removed"

type state struct {
	Board *hermes.Board `json:"board"`
}

func readState(file string) (*hermes.Board, error) {
	data, err := os.ReadFile(file)
	if file == "" || errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var s state
	if err == nil {
		err = json.Unmarshal(data, &s)
	}
	if err != nil {
		return nil, fmt.Errorf("read the state file %s: %w: take out any board, then delete the file", file, err)
	}
	return s.Board, nil
}

func writeState(file string, board *hermes.Board) error {
	if file == "" {
		return nil
	}
	data, err := json.Marshal(state{board})
	if err == nil {
		err = atomicfile.Write(file, data, 0o644) // Remove may run as another user
	}
	if err != nil {
		return fmt.Errorf("write the state file: %w", err)
	}
	return nil
}

// save writes the board down before any message about it is sent.
func (b *Bridge) save() error {
	now, was := b.lane.Board(), b.saved
	if now == was || now != nil && was != nil && now.Place == was.Place && now.RunID == was.RunID &&
		now.Available.Equal(was.Available) && now.Seen.Sub(was.Seen).Abs() < saveSeenInterval {
		return nil
	}
	b.saved = now
	err := writeState(b.cfg.StateFile, now)
	if err != nil && !b.cfg.Machine { // a hop can do without the file, but not with an outdated one
		b.log.Error("a restart will need a new image of the waiting board", "error", err)
		if gone := os.Remove(b.cfg.StateFile); gone == nil || errors.Is(gone, fs.ErrNotExist) {
			return nil
		}
	}
	return err
}

func (b *Bridge) checkRemoval() {
	if !b.cfg.Machine {
		return
	}
	file := b.cfg.StateFile + removalSuffix
	id, err := os.ReadFile(file)
	if err != nil || os.Remove(file) != nil { // Remove reports it
		return
	}
	if board := b.lane.Board(); board != nil && board.Available.BoardID() == string(id) && b.lane.Remove() {
		b.log.Warn("a board was taken out by hand", "serial", board.Available.Serial(), "board", string(id))
	}
}

// Remove notifies the running machine with this state file that a person took its board out, and returns the board's
// serial. It waits for the machine until ctx ends. Without a board the error is inspection.ErrNotFound.
func Remove(ctx context.Context, stateFile string) (string, error) {
	board, err := readState(stateFile)
	if err != nil {
		return "", err
	}
	if board == nil {
		return "", fmt.Errorf(
			"%w: %s lists no board: check that it is the machine's state file",
			inspection.ErrNotFound,
			stateFile,
		)
	}
	id := board.Available.BoardID()
	if err := atomicfile.Write(stateFile+removalSuffix, []byte(id), 0o644); err != nil {
		return "", fmt.Errorf("notify the machine: %w", err)
	}
	defer os.Remove(stateFile + removalSuffix)
	for syncutil.Sleep(ctx, tickInterval) {
		if now, err := readState(stateFile); err == nil && (now == nil || now.Available.BoardID() != id) {
			return board.Available.Serial(), nil
		}
	}
	return "", errors.New("the machine still lists the board: check that it runs, and that no transport is in progress")
}
