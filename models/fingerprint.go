package models

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"slices"
	"sync"
)

// Fingerprint identifies bytes within one process, and is much cheaper to compute than their SHA-256. It is built on
// GMAC with a random key, so nobody can prepare two files with the same fingerprint. For that to hold, a fingerprint
// must never be stored, logged or sent. See ADR 0062.
type Fingerprint [sha256.Size]byte

const fingerprintBlock = 256 << 10

var gmac = sync.OnceValue(func() cipher.AEAD {
	key := make([]byte, aes.BlockSize)
	_, _ = rand.Read(key) // None of these three calls can fail with a key of this size.
	block, _ := aes.NewCipher(key)
	aead, _ := cipher.NewGCM(block)
	return aead
})

// appendTag appends the GMAC of a block. The nonce may be constant, because no tag leaves the process.
func appendTag(tags, block []byte) []byte {
	return append(tags, gmac().Seal(nil, make([]byte, gmac().NonceSize()), nil, block)...) //nolint:gosec // see above
}

// FingerprintOf returns the fingerprint of data.
func FingerprintOf(data []byte) Fingerprint {
	var tags []byte
	for block := range slices.Chunk(data, fingerprintBlock) {
		tags = appendTag(tags, block)
	}
	return sha256.Sum256(tags)
}

var blockBuffers = sync.Pool{New: func() any { return new([fingerprintBlock]byte) }}

// fingerprintFile returns the fingerprint of a file, without holding the whole file in memory.
func fingerprintFile(fsys fs.FS, name string) (Fingerprint, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return Fingerprint{}, err
	}
	defer func() { _ = f.Close() }()
	block, _ := blockBuffers.Get().(*[fingerprintBlock]byte)
	defer blockBuffers.Put(block)
	var tags []byte
	for {
		n, err := io.ReadFull(f, block[:])
		if errors.Is(err, io.EOF) {
			return sha256.Sum256(tags), nil
		}
		if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
			return Fingerprint{}, err
		}
		tags = appendTag(tags, block[:n])
	}
}

// memo remembers what has been computed from some bytes, by their fingerprint. It is safe for concurrent use.
type memo[T any] struct {
	mu     sync.Mutex
	values map[Fingerprint]T
}

func (m *memo[T]) get(key Fingerprint) (value T, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	value, ok = m.values[key]
	return value, ok
}

func (m *memo[T]) put(key Fingerprint, value T) {
	const maxEntries = 4096
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.values == nil || len(m.values) >= maxEntries {
		m.values = map[Fingerprint]T{}
	}
	m.values[key] = value
}

var checksums memo[[sha256.Size]byte]

// checksum returns the SHA-256 of data. Large data, such as a backbone, are hashed only when they are first seen.
func checksum(data []byte) [sha256.Size]byte {
	const large = 1 << 20
	if len(data) < large {
		return sha256.Sum256(data)
	}
	key := FingerprintOf(data)
	sum, known := checksums.get(key)
	if !known {
		sum = sha256.Sum256(data)
		checksums.put(key, sum)
	}
	return sum
}
