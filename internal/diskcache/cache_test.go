package diskcache

import (
	"bytes"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"
)

const capacity = 32 // small entries

func newJob(dir string) *Cache { return &Cache{Dir: dir, MaxBytes: capacity * blockSize} }

func has(dir string, key Key) bool {
	_, found := newJob(dir).Get(key, nil)
	return found
}

func TestDamagedEntryIsComputedAgainAndReplaced(t *testing.T) {
	for name, damage := range map[string]func(own, other []byte) []byte{
		"empty":         func(_, _ []byte) []byte { return nil },
		"truncated":     func(own, _ []byte) []byte { return own[:len(own)-1] },
		"changed":       func(own, _ []byte) []byte { return bytes.Replace(own, []byte("own"), []byte("owl"), 1) },
		"another entry": func(_, other []byte) []byte { return other },
	} {
		t.Run(name, func(t *testing.T) {
			c := newJob(t.TempDir())
			fileOf := func(value string) []byte {
				c.Store(KeyOf(value), value)
				data, _ := os.ReadFile(filepath.Join(c.Dir, KeyOf(value).file()))
				return data
			}
			damaged := damage(fileOf("own"), fileOf("other"))
			if err := os.WriteFile(filepath.Join(c.Dir, KeyOf("own").file()), damaged, 0o600); err != nil {
				t.Fatal(err)
			}
			for _, computed := range []string{"new", "newer"} {
				if got, _ := Memoize(c, KeyOf("own"), func() (string, error) { return computed, nil }); got != "new" {
					t.Errorf("got %q, want new", got)
				}
			}
		})
	}
}

func TestCacheIsBoundedAndEvictsTheLeastRecentlyUsed(t *testing.T) {
	dir := t.TempDir()
	large := newJob(dir)
	for i := range 2 * capacity {
		large.Store(KeyOf(i), i)
		_ = os.Chtimes(filepath.Join(dir, KeyOf(i).file()), time.Time{}, time.Unix(int64(1+i), 0))
	}
	if !has(dir, KeyOf(0)) {
		t.Error("a job has evicted its own entry")
	}
	newJob(dir).Store(KeyOf("next"), 1)
	if !has(dir, KeyOf("next")) || !has(dir, KeyOf(0)) || has(dir, KeyOf(1)) {
		t.Error("want the next job to evict entry 1, because entry 0 has been read since")
	}
	if entries, _ := list(dir); len(entries) > capacity {
		t.Errorf("the cache has %d entries, want at most %d", len(entries), capacity)
	}
}

func TestCacheOnAFullDiskWritesNothing(t *testing.T) {
	c := newJob(t.TempDir())
	c.MinFree = math.MaxInt64
	if c.Store(KeyOf(1), 1); has(c.Dir, KeyOf(1)) && runtime.GOOS == "linux" {
		t.Error("the cache has taken the disk's reserve")
	}
}
