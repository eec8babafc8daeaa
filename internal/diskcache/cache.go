// Package diskcache keeps results that are slow to compute in a folder of bounded size, with one file for each entry.
// Teaching uses it for crops and features (ADR 0136).
//
// The cache reports no errors, because an entry that is missing, damaged or unwritable is simply computed again. Several
// processes may share a folder, and anybody may delete it at any time.
package diskcache

import (
	"bytes"
	"encoding/gob"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/assay-vision/assay/internal/scratch"
)

const (
	extension    = ".entry"
	checksumSize = len(Key{})
	blockSize    = 4096
	// A Cache makes room for one share in so many of MaxBytes at a time, so that it rarely has to list its folder.
	evictionShares = 16
)

// Cache is one job's access to a cache folder. It is safe for concurrent use. A nil Cache keeps nothing.
type Cache struct {
	Dir      string
	MaxBytes int64 // MaxBytes limits the size of Dir. The least recently used entries are evicted first.
	MinFree  int64 // No entry is written that would leave fewer than MinFree bytes of the disk free.

	mu sync.Mutex
	// used contains the files that this job has read or written. The job never evicts them, because a job that is
	// larger than the cache would otherwise evict each entry before the next job could read it.
	used map[string]bool
	room int64 // room is how many bytes may be written before the folder must be listed again.
	full bool  // full is true once nothing more can be evicted.
}

func (k Key) file() string { return hex.EncodeToString(k[:]) + extension }

// checksum covers the key too, so that a file is not accepted under another entry's name.
func checksum(key Key, data []byte) []byte {
	sum := xxh3.Hash128Seed(data, xxh3.Hash(key[:])).Bytes()
	return sum[:]
}

// Get returns an entry's data, if the cache has an undamaged copy. It reuses `buffer`, which may be nil.
func (c *Cache) Get(key Key, buffer []byte) (data []byte, found bool) {
	if c == nil {
		return nil, false
	}
	if data, found = c.read(key, buffer); found {
		_ = os.Chtimes(filepath.Join(c.Dir, key.file()), time.Time{}, time.Now())
		c.markUsed(key)
	}
	return data, found
}

func (c *Cache) read(key Key, buffer []byte) ([]byte, bool) {
	path := filepath.Join(c.Dir, key.file())
	info, err := os.Stat(path)
	if err != nil || info.Size() < int64(checksumSize) || info.Size() > c.MaxBytes/evictionShares {
		return nil, false
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, false
	}
	defer file.Close()
	buffer = slices.Grow(buffer[:0], int(info.Size()))[:info.Size()]
	data := buffer[:len(buffer)-checksumSize]
	if _, err := io.ReadFull(file, buffer); err != nil || !bytes.Equal(buffer[len(data):], checksum(key, data)) {
		return nil, false
	}
	return data, true
}

// Put stores an entry if there is room. The write is neither atomic nor synced, because the checksum reveals an
// incomplete file.
func (c *Cache) Put(key Key, data []byte) {
	if c == nil || !c.reserve(onDisk(int64(len(data)+checksumSize))) {
		return
	}
	c.markUsed(key)
	path := filepath.Join(c.Dir, key.file())
	_ = os.Remove(path)
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return
	}
	_, dataErr := file.Write(data)
	_, sumErr := file.Write(checksum(key, data))
	if errors.Join(dataErr, sumErr, file.Close()) != nil {
		_ = os.Remove(path)
	}
}

func (c *Cache) markUsed(key Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.used == nil {
		c.used = map[string]bool{}
	}
	c.used[key.file()] = true
}

// reserve reports whether `size` more bytes may be written, and evicts old entries if necessary.
func (c *Cache) reserve(size int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	share := c.MaxBytes / evictionShares
	if size > share || os.MkdirAll(c.Dir, 0o755) != nil {
		return false
	}
	if disk, err := scratch.Measure(c.Dir); err == nil && disk.Free-size < c.MinFree {
		return false
	}
	if size > c.room && !c.full {
		entries, total := list(c.Dir)
		if total == 0 {
			// The folder may lie beside models that are under version control.
			_ = os.WriteFile(filepath.Join(c.Dir, ".gitignore"), []byte("*\n"), 0o644)
		}
		entries = slices.DeleteFunc(entries, func(e fs.FileInfo) bool { return c.used[e.Name()] })
		total -= remove(c.Dir, entries, total+share-c.MaxBytes)
		c.room = min(share, c.MaxBytes-total)
		c.full = c.room < share
	}
	if size > c.room {
		return false
	}
	c.room -= size
	return true
}

// Evict deletes the least recently used entries in dir until `size` bytes are freed, or no entry is left. It returns
// the number of bytes freed.
func Evict(dir string, size int64) int64 {
	entries, _ := list(dir)
	return remove(dir, entries, size)
}

// list returns the entries in dir, least recently used first, and their total size.
func list(dir string) (entries []fs.FileInfo, total int64) {
	files, _ := os.ReadDir(dir)
	for _, file := range files {
		if info, err := file.Info(); err == nil && filepath.Ext(file.Name()) == extension {
			entries = append(entries, info)
			total += onDisk(info.Size())
		}
	}
	slices.SortFunc(entries, func(a, b fs.FileInfo) int { return a.ModTime().Compare(b.ModTime()) })
	return entries, total
}

func remove(dir string, entries []fs.FileInfo, size int64) (freed int64) {
	for _, e := range entries {
		if freed < size && os.Remove(filepath.Join(dir, e.Name())) == nil {
			freed += onDisk(e.Size())
		}
	}
	return freed
}

func onDisk(size int64) int64 { return (size + blockSize - 1) / blockSize * blockSize }

// Load decodes an entry that Store has written into the pointer `value`, and reports whether it could.
func (c *Cache) Load(key Key, value any) bool {
	data, found := c.Get(key, nil)
	return found && gob.NewDecoder(bytes.NewReader(data)).Decode(value) == nil
}

// Store is like Put for a value that package gob can encode.
func (c *Cache) Store(key Key, value any) {
	var data bytes.Buffer
	if c != nil && gob.NewEncoder(&data).Encode(value) == nil {
		c.Put(key, data.Bytes())
	}
}

// Memoize returns the value that is stored for a key, or else computes and stores that value. Errors are not stored.
func Memoize[T any](c *Cache, key Key, compute func() (T, error)) (value T, err error) {
	if c.Load(key, &value) {
		return value, nil
	}
	if value, err = compute(); err == nil {
		c.Store(key, value)
	}
	return value, err
}
