package inspection

import (
	"bytes"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// DecodeText converts a text file or a JSON body to UTF-8 without a byte-order mark. Windows editors add such a mark,
// and Excel's "Unicode Text" and PowerShell's > operator write UTF-16.
//
// DecodeText guesses no code page, because a wrong guess could make two names equal. If the text is not UTF-8, the
// error names the first such line and the remedy, and the caller adds the file's name. The text is returned even then,
// with those bytes unchanged.
func DecodeText(file []byte) ([]byte, error) {
	text, _, _ := transform.Bytes(textDecoder(), file) // Neither decoder can fail.
	number := 0
	for line := range bytes.Lines(text) {
		// UTF-16 without a byte-order mark is often valid UTF-8, but has zero bytes.
		if number++; !utf8.Valid(line) || bytes.IndexByte(line, 0) >= 0 {
			return text, fmt.Errorf("line %d is in another encoding than UTF-8: save it as UTF-8", number)
		}
	}
	return text, nil
}

// TextReader decodes a long text as it is read. It leaves wrong bytes for its caller to refuse.
func TextReader(r io.Reader) io.Reader { return transform.NewReader(r, textDecoder()) }

func textDecoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }

// PlainText is DecodeText for secrets and for other texts whose reader refuses wrong bytes itself. It also gives the
// text LF line endings, and removes the byte-order marks within it, which files that were joined can have.
func PlainText(file []byte) []byte {
	text, _ := DecodeText(file)
	return bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\ufeff"), nil), []byte("\r\n"), []byte("\n"))
}
