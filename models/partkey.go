package models

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/assay-vision/assay/inspection"
)

const partKeyLength = 16

// PartKey hashes what identifies a part for TrainingImage.Part, because users of all lines may read a manifest. Given
// a file's bytes, it returns the key that a frame with this image has.
func PartKey(identity []byte) string {
	sum := sha256.Sum256(identity)
	return hex.EncodeToString(sum[:])[:partKeyLength]
}

// PartKeys returns the keys of a frame: of its serial, of its run, and of the SHA-256 of its image, where it has them.
func PartKeys(f inspection.Frame, imageSHA256 string) (keys []string) {
	if s := f.Identity().Serial; s != "" {
		keys = append(keys, PartKey([]byte("serial "+s)))
	}
	if f.RunID != "" {
		keys = append(keys, PartKey([]byte("run "+f.Key.Line+"\n"+f.Key.Station+"\n"+f.RunID)))
	}
	if len(imageSHA256) >= partKeyLength {
		keys = append(keys, imageSHA256[:partKeyLength])
	}
	return keys
}
