package pipeline

import (
	"encoding/hex"

	"github.com/zeebo/xxh3"

	"github.com/assay-vision/assay/inspection"
)

// xxh128Of returns the XXH128 of an image in hexadecimal. It is on the critical path of every frame.
func xxh128Of(b *inspection.Buffer) string {
	digits := xxh3.Hash128(b.Bytes()).Bytes()
	return hex.EncodeToString(digits[:])
}
