package cluster

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/assay-vision/assay/inspection"
)

// ReadySet tells other nodes which (recipe, model) pairs a node is ready to run. It is a Bloom filter, because gossip
// metadata is limited to 512 bytes, which must also hold a host name of 128 characters. Sets are comparable with ==.
//
// The false positive rate is 0.002% with 50 pairs, and 1.6% with 200. A false positive does little harm: the node refuses
// the forwarded frame with ErrNotReady.
type ReadySet [readyBytes]byte

const (
	readyBytes  = 216
	readyHashes = 6 // hash functions per pair
)

// Has reports whether the set probably contains the job's recipe and model.
func (r *ReadySet) Has(job inspection.Job) bool {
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

// Add records that the node can run a recipe with a model version. Both arguments are digests.
func (r *ReadySet) Add(recipe, model string) {
	for _, bit := range readyBits(recipe, model) {
		r[bit/8] |= 1 << (bit % 8)
	}
}

// readyBits returns the Bloom filter bits for a recipe and a model. The hash may change only with
// inspection.Protocol, because nodes running different versions of Assay read each other's filters.
func readyBits(recipe, model string) (bits [readyHashes]uint16) {
	sum := sha256.Sum256([]byte(recipe + "\x00" + model))
	for i := range bits {
		bits[i] = binary.BigEndian.Uint16(sum[2*i:]) % (readyBytes * 8)
	}
	return bits
}
