package inspection

import (
	"bytes"
	"encoding/binary"
	"unicode/utf16"
)

// PlainText returns a text file as UTF-8 with LF and without byte-order marks. Secrets pass through Windows PCs, where
// editors add CRLF and a mark, and the > of Windows PowerShell writes UTF-16.
func PlainText(file []byte) []byte {
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if len(file) < 2 || len(file)%2 != 0 || order.Uint16(file) != '\ufeff' {
			continue
		}
		units := make([]uint16, len(file)/2)
		for i := range units {
			units[i] = order.Uint16(file[2*i:])
		}
		file = []byte(string(utf16.Decode(units)))
		break
	}
	file = bytes.ReplaceAll(file, []byte("\ufeff"), nil) // concatenated files have one each
	return bytes.ReplaceAll(file, []byte("\r\n"), []byte("\n"))
}
