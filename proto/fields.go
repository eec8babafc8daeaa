package proto

import (
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/assay-vision/assay/inspection"
)

// fieldsPath contains the numbers of InspectRequest.frame, Frame.header and FrameHeader.fields.
var fieldsPath = []protowire.Number{requestFrameField, 1, 40}

// markInvalidFields overwrites each byte of the plant's fields that is not valid UTF-8 with inspection.SubstituteChar.
// Protobuf would refuse the whole message for such a byte, whereas the node must drop only the field. The path leads
// from the encoded message to the entries of the map.
func markInvalidFields(message []byte, path []protowire.Number) {
	for len(message) > 0 {
		number, kind, tagSize := protowire.ConsumeTag(message)
		_, _, size := protowire.ConsumeField(message)
		if size < 0 {
			return
		}
		if kind == protowire.BytesType {
			content, _ := protowire.ConsumeBytes(message[tagSize:])
			if len(path) == 0 {
				markInvalidUTF8(content)
			} else if number == path[0] {
				markInvalidFields(content, path[1:])
			}
		}
		message = message[size:]
	}
}

func markInvalidUTF8(text []byte) {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if r == utf8.RuneError && size == 1 {
			text[0] = inspection.SubstituteChar
		}
		text = text[size:]
	}
}
