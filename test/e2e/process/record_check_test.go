package process_test

import (
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	_ "modernc.org/sqlite"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
)

// resultRow is an inspection result that was read with plain SQL, independently of package store.
type resultRow struct {
	id         string
	key        inspection.FrameKey
	stub       bool
	effective  inspection.Verdict
	imageState string
	imageRef   string
	imageSize  int64
	imageSHA   string
	// Only the role, verdict, source, reason and model digest of each judgement are filled in.
	judgements []inspection.Judgement
	announced  []inspection.Announcement
}

// judged reports whether the frame's first judgement came from the model rather than, for example, a fallback.
func (r resultRow) judged() bool {
	return len(r.judgements) > 0 && r.judgements[0].Source == inspection.SourceModel
}

// readRecord reads all results from the SQLite database in a node's data directory. The node may be running.
func readRecord(data string) (rows []*resultRow, err error) {
	db, err := sql.Open("sqlite", "file:"+filepath.Join(data, "assay.db")+"?mode=ro&_pragma=busy_timeout(10000)")
	if err != nil {
		return nil, err
	}
	defer db.Close()
	tx, err := db.Begin() // Read in one transaction, to get a consistent snapshot.
	if err != nil {
		return nil, err
	}
	defer func() { _ = tx.Rollback() }()
	byNumber := map[int64]*resultRow{}
	err = forEachRow(
		tx,
		`SELECT n, id, line, station, camera, session, seq, stub, effective_verdict,
		image_state, image_ref, image_size, image_sha256
		FROM results ORDER BY n`,
		func(scan func(...any) error) error {
			r := &resultRow{}
			n := int64(0)
			verdict := ""
			k := &r.key
			err := scan(&n, &r.id, &k.Line, &k.Station, &k.Camera, &k.Session, &k.Seq, &r.stub, &verdict, &r.imageState,
				&r.imageRef, &r.imageSize, &r.imageSHA)
			if err != nil {
				return err
			}
			byNumber[n] = r
			rows = append(rows, r)
			return r.effective.UnmarshalText([]byte(verdict))
		},
	)
	if err != nil {
		return nil, err
	}
	err = forEachRow(
		tx,
		`SELECT result, role, verdict, source, reason, model_digest FROM judgements ORDER BY n`,
		func(scan func(...any) error) error {
			var j inspection.Judgement
			var n int64
			var role, verdict, source string
			if err := scan(&n, &role, &verdict, &source, &j.Reason, &j.Model.Digest); err != nil {
				return err
			}
			if byNumber[n] == nil {
				return fmt.Errorf("a judgement belongs to result %d, which is not there", n)
			}
			err := unmarshal(&j.Kind, role, &j.Verdict, verdict, &j.Source, source)
			byNumber[n].judgements = append(byNumber[n].judgements, j)
			return err
		},
	)
	if err != nil {
		return nil, err
	}
	err = forEachRow(
		tx,
		`SELECT result, verdict, source, reason FROM announced ORDER BY n`,
		func(scan func(...any) error) error {
			var a inspection.Announcement
			var n int64
			var verdict, source string
			if err := scan(&n, &verdict, &source, &a.Reason); err != nil {
				return err
			}
			if byNumber[n] == nil {
				return fmt.Errorf("an announcement belongs to result %d, which is not there", n)
			}
			err := unmarshal(&a.Verdict, verdict, &a.Source, source)
			byNumber[n].announced = append(byNumber[n].announced, a)
			return err
		},
	)
	return rows, err
}

func forEachRow(tx *sql.Tx, query string, read func(scan func(...any) error) error) error {
	rows, err := tx.Query(query)
	if err != nil {
		return fmt.Errorf("%s: %w", query, err)
	}
	defer rows.Close()
	for rows.Next() {
		if err := read(rows.Scan); err != nil {
			return fmt.Errorf("%s: %w", query, err)
		}
	}
	return rows.Err()
}

// unmarshal decodes several strings. Its arguments alternate between an encoding.TextUnmarshaler and the string to
// decode into it.
func unmarshal(pairs ...any) error {
	for i := 0; i < len(pairs); i += 2 {
		err := pairs[i].(interface{ UnmarshalText([]byte) error }).UnmarshalText([]byte(pairs[i+1].(string)))
		if err != nil {
			return err
		}
	}
	return nil
}

// cameraView contains the images that a camera sent and the outcomes that it received, for comparison with the
// database.
type cameraView struct {
	session  string
	outcomes map[uint64]camera.Outcome // by sequence number, starting at 1
	image    func(i int) []byte        // returns the image of sequence number i+1
}

// recordCounts counts results by outcome, for the assertions of each test.
type recordCounts struct {
	rows, judged, kept, lost, evicted int
	// unjudged counts the frames whose first judgement did not come from the model, by reason.
	unjudged map[inspection.Reason]int
}

// checkRecord compares the database's rows with what the camera sent and received. It reports:
//   - lost or duplicate frames
//   - a PASS without inference
//   - a stored verdict that is less strict than the camera's verdict
//   - an image that is marked as kept, but is missing or damaged
func checkRecord(data string, rows []*resultRow, want cameraView) (sum recordCounts, problems []string) {
	wrong := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	seen := map[uint64]bool{}
	sum.unjudged = map[inspection.Reason]int{}
	for _, r := range rows {
		if r.key.Session != want.session {
			wrong("%s: a result that nobody sent", r.key)
			continue
		}
		outcome, sent := want.outcomes[r.key.Seq]
		switch {
		case !sent:
			wrong("%s: a result that nobody sent", r.key)
			continue
		case seen[r.key.Seq]:
			wrong("%s: recorded twice", r.key)
			continue
		case r.stub:
			wrong("%s: only its key is recorded", r.key)
		case r.id != string(r.key.ID()):
			wrong("%s: has id %s, want %s", r.key, r.id, r.key.ID())
		}
		seen[r.key.Seq] = true
		sum.rows++
		if r.judged() {
			sum.judged++
		} else if len(r.judgements) > 0 {
			sum.unjudged[r.judgements[0].Reason]++
		}
		for _, p := range checkVerdict(r, outcome) {
			wrong("%s: %s", r.key, p)
		}
		switch r.imageState {
		case "kept":
			sum.kept++
			if p := checkKept(data, r, want.image(int(r.key.Seq)-1)); p != "" {
				wrong("%s: called kept, but %s", r.key, p)
			}
		case "lost":
			sum.lost++
		case "shed":
			sum.evicted++
		default:
			wrong("%s: its image is %s and no node is writing it", r.key, r.imageState)
		}
	}
	for seq := range uint64(len(want.outcomes)) {
		if !seen[seq+1] {
			wrong("seq %d: lost, there is no result", seq+1)
		}
	}
	return sum, problems
}

// checkVerdict checks a stored result's verdict and its source against the camera's outcome o.
func checkVerdict(r *resultRow, o camera.Outcome) (problems []string) {
	wrong := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	primary, inferred := 0, false
	for i, j := range r.judgements {
		if j.Kind == inspection.JudgementPrimary {
			primary++
		}
		if j.Verdict == inspection.Pass {
			if j.Source != inspection.SourceModel || j.Model.Digest == "" {
				wrong("judgement %d is PASS from source %s with model digest %q: nothing was inferred",
					i, j.Source, j.Model.Digest)
			} else if j.Kind.Counts() {
				inferred = true
			}
		}
	}
	if primary != 1 {
		wrong("%d primary judgements, want 1", primary)
	}
	if r.effective == inspection.Pass && !inferred {
		wrong("PASS without inference: no model said so")
	}
	if want := inspection.Effective(r.judgements, r.announced, nil).Verdict; r.effective != want {
		wrong("effective verdict is %s, its evidence says %s", r.effective, want)
	}
	if !o.Recorded || o.Dropped {
		wrong("recorded, and the camera was not told so (recorded=%t, dropped=%t, %v)", o.Recorded, o.Dropped, o.Err)
	}
	if o.Verdict.StricterThan(r.effective) {
		wrong("effective verdict %s is milder than the %s that the line acted on", r.effective, o.Verdict)
	}
	return problems
}

// checkKept checks that a result's image file matches the bytes that were sent. It returns a description of the
// problem, or "" if there is none.
func checkKept(data string, r *resultRow, sent []byte) string {
	b, err := os.ReadFile(filepath.Join(data, "images", filepath.FromSlash(r.imageRef)))
	if err != nil {
		return err.Error()
	}
	was := sha256.Sum256(sent)
	is := sha256.Sum256(b)
	switch {
	case int64(len(b)) != r.imageSize:
		return fmt.Sprintf("the file has %d bytes and the row says %d", len(b), r.imageSize)
	case hex.EncodeToString(is[:]) != r.imageSHA:
		return fmt.Sprintf("the file's SHA-256 is %x and the row says %s", is, r.imageSHA)
	case is != was:
		return "the file is not what the camera sent"
	}
	return ""
}

// verifyRecord reads the node's database, and fails the test for each problem that checkRecord finds.
func verifyRecord(n *testutil.Node, want cameraView) recordCounts {
	n.T.Helper()
	rows, err := readRecord(n.DataPath())
	testutil.NoError(n.T, err)
	sum, problems := checkRecord(n.DataPath(), rows, want)
	reportProblems(n.T, problems)
	return sum
}

// reportProblems reports the first 20 problems as test errors, and counts the rest.
func reportProblems(t testing.TB, problems []string) {
	t.Helper()
	for i, p := range problems {
		if i == 20 {
			t.Errorf("and %d more", len(problems)-i)
			return
		}
		t.Error(p)
	}
}

// bySeq indexes outcomes by sequence number.
func bySeq(list []camera.Outcome) map[uint64]camera.Outcome {
	m := make(map[uint64]camera.Outcome, len(list))
	for _, o := range list {
		m[o.Frame.Key.Seq] = o
	}
	return m
}
