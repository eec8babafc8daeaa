package benchmarks

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// largeCard is the memory, in MiB, from which a card holds the sessions of all of mosec's settings at once.
const largeCard = 64 << 10

// loneSetting is mosec's best setting for a lone frame, which then neither waits for a batch nor passes a second stage.
const loneSetting = "WORKERS=1 BATCH=1"

// mosecCardSettings returns the settings with which mosec may reach its highest rate. Many workers decode more frames,
// but their processes must take turns on the card. Decoders before a few sessions avoid that, at the cost of a copy.
func (c CardConfig) mosecCardSettings(w *cardWorkload) []string {
	many := max(3*cores()/4, 2) // The other cores are for mosec's front end and the load generator.
	small, large := 8, 16
	if len(w.tiles) > 0 || slices.Max(w.manifest.BatchSizes) == 1 {
		small, large = 1, 1
	}
	switch {
	case len(c.MosecSettings) > 0:
		return c.MosecSettings
	case c.Quick:
		return []string{fmt.Sprint("DECODERS=1 WORKERS=1 BATCH=", min(small, 2))}
	}
	last := fmt.Sprintf("DECODERS=%d WORKERS=3 BATCH=%d", many, large)
	if len(w.tiles) > 0 { // A raw frame needs no decoder.
		last = "WORKERS=3 BATCH=1"
	}
	return []string{
		fmt.Sprintf("WORKERS=%d BATCH=%d", many, small),
		fmt.Sprintf("WORKERS=%d BATCH=%d", many/2, large),
		last,
	}
}

// measureMosec tries each setting briefly, and measures the fastest.
func (r *cardRun) measureMosec(ctx context.Context, w *cardWorkload, c *CardColumn) (err error) {
	settings := r.mosecCardSettings(w)
	if !slices.Contains(settings, loneSetting) {
		settings = append(slices.Clone(settings), loneSetting)
	}
	// Starting takes longer than a trial, so the servers start together if the card has the memory for it.
	together := 1
	if r.queryCard(ctx, "memory.total") >= largeCard {
		together = len(settings)
	}
	var best *mosecTrial
	defer func() { err = errors.Join(err, r.endTrial(best)) }()
	for group := range slices.Chunk(settings, together) {
		for _, t := range r.startTrials(ctx, w, c.Name, group) {
			r.runTrial(ctx, t)
			if t.err != nil {
				c.note("%s: %v", t.setting, t.err)
			} else {
				c.note("%s: %.0f frames/s", t.setting, t.Rate)
			}
			if t.setting == loneSetting {
				c.Lone = t.Lone
			}
			if t.err == nil && (best == nil || t.Rate > best.Rate) {
				best, t = t, best
			}
			err = errors.Join(err, r.endTrial(t))
		}
	}
	if best == nil {
		return errors.Join(err, errors.New("no setting works"))
	}
	c.Setting = best.setting
	err = errors.Join(err, r.saturate(ctx, best.server, "", r.Unit, c))
	c.CardMemory = r.queryCard(ctx, "memory.used") - r.idleMemory
	return err
}

// mosecTrial is a mosec server with one setting. Its column holds the figures of a short run.
type mosecTrial struct {
	CardColumn
	setting string
	server  *peerTarget // server is nil if mosec did not start.
	err     error
}

// startTrials starts a server for each setting, and leaves the servers suspended.
func (r *cardRun) startTrials(ctx context.Context, w *cardWorkload, name string, settings []string) []*mosecTrial {
	env := " PROVIDER=" + r.Provider + " WAIT_MS=5 TILES="
	for _, tile := range w.tiles {
		env += fmt.Sprintf("%d,%d;", tile.Min.X, tile.Min.Y)
	}
	trials := make([]*mosecTrial, len(settings))
	var work sync.WaitGroup
	for i, setting := range settings {
		t := &mosecTrial{setting: setting}
		t.Name = w.name + "-" + name
		trials[i] = t
		work.Go(func() {
			s, err := launchMosec(ctx, w.peerWorkload, "mosec_card_server.py", "", env+" "+setting)
			if err != nil {
				t.err = err
				return
			}
			t.server = &peerTarget{s, s.newLoadClient(w.peerWorkload, w.window)}
			t.err = s.awaitWorkers(ctx, setting)
			t.server.suspend(ctx)
		})
	}
	work.Wait()
	return trials
}

// awaitWorkers waits until every session has been warmed up, because mosec answers as soon as one worker runs.
func (s *peerProcess) awaitWorkers(ctx context.Context, setting string) error {
	workers := 1
	if _, count, ok := strings.Cut(setting, "WORKERS="); ok {
		if _, err := fmt.Sscan(count, &workers); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, peerStartTimeout)
	defer cancel()
	for {
		log, err := os.ReadFile(s.log)
		if err != nil || bytes.Count(log, []byte("a session is warm")) >= workers {
			return err
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-s.done:
			return fmt.Errorf("it ended: %s", lastError(s.log))
		case <-ctx.Done():
			return fmt.Errorf("not all of its workers start: %s", lastError(s.log))
		}
	}
}

// runTrial measures a server briefly, and leaves it suspended.
func (r *cardRun) runTrial(ctx context.Context, t *mosecTrial) {
	if t.err == nil {
		t.err = r.saturate(ctx, t.server, "", r.Unit/2, &t.CardColumn)
	}
	if t.err == nil && t.setting == loneSetting {
		t.Lone, t.err = r.loneLatency(ctx, t.server, t.Rate)
		t.server.suspend(ctx)
	}
}

// endTrial kills a trial's server, whose orderly end would take seconds, and keeps its log. The trial may be nil.
func (r *cardRun) endTrial(t *mosecTrial) error {
	if t == nil || t.server == nil {
		return nil
	}
	signal(t.server.pids(), syscall.SIGKILL)
	<-t.server.done
	log, err := os.ReadFile(t.server.log)
	return errors.Join(err, r.keepLog(t.Name+", "+t.setting, string(log)))
}
