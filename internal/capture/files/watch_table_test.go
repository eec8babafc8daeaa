package files

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// visionPC simulates third-party software that writes images into a watched folder, and their serials into a CSV file.
// The files' modification times come from the fixture's fake clock.
type visionPC struct {
	*watchFixture
	config WatchConfig
	table  string   // the contents of the CSV file
	paused bool     // scanning is suspended
	got    []string // got lists what the watcher delivered: "IMAGE=SERIAL" for an image, or "gap" for a lost frame.
	images map[string]string
}

func newVisionPC(t *testing.T, cfg WatchConfig) *visionPC {
	cfg.Dir = t.TempDir()
	cfg.CSV = filepath.Join(t.TempDir(), FramesCSV)
	pc := &visionPC{config: cfg, table: "file,serial,view\n", images: map[string]string{}}
	if err := os.WriteFile(cfg.CSV, []byte(pc.table), 0o644); err != nil {
		t.Fatal(err)
	}
	pc.watchFixture = newWatchFixture(t, cfg)
	return pc
}

func (pc *visionPC) put(path string, data []byte) {
	pc.now = pc.now.Add(time.Millisecond)
	if err := os.WriteFile(path, data, 0o644); err != nil {
		pc.Fatal(err)
	}
	if err := os.Chtimes(path, pc.now, pc.now); err != nil {
		pc.Fatal(err)
	}
}

func (pc *visionPC) writeTable(text string) {
	pc.table = text
	pc.put(pc.config.CSV, []byte(text))
}

// wait advances the clock by the given number of seconds, with one scan per second.
func (pc *visionPC) wait(seconds int, recorded bool) {
	for range seconds {
		if pc.paused {
			pc.now = pc.now.Add(time.Second)
			continue
		}
		acqs, bad := pc.step()
		for range bad {
			pc.got = append(pc.got, "gap")
		}
		for _, acq := range acqs {
			pc.got = append(pc.got, pc.images[string(acq.Frame.Image.Data.Bytes())]+"="+acq.Frame.Serial)
			pc.settle(acq, recorded)
		}
	}
}

// play runs a script of space-separated steps, and advances the clock by 3 s after each step. Actions joined with "+"
// happen in the same step. The main actions are:
//   - iN writes image number N to image.jpg, and IN writes it to N.jpg.
//   - rN replaces the CSV file with a single row that gives image.jpg the serial N.
//   - aN appends a row with serial N for image.jpg, and AN appends one for N.jpg.
//   - fN appends a row in Windows-1252 for image.jpg, FN one with a stray quote for N.jpg, and hN half a row.
func (pc *visionPC) play(script string) {
	for word := range strings.FieldsSeq(script) {
		for action := range strings.SplitSeq(word, "+") {
			pc.act(action)
		}
		pc.wait(3, !strings.HasSuffix(word, "unrecorded"))
	}
}

func (pc *visionPC) act(action string) {
	switch action {
	case "unrecorded":
	case "stop":
		pc.paused = true
	case "start":
		now := pc.now
		pc.watchFixture = newWatchFixture(pc.T, pc.config)
		pc.now = now
		pc.paused = false
	case "minute":
		pc.wait(60, true)
	case "touch":
		pc.writeTable(pc.table)
	case "empty":
		pc.writeTable("file,serial,view\n")
	case "cut": // remove the last row
		pc.writeTable(pc.table[:strings.LastIndex(strings.TrimSuffix(pc.table, "\n"), "\n")+1])
	case "complete":
		pc.writeTable(pc.table + ",top\n")
	case "label":
		pc.writeTable("file,serial,view\nimage.jpg,,top\n")
	default:
		pc.writePart(action[0], action[1:])
	}
}

func (pc *visionPC) writePart(kind byte, n string) {
	name := "image.jpg"
	if kind == 'I' || kind == 'A' || kind == 'F' {
		name = n + ".jpg"
	}
	switch row := fmt.Sprintf("%s,%s,top\n", name, n); kind {
	case 'r':
		pc.writeTable("file,serial,view\n" + row)
	case 'a', 'A':
		pc.writeTable(pc.table + row)
	case 'f':
		pc.writeTable(pc.table + strings.Replace(row, "top", "\xfcber", 1))
	case 'F':
		pc.writeTable(pc.table + `"` + row)
	case 'h':
		pc.writeTable(pc.table + strings.TrimSuffix(row, ",top\n"))
	default:
		data := testJPEG(pc.T, uint64(n[0]))
		pc.images[string(data)] = n
		pc.put(filepath.Join(pc.dir, name), data)
	}
}

func TestWatchAssignsRowToOneImage(t *testing.T) {
	for _, c := range []struct {
		name, script, want string
		config             WatchConfig
	}{
		{name: "rows after their images", script: "i1 r1 i2 r2 i3 r3", want: "1=1 2=2 3=3"},
		{name: "rows before their images", script: "r1 i1 r2 i2 r3 i3", want: "1=1 2=2 3=3"},
		{name: "a faulty row before its image", script: "a1 i1 f2 i2 a3 i3", want: "1=1 gap 3=3"},
		{name: "a faulty row after its image", script: "i1 a1 i2 f2 i3 a3", want: "1=1 gap 3=3"},
		{name: "two faulty rows", script: "f1 i1 f1 i2 a3 i3", want: "gap gap 3=3"},
		{name: "an unused row does not replace a faulty one", script: "a1 f2 i2", want: "gap"},
		{name: "a row without a serial does not replace a faulty one", script: "label f2 i2", want: "gap"},
		{name: "a stray quote", script: "A1+I1 F2+I2 A3+I3", want: "1=1 gap 3=3"},
		{name: "a row that is written in two steps", script: "i1+h1 complete", want: "1=1"},
		{name: "both at once", script: "i1+r1 r2+i2 i3+r3", want: "1=1 2=2 3=3"},
		{name: "appended rows", script: "i1 a1 i2 a2 i3 a3", want: "1=1 2=2 3=3"},
		{name: "a retest under an appended row", script: "i1 a1 i2 a1", want: "1=1 2=1"},
		{name: "a serial that comes again", script: "i1 r1 i2 r2 i3 r1", want: "1=1 2=2 3=1"},
		{name: "a table that is written again", script: "i1 r1 i2 touch empty r1 minute", want: "1=1 gap"},
		{name: "a table that loses its last row", script: "i1 a1 i2 a2 i3 cut minute", want: "1=1 2=2 gap"},
		{name: "a row that is withdrawn", script: "r1 empty i1 minute", want: "gap"},
		{name: "a row without a serial", script: "label i1 minute i2", want: "1= 2="},

		{name: "no image for a row that comes after", script: "i1 r1 r2 i3 r3 i4 r4", want: "1=1 3=3 4=4"},
		{name: "no image for a row that comes before", script: "r1 i1 r2 r3 i3", want: "1=1 3=3"},
		{name: "no image for a row that comes at once", script: "i1+r1 r2 i3+r3 i4+r4", want: "1=1 3=3 4=4"},
		{name: "no row after an image", script: "i1 r1 i2 i3 r3", want: "1=1 gap 3=3"},
		{name: "no row before an image", script: "r1 i1 i2 r3 i3 r4 i4", want: "1=1 gap 3=3 4=4"},
		{name: "no first image", script: "r1 i2 r2", want: "2=2", config: WatchConfig{RowOrder: RowAfter}},
		{name: "no first row", script: "i1 r2 i2", want: "gap 2=2", config: WatchConfig{RowOrder: RowBefore}},
		{name: "an expired row", script: "r1 minute i2 r2", want: "2=2"},
		{
			name:   "a planned lot",
			script: "A1+A2 I1 minute I2",
			want:   "1=1 2=2",
			config: WatchConfig{RowTimeout: time.Hour},
		},

		{name: "a restart", script: "i1 r1 start i2 r2", want: "1=1 2=2"},
		{name: "a restart, both at once", script: "i1+r1 start i2 minute", want: "1=1 gap"},
		{name: "a restart before the record", script: "i1 r1+unrecorded minute start i2 r2", want: "1=1 1=1 2=2"},
		{name: "a start between image and row", script: "i1 r1 stop i2 r2 i3 start r3", want: "1=1 3=3"},
		{name: "a start between row and image", script: "r1 i1 stop r2 i2 r3 start i3", want: "1=1 gap 3=3"},
		{name: "a row expires during a stop", script: "r1 stop minute touch start i2 r2", want: "2=2"},
		{
			name:   "a backlog",
			script: "stop A1 I1 minute A2 I2 minute start",
			want:   "1=1 2=2",
			config: WatchConfig{RowOrder: RowBefore},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			pc := newVisionPC(t, c.config)
			pc.play(c.script)
			if !slices.Equal(pc.got, strings.Fields(c.want)) {
				t.Errorf("%s: got %q, want %s\n%s", c.script, pc.got, c.want, &pc.log)
			}
		})
	}
}

func TestWatchSendsNoImageWhoseRowItCannotSave(t *testing.T) {
	pc := newVisionPC(t, WatchConfig{})
	// Make saving fail, by creating a directory where the watcher writes its state file.
	obstacle := filepath.Join(pc.dir, ProcessedDir, ledgerName)
	if err := os.Mkdir(obstacle, 0o755); err != nil {
		t.Fatal(err)
	}
	pc.play("i1 r1")
	if len(pc.got) > 0 || strings.Count(pc.log.String(), "cannot be saved") != 1 {
		t.Errorf("got %q, want no image and one warning:\n%s", pc.got, &pc.log)
	}
	if err := os.Remove(obstacle); err != nil {
		t.Fatal(err)
	}
	pc.wait(1, true)
	if !slices.Equal(pc.got, []string{"1=1"}) {
		t.Errorf("got %q, want the image once the folder is mended", pc.got)
	}
}

func TestLedgerCompactsAndSurvivesTruncatedLine(t *testing.T) {
	path := filepath.Join(t.TempDir(), ledgerName)
	l, err := openLedger(path)
	if err != nil {
		t.Fatal(err)
	}
	for round := range 4 {
		state := &rowState{Name: "image.jpg", Copies: round}
		if err := l.save(slices.Repeat([]*rowState{state}, ledgerSlack/2+1)...); err != nil {
			t.Fatal(err)
		}
	}
	text, _ := os.ReadFile(path)
	if lines := strings.Count(string(text), "\n"); lines > ledgerSlack {
		t.Errorf("the ledger of one name has %d lines", lines)
	}
	_ = os.WriteFile(path, append(text, `{"name":"ima`...), 0o644)
	if l, err = openLedger(path); err != nil || l.states["image.jpg"].Copies != 3 {
		t.Errorf("after a crash: got %+v, %v; want the last whole line", l, err)
	}
	_ = os.WriteFile(path, []byte("damaged\n"), 0o644)
	if _, err = openLedger(path); err == nil {
		t.Error("a damaged ledger is taken for an empty one")
	}
}

func TestWatchRefusesAnUnknownRowOrder(t *testing.T) {
	_, err := NewWatch(WatchConfig{Dir: t.TempDir(), RowOrder: "first"}, slog.New(slog.DiscardHandler))
	wantError(t, err, inspection.ErrInvalid, "before or after")
}

func TestWatchIsAwayWhileItsFolderHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newWatchFixture(t, WatchConfig{})
		b.beginReading()
		if fault := b.LiveStats().Fault(); fault != "" {
			t.Errorf("got %q at the start of a look", fault)
		}
		<-time.After(readTimeout + time.Millisecond)
		if fault := b.LiveStats().Fault(); !strings.Contains(fault, "does not answer") {
			t.Errorf("got %q, want the folder away", fault)
		}
	})
}
