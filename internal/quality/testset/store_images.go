package testset

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

const (
	// testPieceBytes is what one transaction writes of an image, and so the longest that a frame's commit waits for it.
	testPieceBytes = 256 << 10
	// testImageReserve is the free space that test images leave to the results on SQLite's disk.
	testImageReserve = 128 << 20
	// keepIncomplete is how long the pieces of an image stay if writing it has failed.
	keepIncomplete = time.Hour
)

// PutTestImage stores an image for all nodes, and returns its SHA-256. It stays for the time keep, and for as long as a
// test item has it. ErrDiskFull: the results need the space that is left.
func (s SQLStore) PutTestImage(ctx context.Context, data []byte, keep time.Duration) (digest string, err error) {
	if !s.DB().Shared {
		if free, err := s.DiskFree(); err == nil && free < int64(len(data))+testImageReserve {
			return "", fmt.Errorf("%w: no space for the image of a test set: free some", inspection.ErrDiskFull)
		}
	}
	sum := sha256.Sum256(data)
	digest = hex.EncodeToString(sum[:])
	id := rand.Text()
	until := s.DB().Now().Add(keep).UnixMicro()
	const extend = `UPDATE test_images SET keep_until = CASE WHEN keep_until < $2 THEN $2 ELSE keep_until END
		WHERE sha256 = $1`
	var copies int64
	err = s.DB().Transact(ctx, func(t *store.Tx) (err error) {
		if copies, err = t.ExecCounting(extend, digest, until); err != nil || copies > 0 {
			return err
		}
		atFirst := s.DB().Now().Add(min(keep, keepIncomplete)).UnixMicro()
		return t.Insert("test_images", []store.Column{{"id", id}, {"sha256", ""}, {"keep_until", atFirst}})
	})
	for n, piece := range slices.Collect(slices.Chunk(data, testPieceBytes)) {
		if err != nil || copies > 0 {
			break
		}
		err = s.DB().TransactInTurn(ctx, func(t *store.Tx) error {
			return t.Insert("test_image_pieces", []store.Column{{"image", id}, {"n", n}, {"data", piece}})
		})
	}
	if err == nil && copies == 0 {
		// If another node was faster, this copy stays nameless, and is swept.
		err = s.DB().Transact(ctx, func(t *store.Tx) error {
			const name = "UPDATE test_images SET sha256 = $2 WHERE id = $1"
			_, err := t.Exec(name+" AND NOT EXISTS (SELECT 1 FROM test_images WHERE sha256 = $2)", id, digest)
			if err == nil {
				_, err = t.Exec(extend, digest, until)
			}
			return err
		})
	}
	if err != nil {
		return "", fmt.Errorf("store: write the image of a test set: %w", err)
	}
	return digest, nil
}

// TestImage returns the image with this SHA-256, or ErrNotFound. It checks the bytes.
func (s SQLStore) TestImage(ctx context.Context, digest string) ([]byte, error) {
	const ofImage = `SELECT data FROM test_image_pieces
		WHERE image = (SELECT id FROM test_images WHERE sha256 = $1 AND sha256 <> '' LIMIT 1) ORDER BY n`
	pieces, err := store.ReadAll(ctx, s.DB().Queries, store.SelectValues[[]byte](ofImage, digest))
	if err != nil {
		return nil, fmt.Errorf("store: read the image of a test set: %w", err)
	}
	data := bytes.Join(pieces, nil)
	switch sum := sha256.Sum256(data); {
	case len(pieces) == 0:
		return nil, fmt.Errorf("no test set has this image: %w", inspection.ErrNotFound)
	case hex.EncodeToString(sum[:]) != digest:
		return nil, fmt.Errorf("%w: the copy of test image %s is damaged: check the database",
			inspection.ErrImage, digest)
	}
	return data, nil
}

// SweepTestImages deletes the images that no item has and whose time is over, also those that a crash left incomplete.
func (s SQLStore) SweepTestImages(ctx context.Context) error {
	const unused = `keep_until < $1
		AND (sha256 = '' OR NOT EXISTS (SELECT 1 FROM test_items i WHERE i.sha256 = test_images.sha256))`
	now := s.DB().Now().UnixMicro()
	ids, err := store.ReadAll(
		ctx,
		s.DB().Node,
		store.SelectValues[string]("SELECT id FROM test_images WHERE "+unused, now),
	)
	for _, id := range ids {
		var doomed bool
		err = s.DB().Transact(ctx, func(t *store.Tx) error { // somebody may have stored the image again since
			n, err := t.ExecCounting("UPDATE test_images SET sha256 = '' WHERE "+unused+" AND id = $2", now, id)
			doomed = n > 0
			return err
		})
		for err == nil && doomed {
			err = s.DB().TransactInTurn(ctx, func(t *store.Tx) error {
				const lastPiece = "image = $1 AND n = (SELECT max(n) FROM test_image_pieces WHERE image = $1)"
				n, err := t.ExecCounting("DELETE FROM test_image_pieces WHERE "+lastPiece, id)
				if doomed = n > 0; err == nil && !doomed {
					const empty = "id = $1 AND NOT EXISTS (SELECT 1 FROM test_image_pieces WHERE image = $1)"
					_, err = t.Exec("DELETE FROM test_images WHERE "+empty, id)
				}
				return err
			})
		}
		if err != nil {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("store: delete the images that no test set has: %w", err)
	}
	return nil
}

// UncopiedTestImages returns the results whose image a test item waits for. It leaves out those for which copying
// failed within the time retryAfter.
func (s SQLStore) UncopiedTestImages(ctx context.Context, retryAfter time.Duration) ([]inspection.ResultID, error) {
	const pending = "SELECT DISTINCT id FROM test_items WHERE image_state = 'pending' AND tried <= $1"
	before := s.DB().Now().Add(-retryAfter).UnixMicro()
	ids, err := store.ReadAll(ctx, s.DB().Node, store.SelectValues[inspection.ResultID](pending, before))
	if err != nil {
		return nil, fmt.Errorf("store: list the images that test sets wait for: %w", err)
	}
	return ids, nil
}

// SetTestImage records how copying a result's image ended, for all items that wait for it: ImageKept with the digest
// from PutTestImage, or else ImageLost or ImagePending with the reason.
func (s SQLStore) SetTestImage(
	ctx context.Context,
	id inspection.ResultID,
	state inspection.ImageState,
	digest, reason string,
) error {
	set := []store.Column{
		{"image_state", state.String()},
		{"sha256", digest},
		{"missing", inspection.TruncateDetail(reason)},
		{"tried", s.DB().Now().UnixMicro()},
	}
	err := s.DB().Transact(ctx, func(t *store.Tx) error {
		if state == inspection.ImageKept { // another node may have come too late for the file, and said so first
			lost := []store.Column{{"id", id}, {"image_state", "lost"}}
			if err := t.Update("test_items", set, lost...); err != nil {
				return err
			}
		}
		return t.Update("test_items", set, store.Column{"id", id}, store.Column{"image_state", "pending"})
	})
	if err != nil {
		return fmt.Errorf("store: record the test image of result %s: %w", id, err)
	}
	return nil
}
