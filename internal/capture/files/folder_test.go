package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"image/png"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/formats"
)

// testJPEG and testPNG return valid images whose content depends on seed.
func testJPEG(t testing.TB, seed uint64) []byte {
	t.Helper()
	var out bytes.Buffer
	if err := jpeg.Encode(&out, noise(seed), nil); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func testPNG(t testing.TB, seed uint64) []byte {
	t.Helper()
	var out bytes.Buffer
	if err := png.Encode(&out, noise(seed)); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func noise(seed uint64) *image.Gray {
	m := image.NewGray(image.Rect(0, 0, 24, 16))
	r := rand.New(rand.NewPCG(seed, 0))
	for i := range m.Pix {
		m.Pix[i] = byte(r.Uint32())
	}
	return m
}

// writeFiles writes the files into a new temporary directory, and returns the directory's path.
func writeFiles(t testing.TB, files map[string][]byte) string {
	t.Helper()
	dir := t.TempDir()
	for name, data := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, data, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func openFolder(t testing.TB, cfg FolderConfig) *Folder {
	t.Helper()
	f, err := NewFolder(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return f
}

// drain reads a source to its end, and returns the successful acquisitions and the per-image errors.
func drain(t testing.TB, s camera.Source) (acqs []camera.Acquisition, bad []error) {
	t.Helper()
	for {
		acq, err := s.Next(t.Context())
		switch {
		case errors.Is(err, camera.ErrAcquisition):
			if acq.Frame.Image.Data != nil || acq.Name == "" {
				t.Errorf("a bad acquisition came with name %q and %d bytes, want a name and no image",
					acq.Name, acq.Frame.Image.Data.Len())
			}
			bad = append(bad, err)
		case errors.Is(err, io.EOF):
			return acqs, bad
		case err != nil:
			t.Fatalf("after %d acquisitions: %v", len(acqs), err)
		default:
			acqs = append(acqs, acq)
		}
	}
}

func names(acqs []camera.Acquisition) []string {
	var out []string
	for _, s := range acqs {
		out = append(out, s.Name)
	}
	return out
}

func wantNames(t testing.TB, acqs []camera.Acquisition, want ...string) {
	t.Helper()
	if got := names(acqs); !slices.Equal(got, want) {
		t.Errorf("acquisitions are %q, want %q", got, want)
	}
}

// wantError checks that err wraps kind and that its message contains all the words.
func wantError(t testing.TB, err, kind error, words ...string) {
	t.Helper()
	if !errors.Is(err, kind) {
		t.Fatalf("error is %v, want one that wraps %v", err, kind)
	}
	for _, word := range words {
		if !strings.Contains(err.Error(), word) {
			t.Errorf("error %q does not name %q", err, word)
		}
	}
}

func TestFolderYieldsFilesAsTheyAreInNaturalOrder(t *testing.T) {
	files := map[string][]byte{
		"board10.jpg":    testJPEG(t, 1),
		"board2.PNG":     testPNG(t, 2),
		"board1.jpeg":    testJPEG(t, 3),
		"Board3.JPG":     testJPEG(t, 4),
		"notes.txt":      []byte("not an image"),
		".hidden.jpg":    testJPEG(t, 5),
		"sub/board0.jpg": testJPEG(t, 6),
	}
	f := openFolder(t, FolderConfig{Dir: writeFiles(t, files)})
	if got := f.Len(); got != 4 {
		t.Errorf("Len is %d, want 4", got)
	}
	acqs, bad := drain(t, f)
	wantNames(t, acqs, "Board3.JPG", "board1.jpeg", "board2.PNG", "board10.jpg")
	if bad != nil {
		t.Errorf("bad acquisitions: %v", bad)
	}
	for i, want := range []struct {
		serial string
		format inspection.ImageFormat
	}{{"Board3", inspection.FormatJPEG}, {"board1", inspection.FormatJPEG}, {"board2", inspection.FormatPNG}, {"board10", inspection.FormatJPEG}} {
		s := acqs[i]
		if s.Frame.Serial != want.serial || s.Frame.Image.Format != want.format {
			t.Errorf("%s: serial %q, format %s; want %q, %s",
				s.Name, s.Frame.Serial, s.Frame.Image.Format, want.serial, want.format)
		}
		if got := s.Frame.Image.Data.Bytes(); !bytes.Equal(got, files[s.Name]) {
			t.Errorf("%s: %d bytes that are not the file's %d", s.Name, len(got), len(files[s.Name]))
		}
		if err := s.Frame.Image.Validate(); err != nil {
			t.Errorf("%s: %v", s.Name, err)
		}
	}
	if _, err := f.Next(t.Context()); !errors.Is(err, io.EOF) {
		t.Errorf("Next after the end: %v, want io.EOF again", err)
	}
}

func TestFolderOptions(t *testing.T) {
	dir := writeFiles(t,
		map[string][]byte{"b.jpg": testJPEG(t, 1), "a/2.jpg": testJPEG(t, 2), "a/.cache/3.jpg": testJPEG(t, 3)})
	acqs, _ := drain(t, openFolder(t, FolderConfig{Dir: dir, Recursive: true, NoSerial: true}))
	wantNames(t, acqs, "a/2.jpg", "b.jpg")
	if got := acqs[0].Frame.Serial; got != "" {
		t.Errorf("serial is %q with NoSerial, want none", got)
	}
	acqs, _ = drain(t, openFolder(t, FolderConfig{Dir: dir, Recursive: true}))
	if got := acqs[0].Frame.Serial; got != "2" {
		t.Errorf("serial of a/2.jpg is %q, want 2", got)
	}
}

func TestFolderReportsBadFileAndContinues(t *testing.T) {
	whole := testJPEG(t, 1)
	broken := "xxx\u2028x"
	dir := writeFiles(t, map[string][]byte{
		"1.jpg":         []byte("GIF89a..."),
		"2.jpg":         {},
		"3.jpg":         append(whole, make([]byte, 4000)...),
		"5.jpg":         whole,
		"6.png":         whole,
		broken + ".jpg": whole,
	})
	if err := os.Symlink("nowhere", filepath.Join(dir, "4.jpg")); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mkfifo(filepath.Join(dir, "7.jpg"), 0o644); err != nil {
		t.Fatal(err)
	}
	f := openFolder(t, FolderConfig{Dir: dir, MaxBytes: 4000})
	acqs, bad := drain(t, f)
	// The format is detected from the content, so a JPEG with the extension .png is accepted.
	wantNames(t, acqs, "5.jpg", "6.png")
	if got := acqs[1].Frame.Image.Format; got != inspection.FormatJPEG {
		t.Errorf("a JPEG called 6.png has format %s, want jpeg", got)
	}
	want := []struct {
		kind  error
		words []string
	}{
		{inspection.ErrImage, []string{"1.jpg", "GIF is not read", "write PNG"}},
		{inspection.ErrImage, []string{"2.jpg", "empty"}},
		{inspection.ErrImageTooLarge, []string{"3.jpg", "max_bytes", "4000"}},
		{fs.ErrNotExist, []string{"4.jpg"}},
		{camera.ErrAcquisition, []string{"7.jpg", "not a regular file"}},
		{inspection.ErrInvalid, []string{"xxx", "serial", "rename"}},
	}
	if len(bad) != len(want) {
		t.Fatalf("%d bad acquisitions, want %d: %v", len(bad), len(want), bad)
	}
	for i, w := range want {
		wantError(t, bad[i], w.kind, w.words...)
	}
	if got := len(acqs) + len(bad); got != f.Len() {
		t.Errorf("%d acquisitions came, Len said %d", got, f.Len())
	}
}

func TestFolderThatCannotBeOpened(t *testing.T) {
	file := filepath.Join(writeFiles(t, map[string][]byte{"a.jpg": nil}), "a.jpg")
	for _, c := range []struct {
		cfg   FolderConfig
		kind  error
		words []string
	}{
		{FolderConfig{}, inspection.ErrInvalid, []string{"Dir"}},
		{FolderConfig{Dir: "no/such/place"}, fs.ErrNotExist, []string{"no/such/place", "check the path"}},
		{FolderConfig{Dir: file}, inspection.ErrInvalid, []string{file, "not a folder"}},
		{FolderConfig{Dir: t.TempDir()}, inspection.ErrNotFound, []string{"no images", "--recursive"}},
		{FolderConfig{Dir: filepath.Dir(file), CSV: "no.csv"}, fs.ErrNotExist, []string{"no.csv"}},
		{FolderConfig{Dir: filepath.Dir(file), MaxBytes: -1}, inspection.ErrInvalid, []string{"max_bytes"}},
	} {
		_, err := NewFolder(c.cfg)
		wantError(t, err, c.kind, c.words...)
	}
}

func TestFolderFollowsItsTable(t *testing.T) {
	table := "\uFEFFfile, serial ,view,reference,run_id,lot,work_order,product,recipe,encoder,captured_at,budget\r\n" +
		"b.jpg,S-1,top,t1,r1,L7,WO9,P,pcb,-12,2026-03-01T08:15:00.25+01:00,150ms\r\n" +
		"sub/a.png,\"S,2\",,,,,,,,,,\r\n" +
		"b.jpg,,,,,,,,,,,\r\n"
	dir := writeFiles(t, map[string][]byte{
		"a.jpg":     testJPEG(t, 1),
		"b.jpg":     testJPEG(t, 2),
		"sub/a.png": testPNG(t, 3),
		FramesCSV:   []byte(table),
	})
	f := openFolder(t, FolderConfig{Dir: dir})
	acqs, bad := drain(t, f)
	wantNames(t, acqs, "b.jpg", "sub/a.png", "b.jpg")
	if bad != nil || f.Len() != 3 {
		t.Fatalf("bad acquisitions %v, Len %d; want none, 3", bad, f.Len())
	}
	got := acqs[0].Frame
	if got.Encoder == nil || *got.Encoder != -12 {
		t.Errorf("encoder is %v, want -12", got.Encoder)
	}
	if want := time.Date(2026, 3, 1, 7, 15, 0, 250e6, time.UTC); !got.CapturedAt.Equal(want) {
		t.Errorf("captured at %v, want %v", got.CapturedAt, want)
	}
	got.Encoder = nil
	got.CapturedAt = time.Time{}
	got.Image = inspection.Image{}
	want := inspection.Frame{
		Serial:    "S-1",
		View:      "top",
		Reference: "t1",
		RunID:     "r1",
		Lot:       "L7",
		WorkOrder: "WO9",
		Product:   "P",
		Recipe:    "pcb",
		Budget:    150 * time.Millisecond,
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("frame is %+v\nwant %+v", got, want)
	}
	if got, again := acqs[1].Frame.Serial, acqs[2].Frame.Serial; got != "S,2" || again != "" {
		t.Errorf("serials are %q and %q, want S,2 and none: with a column serial an empty cell is no serial",
			got, again)
	}
	acqs, _ = drain(
		t,
		openFolder(t, FolderConfig{
			Dir: dir,
			CSV: filepath.Join(writeFiles(t, map[string][]byte{"x.csv": []byte("view,file\ntop,a.jpg\n")}), "x.csv"),
		}),
	)
	wantNames(t, acqs, "a.jpg")
	if got := acqs[0].Frame; got.Serial != "a" || got.View != "top" {
		t.Errorf("serial %q, view %q; want a (from the name, for there is no column serial) and top",
			got.Serial, got.View)
	}
}

func TestAFaultyRowCostsOnlyItsImage(t *testing.T) {
	table := "file,serial,lot\n1.jpg,S1,\n2.jpg,S2,Geh\xe4use\n\"3.jpg,S3,\n4.jpg,4.00638E+12,\n" +
		"gone.jpg,S5,\n../6.jpg,S6,\n7.jpg,S7,\n"
	content := map[string][]byte{FramesCSV: []byte(table)}
	for _, name := range strings.Fields("1 2 3 4 7") {
		content[name+".jpg"] = testJPEG(t, 1)
	}
	f := openFolder(t, FolderConfig{Dir: writeFiles(t, content)})
	acqs, bad := drain(t, f)
	wantNames(t, acqs, "1.jpg", "7.jpg")
	if len(bad) != 5 || len(f.Skipped()) != 0 {
		t.Fatalf("got the errors %v, and %v is left out; want five errors", bad, f.Skipped())
	}
	wantError(t, bad[0], inspection.ErrInvalid, "2.jpg", "line 3", "save it as UTF-8")
	wantError(t, bad[1], inspection.ErrInvalid, "3.jpg", "line 4", "quote")
	wantError(t, bad[2], inspection.ErrInvalid, "4.jpg", "rounded the serial")
	wantError(t, bad[3], inspection.ErrNotFound, "gone.jpg")
	wantError(t, bad[4], inspection.ErrInvalid, "leads out")
}

func TestFolderSkipsWhatSystemsAddSilently(t *testing.T) {
	content := map[string][]byte{}
	for _, name := range strings.Fields("a.jpg ._a.jpg Thumbs.db @eaDir/a.jpg/S.jpg sub/#recycle/b.jpg __MACOSX/c.jpg") {
		content[name] = testJPEG(t, 1)
	}
	for _, recursive := range []bool{false, true} {
		f := openFolder(t, FolderConfig{Dir: writeFiles(t, content), Recursive: recursive})
		acqs, _ := drain(t, f)
		wantNames(t, acqs, "a.jpg")
		if len(f.Skipped()) > 0 {
			t.Errorf("recursive %t: %v is reported as left out", recursive, f.Skipped())
		}
	}
}

func TestFolderRefusesATableWithoutAValidRow(t *testing.T) {
	dir := writeFiles(t, map[string][]byte{"a.jpg": testJPEG(t, 1), "sub/b.jpg": testJPEG(t, 1)})
	table := func(rows string) error {
		t.Helper()
		path := filepath.Join(dir, FramesCSV)
		if err := os.WriteFile(path, []byte("file\n"+rows), 0o644); err != nil {
			t.Fatal(err)
		}
		_, err := NewFolder(FolderConfig{Dir: dir})
		return err
	}
	err := table("\nmissing.jpg\n../out.jpg\n/etc/passwd\nsub\nsub/../../x.jpg\n")
	wantError(t, err, inspection.ErrInvalid, FramesCSV, `line 3: not found: file "missing.jpg"`, "line 4",
		"../out.jpg", "line 5", "/etc/passwd", "line 6", "line 7", "leads out")
	wantError(t, table(""), inspection.ErrNotFound, "no rows")
	var many strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&many, "gone%d.jpg\n", i)
	}
	wantError(t, table(many.String()), inspection.ErrNotFound, "line 21:", "and 980 more")
}

// A folder may contain files of any format, and none of them may be skipped silently.
func TestFolderLosesNoImage(t *testing.T) {
	pgm := []byte("P5 2 1 255\n\x01\x02")
	files := map[string][]byte{
		"1.jpg":     testJPEG(t, 1),
		"2.jfif":    testJPEG(t, 2),
		"3.pgm":     pgm,
		"4.jpg":     pgm,
		"5":         pgm,
		"6.webp":    []byte("RIFF....WEBPVP8 "),
		"7.pgm":     []byte("P5 2 1 4095\n\x0F\xFF\x00\x00"),
		"notes.txt": []byte("P"),
		"sub/8.jpg": testJPEG(t, 1),
		".9.jpg":    pgm,
	}
	dir := writeFiles(t, files)
	f := openFolder(t, FolderConfig{Dir: dir})
	acqs, bad := drain(t, f)
	wantNames(t, acqs, "1.jpg", "2.jfif", "3.pgm", "4.jpg", "5")
	if len(bad) != 2 {
		t.Fatalf("bad acquisitions: %v, want two", bad)
	}
	wantError(t, bad[0], inspection.ErrImage, "WebP is not read", "6.webp")
	wantError(t, bad[1], inspection.ErrImage, "levels", "7.pgm")
	if i, place := strings.Index(bad[0].Error(), "WebP"), strings.Index(bad[0].Error(), dir); i > place {
		t.Errorf("%q: the place comes before the reason", bad[0])
	}
	got := fmt.Sprint(f.Skipped())
	want := "[{.9.jpg " + hidden + "} {notes.txt not an image} {sub/8.jpg in a sub-folder, which needs --recursive}]"
	if got != want {
		t.Errorf("left out: %s\nwant %s", got, want)
	}
	warnings := 0
	wide := FolderConfig{Dir: dir, Levels: formats.Levels{White: 65535}, Warn: func(string) { warnings++ }}
	if _, bad = drain(t, openFolder(t, wide)); len(bad) != 1 || warnings != 1 {
		t.Errorf("with levels: bad acquisitions %v and %d warnings, want one of each", bad, warnings)
	}
	table := writeFiles(t, map[string][]byte{"t.csv": []byte("file,levels,recipe\n7.pgm,0:4095,r\n")})
	f = openFolder(t, FolderConfig{Dir: dir, CSV: filepath.Join(table, "t.csv")})
	acqs, bad = drain(t, f)
	if bad != nil || !bytes.Equal(acqs[0].Frame.Image.Data.Bytes(), []byte{255, 0}) || f.NeedsRecipe() {
		t.Errorf("with levels in the table: %v, %v, an image without recipe: %t", acqs, bad, f.NeedsRecipe())
	}
	if got := len(f.Skipped()); got != 9 {
		t.Errorf(
			"%d things are left out, want 9: six images without a row, and the three files above: %v",
			got,
			f.Skipped(),
		)
	}
}

func TestFolderOfSingleFiles(t *testing.T) {
	dir := writeFiles(t, map[string][]byte{"b.jpg": testJPEG(t, 1), "a/c.png": testPNG(t, 1)})
	b := filepath.Join(dir, "b.jpg")
	c := filepath.Join(dir, "a", "c.png")
	acqs, bad := drain(t, openFolder(t, FolderConfig{Files: []string{b, c}}))
	wantNames(t, acqs, b, c)
	if bad != nil || acqs[1].Frame.Serial != "c" {
		t.Errorf("bad acquisitions %v, the second's serial %q; want none and c", bad, acqs[1].Frame.Serial)
	}
	_, err := NewFolder(FolderConfig{Files: []string{b, dir}})
	wantError(t, err, inspection.ErrInvalid, "is a folder")
	_, err = NewFolder(FolderConfig{Files: []string{b, "gone.jpg"}})
	wantError(t, err, fs.ErrNotExist, "gone.jpg")
}

func TestFolderStopsOnCancelAndClose(t *testing.T) {
	f := openFolder(t, FolderConfig{Dir: writeFiles(t, map[string][]byte{"a.jpg": testJPEG(t, 1)})})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := f.Next(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("Next with an ended context: %v, want context.Canceled", err)
	}
	if acq, err := f.Next(t.Context()); err != nil || acq.Name != "a.jpg" {
		t.Errorf("then %q, %v; want a.jpg: the end of a context loses no image", acq.Name, err)
	}
	for range 2 {
		if err := f.Close(); err != nil {
			t.Errorf("Close: %v", err)
		}
	}
	if _, err := f.Next(t.Context()); !errors.Is(err, inspection.ErrClosed) {
		t.Errorf("Next after Close: %v, want ErrClosed", err)
	}
}

func TestNamesOfFilesBecomeSerials(t *testing.T) {
	whole := testJPEG(t, 1)
	dir := writeFiles(t,
		map[string][]byte{"批次\u300012.jpg": whole, "shot 4.42.48\u202fPM.jpg": whole, "\xc5\xfa\xb4\xce 12.jpg": whole})
	acqs, bad := drain(t, openFolder(t, FolderConfig{Dir: dir}))
	if len(bad) > 0 {
		t.Fatal(bad)
	}
	var got []string
	for _, s := range acqs {
		got = append(got, s.Frame.Serial)
	}
	slices.Sort(got)
	if want := []string{`\xc5\xfa\xb4\xce 12`, "shot 4.42.48\u202fPM", "批次\u300012"}; !slices.Equal(got, want) {
		t.Errorf("serials %q, want %q", got, want)
	}
}

func TestLoopRepeatsAFolder(t *testing.T) {
	dir := writeFiles(t, map[string][]byte{"a.jpg": testJPEG(t, 1), "b.jpg": []byte("bad"), "c.jpg": testJPEG(t, 3)})
	l, err := camera.NewLoop(3, func() (camera.Source, error) { return NewFolder(FolderConfig{Dir: dir}) })
	if err != nil {
		t.Fatal(err)
	}
	if got := l.Len(); got != 9 {
		t.Errorf("Len is %d, want 9", got)
	}
	acqs, bad := drain(t, l)
	wantNames(t, acqs, "a.jpg", "c.jpg", "a.jpg", "c.jpg", "a.jpg", "c.jpg")
	if len(bad) != 3 {
		t.Errorf("%d bad acquisitions, want 3", len(bad))
	}
	for i, want := range []string{"", "", "round-2", "round-2", "round-3", "round-3"} {
		if got := acqs[i].Frame; got.RunID != want || got.Serial != strings.TrimSuffix(acqs[i].Name, ".jpg") {
			t.Errorf("acquisition %d: run %q of serial %q, want run %q: a part that comes again is a new run",
				i, got.RunID, got.Serial, want)
		}
	}
}
