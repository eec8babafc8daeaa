package store

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// notableImage is the condition of the index replay_images_notable.
const notableImage = "state <> 'open' AND state <> 'same'"

func replayImageColumns(im *inspection.ReplayImage) []column {
	return []column{{"body", jsonColumn{im}}, {"n", &im.N}, {"state", &im.State}}
}

// AddReplayImages appends images to a replay that has total so far. cursor is that of the next page, and empty after
// the last. It returns inspection.ErrStale if the replay has ended, or another node has added that page.
func (s *Store) AddReplayImages(
	ctx context.Context,
	id string,
	total int,
	images []inspection.ReplayImage,
	cursor string,
) error {
	var rows [][]column
	done := 0
	for i, im := range images {
		body, err := json.Marshal(im)
		if err != nil {
			return fmt.Errorf("store: replay %s: %w", id, err)
		}
		if im.State != inspection.ReplayOpen {
			done++
		}
		rows = append(rows, []column{
			{"replay", id},
			{"n", total + i + 1},
			{"result", string(im.Result)},
			{"state", string(im.State)},
			{"body", string(body)},
		})
	}
	return s.writeReplay(ctx, id, func(t *tx) error {
		set := []column{{"total", total + len(rows)}, {"done", compute("done + %s", done)}, {"cursor", cursor}}
		if cursor == "" {
			set = append(set, column{"listed", 1}, column{"led_until", 0})
		}
		unchanged := append(runningReplay(id), column{"total", total}, column{"listed", 0})
		if err := staleUnless(t.tryUpdate("replays", set, unchanged...)); err != nil {
			return err
		}
		for _, row := range rows {
			if err := t.insert("replay_images", row); err != nil {
				return err
			}
		}
		return nil
	})
}

// ReplayImages returns one page of a replay's images, those after the number after. Without states it returns all.
func (s *Store) ReplayImages(
	ctx context.Context,
	id string,
	after, limit int,
	states ...inspection.ReplayImageState,
) ([]inspection.ReplayImage, error) {
	limit, err := pageSize(limit)
	if err != nil {
		return nil, err
	}
	d := s.dialect()
	table := "replay_images"
	where := "replay = $1 AND n > $2"
	args := []any{id, after, limit}
	if len(states) > 0 {
		where += " AND " + d.inStrings("state", "$4")
		args = append(args, jsonList(states))
		if !slices.Contains(states, inspection.ReplayOpen) && !slices.Contains(states, inspection.ReplaySame) {
			table = d.indexed(table, "replay_images_notable")
			where += " AND " + notableImage
		}
	}
	return s.readReplayImages(ctx, table+" WHERE "+where+" ORDER BY n LIMIT $3", args...)
}

// ReplayImagesOf returns the images that a replay has of some results.
func (s *Store) ReplayImagesOf(
	ctx context.Context,
	id string,
	results []inspection.ResultID,
) ([]inspection.ReplayImage, error) {
	d := s.dialect()
	from := d.indexed("replay_images", "replay_images_result") + " WHERE replay = $1 AND " + d.inStrings("result", "$2")
	return s.readReplayImages(ctx, from, id, jsonList(results))
}

func (s *Store) readReplayImages(ctx context.Context, from string, args ...any) ([]inspection.ReplayImage, error) {
	all, err := readAll(ctx, s, s.queryPool, selectRows(replayImageColumns, from, args...))
	if err != nil {
		return nil, fmt.Errorf("store: read the images of a replay: %w", err)
	}
	return all, nil
}

// ReplayClaim is one node's right to judge some images of a replay.
type ReplayClaim struct {
	Replay string
	Images []ClaimedImage
	token  string
}

// ClaimedImage is an image of a ReplayClaim.
type ClaimedImage struct {
	inspection.ReplayImage
	Abandoned int // earlier claims that were never given back: their node died, or lost the database
	Waits     int // how often it was put off
	// Pause puts off an image that is given back open. With 0 it is due at once, and Waits stays.
	Pause time.Duration
}

func (c ReplayClaim) numbers() string {
	var all []int64
	for _, im := range c.Images {
		all = append(all, int64(im.N))
	}
	return jsonList(all)
}

// ClaimReplayImages gives a node up to limit images for ttl, or none. An image with an abandoned claim comes alone: it
// may be the one that killed a node, and must not bring others under suspicion again.
func (s *Store) ClaimReplayImages(
	ctx context.Context,
	id, node string,
	limit int,
	ttl time.Duration,
) (ReplayClaim, error) {
	c := ReplayClaim{Replay: id, token: rand.Text()}
	columns := func(im *ClaimedImage) []column {
		return append(
			replayImageColumns(&im.ReplayImage),
			column{"attempts", &im.Abandoned},
			column{"waits", &im.Waits},
		)
	}
	from := s.dialect().indexed("replay_images", "replay_images_open") +
		" WHERE replay = $1 AND state = 'open' AND due <= $2 ORDER BY due, n LIMIT $3"
	if s.cfg.shared() {
		from += " FOR UPDATE SKIP LOCKED"
	}
	err := s.writeReplay(ctx, id, func(t *tx) (err error) {
		c.Images, err = selectRows(columns, from, id, t.after(0), limit).all(t.ctx, t)
		if err != nil || len(c.Images) == 0 {
			return err
		}
		if at := slices.IndexFunc(c.Images, func(im ClaimedImage) bool { return im.Abandoned > 0 }); at >= 0 {
			c.Images = c.Images[:max(at, 1)]
		}
		_, err = t.exec(`UPDATE replay_images SET holder = $3, claim = $4, due = $5, attempts = attempts + 1
			WHERE replay = $1 AND `+t.dialect().inIntegers("n", "$2"), id, c.numbers(), node, c.token, t.after(ttl))
		return err
	})
	if err != nil {
		return ReplayClaim{}, err
	}
	return c, nil
}

// RenewReplayClaim extends a claim to ttl from now, for the images that no other node has taken over.
func (s *Store) RenewReplayClaim(ctx context.Context, c ReplayClaim, ttl time.Duration) error {
	return s.writeReplay(ctx, c.Replay, func(t *tx) error {
		_, err := t.renewReplayClaim(c, ttl)
		return err
	})
}

// renewReplayClaim also locks the rows, and returns their numbers.
func (t *tx) renewReplayClaim(c ReplayClaim, ttl time.Duration) ([]int, error) {
	text := "UPDATE replay_images SET due = $4 WHERE replay = $1 AND claim = $3 AND " +
		t.dialect().inIntegers("n", "$2") + " RETURNING n"
	return selectValues[int](text, c.Replay, c.numbers(), c.token, t.after(ttl)).all(t.ctx, t)
}

// FinishReplayClaim stores the outcomes of a claim, and gives back the images that are still open. It leaves out what
// another node has taken over, and may be repeated. So each outcome is stored once. detail says what the replay waits
// for.
func (s *Store) FinishReplayClaim(ctx context.Context, c ReplayClaim, detail string) error {
	bodies := map[int]string{}
	for _, im := range c.Images {
		body, err := json.Marshal(im.ReplayImage)
		if err != nil {
			return fmt.Errorf("store: replay %s: %w", c.Replay, err)
		}
		bodies[im.N] = string(body)
	}
	return s.writeReplay(ctx, c.Replay, func(t *tx) error {
		held, err := t.renewReplayClaim(c, 0)
		if err != nil || len(held) == 0 {
			return err
		}
		done := 0
		for _, im := range c.Images {
			set := []column{{"holder", ""}, {"claim", ""}, {"attempts", im.Abandoned}}
			switch {
			case !slices.Contains(held, im.N):
				continue
			case im.State != inspection.ReplayOpen:
				set = append(set, column{"state", string(im.State)}, column{"body", bodies[im.N]})
				done++
			case im.Pause > 0:
				set = append(set, column{"due", t.after(im.Pause)}, column{"waits", im.Waits + 1})
			}
			if err := t.update("replay_images", set, column{"replay", c.Replay}, column{"n", im.N}); err != nil {
				return err
			}
		}
		progress := []column{{"done", compute("done + %s", done)}, {"detail", detail}}
		return t.update("replays", progress, runningReplay(c.Replay)...)
	})
}

// AbandonReplayClaims ends the claims that a node had on a replay before its restart. Their images are next.
func (s *Store) AbandonReplayClaims(ctx context.Context, id, node string) error {
	return s.writeReplay(ctx, id, func(t *tx) error {
		_, err := t.exec("UPDATE "+t.dialect().indexed("replay_images", "replay_images_open")+
			" SET due = -1, holder = '', claim = '' WHERE replay = $1 AND state = 'open' AND due > 0 AND holder = $2",
			id, node)
		return err
	})
}

// AbandonedReplayImages counts the images of a replay that were given up after at least so many abandoned claims.
func (s *Store) AbandonedReplayImages(ctx context.Context, id string, claims int) (int, error) {
	text := "SELECT count(*) FROM " + s.dialect().indexed("replay_images", "replay_images_notable") +
		" WHERE replay = $1 AND attempts >= $2 AND " + notableImage
	return readFirst(ctx, s, s.queryPool, selectValues[int](text, id, claims))
}
