package models

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/assay-vision/assay/inspection"
)

const partKeyLength = 16

// Checksums returns an ImageInfo that has only the SHA256 and the XXH128 of an image. The argument must contain the
// bytes that a camera client sends, so a BMP file, for example, must first be converted to raw pixels.
func Checksums(image []byte) inspection.ImageInfo {
	return inspection.ImageInfo{
		SHA256: fmt.Sprintf("%x", sha256.Sum256(image)),
		XXH128: fmt.Sprintf("%x", xxh3.Hash128(image).Bytes()),
	}
}

// ImageKeys returns the identity of an image: two images are the same if they share a key. There are two keys, because
// manifests up to version 0.3.0 have only the SHA-256, whereas a result whose image was reduced or not kept has only
// the XXH128 of its frame.
func ImageKeys(image inspection.ImageInfo) (keys []string) {
	if len(image.SHA256) >= partKeyLength {
		keys = append(keys, image.SHA256[:partKeyLength])
	}
	if image.XXH128 != "" {
		keys = append(keys, image.XXH128)
	}
	return keys
}

// partKey hashes something that identifies a part, such as its serial number. Model manifests store only these hashes,
// because users from any production line can read them.
func partKey(identity []byte) string {
	sum := sha256.Sum256(identity)
	return hex.EncodeToString(sum[:])[:partKeyLength]
}

// PartKeys returns the hashes that identify the physical part in a frame. They come from the serial number,
// f.RunID and ImageKeys. Missing values are skipped.
func PartKeys(f inspection.Frame, image inspection.ImageInfo) (keys []string) {
	if s := f.Identity().Serial; s != "" {
		keys = append(keys, partKey([]byte("serial "+s)))
	}
	if f.RunID != "" {
		keys = append(keys, partKey([]byte("run "+f.Key.Line+"\n"+f.Key.Station+"\n"+f.RunID)))
	}
	return append(keys, ImageKeys(image)...)
}
