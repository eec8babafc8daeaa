package cluster

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/assay-vision/assay/inspection"
)

// Ready is the set of (recipe, model) pairs that a node can judge frames with: a Bloom filter of fixed size, because
// gossip has 512 bytes for all that a node says of itself. It never denies a pair that is in it. Of 50 pairs in it, it
// claims one of 10,000 others by mistake; of 200, one of 100: the node itself then refuses the frame with ErrNotReady.
// Equal sets are ==.
type Ready [readyBytes]byte

const (
	readyBytes  = 256
	readyHashes = 4 // bits that a pair sets
)

// Has tells whether a node with this set can judge the job's frame.
func (r *Ready) Has(job inspection.Job) bool {
	if job.Recipe == nil {
		return false
	}
	for _, bit := range readyBits(job.Recipe.Digest, job.Model.Digest) {
		if r[bit/8]&(1<<(bit%8)) == 0 {
			return false
		}
	}
	return true
}

// Add puts a pair into the set, by the digests of the recipe and of the model version.
func (r *Ready) Add(recipe, model string) {
	for _, bit := range readyBits(recipe, model) {
		r[bit/8] |= 1 << (bit % 8)
	}
}

// readyBits is the same on every node, whatever its version.
func readyBits(recipe, model string) (bits [readyHashes]uint16) {
	sum := sha256.Sum256([]byte(recipe + "\x00" + model))
	for i := range bits {
		bits[i] = binary.BigEndian.Uint16(sum[2*i:]) % (readyBytes * 8)
	}
	return bits
}
