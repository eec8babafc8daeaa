package code

import (
	"regexp"
	"unicode/utf8"

	"github.com/assay-vision/assay/inference/tools/internal/printed"
	"github.com/assay-vision/assay/inspection"
)

// Format is a kind of barcode or 2D code, as named in a recipe.
type Format string

// The formats.
const (
	DataMatrix Format = "datamatrix" // ECC 200, square or rectangular
	QR         Format = "qr"         // QR Code Model 2, the usual kind
	Code128    Format = "code128"
	Code39     Format = "code39" // the 43 standard characters, without the Full ASCII extension
	ITF        Format = "itf"    // Interleaved 2 of 5, including ITF-14
	EAN13      Format = "ean13"
	EAN8       Format = "ean8"
	UPCA       Format = "upca" // read as the 12 digits that are printed below the bars
)

// Spec describes the barcode or 2D code that a region of the image must contain.
type Spec struct {
	Format Format
	// Dotted is true if the code consists of separate dots, as made by a laser or a dot peen marker.
	Dotted   bool
	ModulePx float64 // ModulePx is the distance between dots, in frame pixels. It is required if Dotted is true.
	// Pattern is optional. If set, it must match the code's whole text. Capture groups named "serial" and "lot" extract
	// those values.
	Pattern           *regexp.Regexp
	HasSerial, HasLot bool // whether the code must contain a serial and a lot
	// CheckCharacter is true if a Code 39 or an ITF must end in a check character, which Pattern does not see.
	CheckCharacter bool
	// Length is the number of characters in a Code 39 or an ITF, without the check character. 0 allows any number.
	Length int

	dates printed.Dates
}

// Symbol is a decoded code.
type Symbol struct {
	// Data is the code's raw content. A leading FNC1 control character is omitted, and each later FNC1 appears as the
	// separator byte 0x1D.
	Data []byte
	GS1  bool // GS1 is true if the code declares that Data is in the GS1 format.

	// stated is Data converted to UTF-8, with U+FFFD for invalid bytes. It is empty unless the code declares its
	// character set.
	stated string
	// unsupported is non-nil if Assay cannot interpret the content, for example because of an unknown character set.
	unsupported error
}

// Text returns the content as UTF-8. If the code declares no character set and is not valid UTF-8, it is decoded as ISO
// 8859-1. That is the default in Data Matrix, QR and Code 128.
func (c Symbol) Text() string {
	if c.stated != "" {
		return c.stated
	}
	if utf8.Valid(c.Data) {
		return string(c.Data)
	}
	runes := make([]rune, len(c.Data))
	for i, b := range c.Data {
		runes[i] = rune(b)
	}
	return string(runes)
}

// Load implements inspection.Checker.
func (s *Spec) Load(inspection.NetworkRuntime) error { return Load() }

// Run implements inspection.Checker. Its output is a []Symbol.
func (s *Spec) Run(crop inspection.Crop) (any, error) {
	grey, err := crop.Grey()
	if err != nil {
		return nil, err
	}
	return Read(grey, s)
}

// Judge implements inspection.Checker. It also reports the decoded text as a value named "code".
func (s *Spec) Judge(o inspection.Observation) inspection.ToolResult {
	found, _ := o.Output.([]Symbol)
	result := inspection.ToolResult{Reading: new(s.reading(found))}
	if text := result.Reading.Text; text != "" {
		result.Values = []inspection.Value{{Name: "code", Text: text}}
	}
	if result.Reading.Fault == "" && s.dates != (printed.Dates{}) {
		s.judgeDates(found[0], o.Marking, &result)
	}
	return result
}

func (s *Spec) reading(found []Symbol) (r inspection.CodeReading) {
	if len(found) == 0 {
		return r.WithFault(inspection.ClassCodeUnread, "no %s code can be read", s.Format)
	}
	text := found[0].Text()
	for _, other := range found[1:] {
		if other.Text() != text {
			r.Serials = s.serials(found)
			const problem = "there are two codes, %.64q and %.64q"
			return r.WithFault(inspection.ClassCodeAmbiguous, problem, text, other.Text())
		}
	}
	r.Text = inspection.CleanName(text)
	id, err := s.identity(found[0])
	if err != nil {
		return r.WithFault(inspection.ClassCodeWrong, "code %.64q %v", r.Text, err)
	}
	r.Serial = id.Serial
	r.Lot = id.Lot
	if s.HasSerial {
		r.Product = found[0].product()
	}
	return r
}

func (s *Spec) serials(found []Symbol) (serials []string) {
	for _, c := range found {
		if id, err := s.identity(c); err == nil && id.Serial != "" {
			serials = append(serials, id.Serial)
		}
	}
	return serials
}
