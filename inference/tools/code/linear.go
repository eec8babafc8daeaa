package code

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// code39Alphabet lists the characters of Code 39 in the order of their values (ISO/IEC 16388).
const code39Alphabet = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ-. $/+%"

// minITFDigits is the length below which an ITF is ignored unless the recipe expects it, because stripes and textures
// can read as a few digits.
const minITFDigits = 6

func (f Format) isLinear() bool { return f != DataMatrix && f != QR }

// isRetail reports whether codes of this format contain only an article number.
func (f Format) isRetail() bool { return f == EAN13 || f == EAN8 || f == UPCA }

// hasOptionalCheck reports whether the format leaves it to the user to add a check character. Without one, a damaged
// symbol can read as another text.
func (f Format) hasOptionalCheck() bool { return f == Code39 || f == ITF }

// endsInCheckCharacter verifies the last character of a Code 39 modulo 43, or of an ITF modulo 10.
func (f Format) endsInCheckCharacter(text string) bool {
	last := len(text) - 1
	if last < 1 || !f.hasOptionalCheck() {
		return false
	}
	if f == ITF {
		return hasCheckDigit(text)
	}
	sum := 0
	for _, r := range text[:last] {
		sum += strings.IndexRune(code39Alphabet, r)
	}
	return sum%len(code39Alphabet) == strings.IndexByte(code39Alphabet, text[last])
}

// isFragment reports whether c is too short to be an ITF, or is only a piece of an ITF that was found too. A scan line
// that leaves an ITF through its long side can give such a piece (a short scan).
func (s *Spec) isFragment(c Symbol, found []Symbol) bool {
	isPieceOf := func(whole Symbol) bool {
		return len(c.Data) < len(whole.Data) && strings.Contains(whole.Text(), c.Text())
	}
	isShort := len(c.Data) < minITFDigits && (s.Length == 0 || len(c.Data) < s.Length)
	return s.Format == ITF && (isShort || slices.ContainsFunc(found, isPieceOf))
}

// normalise corrects what the library has returned for a barcode.
func (s *Spec) normalise(found []Symbol) (kept []Symbol) {
	for _, c := range found {
		if s.isFragment(c, found) {
			continue
		}
		if s.Format == UPCA { // The library returns the equivalent EAN-13, which has a leading zero.
			c.Data = c.Data[1:]
		}
		kept = append(kept, c)
	}
	return kept
}

// payload verifies the check character and the length that the recipe states, and returns the code without its check
// character. An error's message has no subject.
func (s *Spec) payload(c Symbol) (Symbol, error) {
	if s.CheckCharacter {
		if !s.Format.endsInCheckCharacter(c.Text()) {
			return c, errors.New("has a wrong check character")
		}
		c.Data = c.Data[:len(c.Data)-1]
	}
	if s.Length > 0 && len(c.Data) != s.Length {
		return c, fmt.Errorf("has %d characters of data, and the recipe expects %d", len(c.Data), s.Length)
	}
	return c, nil
}
