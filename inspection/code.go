package inspection

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"unicode/utf8"
)

// CodeFormat is a symbology.
type CodeFormat uint8

// The formats that a recipe can name.
const (
	CodeDataMatrix CodeFormat = iota // ECC 200, square or rectangular
	CodeQR                           // model 2
	Code128
)

var codeFormatNames = [...]string{CodeDataMatrix: "datamatrix", CodeQR: "qr", Code128: "code128"}

// String returns the name as the recipe's YAML writes it.
func (f CodeFormat) String() string { return enumName(codeFormatNames[:], uint8(f), "CodeFormat") }

// ParseCodeFormat reads a name as String writes it.
func ParseCodeFormat(s string) (CodeFormat, error) {
	i, err := parseEnum(codeFormatNames[:], s, "code format")
	return CodeFormat(i), err
}

// CodeUse says what a code means for the serial or the lot of its frame.
type CodeUse uint8

// The uses.
const (
	CodeUnused  CodeUse = iota
	CodeSets            // it gives the value to a frame that states none, and must equal one that is stated
	CodeMatches         // the frame must state the value, and the code must equal it
)

// CodeSpec is a recipe's tool that reads one code in each of its regions.
type CodeSpec struct {
	Format   CodeFormat
	Dotted   bool    // the modules are separate dots, as from a laser or a dot peen marker
	ModulePx float64 // the pitch of the dots, in pixels of the frame; set if Dotted is
	// Pattern must match the text, and is anchored at both ends; nil: any text. Its groups named serial and lot
	// select those values.
	Pattern     *regexp.Regexp
	Serial, Lot CodeUse
}

// GobEncode lets a recipe travel to a worker process. gob cannot encode a regular expression, and JSON can.
func (s *CodeSpec) GobEncode() ([]byte, error) { return json.Marshal(s) }

// GobDecode reads what GobEncode wrote.
func (s *CodeSpec) GobDecode(data []byte) error { return json.Unmarshal(data, s) }

// Code is a symbol as a reader decoded it.
type Code struct {
	Data []byte // the content, with GS (0x1D) for each FNC1 but the first
	GS1  bool   // the symbology identifier says that Data is a GS1 element string
}

// Text returns the content as UTF-8. Other bytes are taken as ISO 8859-1, the default of all three formats.
func (c Code) Text() string {
	if utf8.Valid(c.Data) {
		return string(c.Data)
	}
	runes := make([]rune, len(c.Data))
	for i, b := range c.Data {
		runes[i] = rune(b)
	}
	return string(runes)
}

// The classes of the defects that a code tool calls.
const (
	ClassCodeUnread    = "code_unread"    // the region has no readable code
	ClassCodeAmbiguous = "code_ambiguous" // it has different codes
	ClassCodeWrong     = "code_wrong"     // the code does not match the pattern, or lacks a field
	ClassCodeMismatch  = "code_mismatch"  // its serial or lot is not that of the frame
)

// IsCodeFault reports whether a class is one that a code tool calls.
func IsCodeFault(class string) bool {
	return slices.Contains([]string{ClassCodeUnread, ClassCodeAmbiguous, ClassCodeWrong, ClassCodeMismatch}, class)
}

// CodeReading is what a code tool found in one region.
type CodeReading struct {
	Tool   string `json:"tool"`
	Region string `json:"region"`
	Text   string `json:"text,omitempty"` // normalised by CleanName; empty unless exactly one code was read
	// Serial and Lot are set if the tool sets or matches them, and the code has the right form.
	Serial string `json:"serial,omitempty"`
	Lot    string `json:"lot,omitempty"`
	Fault  string `json:"fault,omitempty"`  // one of the ClassCode constants; empty: the code is right
	Detail string `json:"detail,omitempty"` // explains Fault to a person

	Product ProductID `json:"product,omitempty"` // that the code gives with Serial
	Serials []string  `json:"serials,omitempty"` // those of the codes, if there are several
}

// Identity is the serial and the lot of a part. An empty string is unknown.
type Identity struct{ Serial, Lot string }

// Identity returns what the frame states. A no-read placeholder is no serial.
func (f *Frame) Identity() Identity {
	if IsNoRead(f.Serial, nil) {
		return Identity{Lot: f.Lot}
	}
	return Identity{Serial: f.Serial, Lot: f.Lot}
}

// Judge applies the tool to the codes that were found in one region. stated is the identity that the frame came with.
// earlier are the readings of the frame's other regions so far, with which this one must agree. The caller fills in
// Tool and Region, and calls a defect if Fault is set.
func (s *CodeSpec) Judge(found []Code, stated Identity, earlier []CodeReading) CodeReading {
	if len(found) == 0 {
		return CodeReading{}.fail(ClassCodeUnread, "no %s code can be read", s.Format)
	}
	text := found[0].Text()
	for _, other := range found[1:] {
		if other.Text() != text {
			return s.judgeSeveral(found, stated,
				fmt.Sprintf("there are two codes, %.64q and %.64q", text, other.Text()))
		}
	}
	r := CodeReading{Text: CleanName(text)}
	id, err := s.identity(found[0])
	if err != nil {
		return r.fail(ClassCodeWrong, "code %.64q %v", r.Text, err)
	}
	r.Serial = id.Serial
	r.Lot = id.Lot
	if s.Serial != CodeUnused {
		r.Product = found[0].product()
	}

	if why := s.Serial.contradiction("serial", id.Serial, stated.Serial); why != "" {
		return r.fail(ClassCodeMismatch, "%s", why)
	}
	if why := s.Lot.contradiction("lot", id.Lot, stated.Lot); why != "" {
		return r.fail(ClassCodeMismatch, "%s", why)
	}
	if i := slices.IndexFunc(earlier, r.contradicts); i >= 0 {
		return r.fail(ClassCodeMismatch, "code %.64q contradicts %.64q in region %s",
			r.Text, earlier[i].Text, earlier[i].Region)
	}
	return r
}

// judgeSeveral judges a region with different codes. If none has the stated serial, that is a mismatch.
func (s *CodeSpec) judgeSeveral(found []Code, stated Identity, detail string) (r CodeReading) {
	for _, c := range found {
		if id, err := s.identity(c); err == nil && id.Serial != "" {
			r.Serials = append(r.Serials, id.Serial)
		}
	}
	if stated.Serial != "" && len(r.Serials) > 0 && !slices.Contains(r.Serials, stated.Serial) {
		return r.fail(ClassCodeMismatch, "%s, and %q was announced", detail, stated.Serial)
	}
	return r.fail(ClassCodeAmbiguous, "%s", detail)
}

func (r CodeReading) fail(class, format string, args ...any) CodeReading {
	r.Fault = class
	r.Detail = fmt.Sprintf(format, args...)
	return r
}

func (r CodeReading) contradicts(other CodeReading) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return differ(r.Serial, other.Serial) || differ(r.Lot, other.Lot) || r.Product.Contradicts(other.Product)
}

// contradiction says why a value that was read does not agree with the stated one, or returns "".
func (u CodeUse) contradiction(field, read, stated string) string {
	switch {
	case u == CodeUnused, read == stated, u == CodeSets && stated == "":
		return ""
	case stated == "":
		return fmt.Sprintf("the code has %s %q, and none was announced: send it with the frame or the request",
			field, read)
	}
	return fmt.Sprintf("the code has %s %q, and %q was announced: the image may show another part", field, read, stated)
}

// ReadIdentity returns the serial and the lot that the judgement's codes give its frame. Codes that contradict each
// other give none. Neither does a repeated image, which shows an earlier part, or a model under evaluation.
func (j *Judgement) ReadIdentity() (id Identity) {
	if len(j.Codes) == 0 || !j.Role.Counts() || j.Frozen() {
		return id
	}
	id.Serial = agreedValue(j.Codes, func(r CodeReading) string { return r.Serial })
	id.Lot = agreedValue(j.Codes, func(r CodeReading) string { return r.Lot })
	return id
}

func agreedValue(readings []CodeReading, value func(CodeReading) string) (agreed string) {
	for _, r := range readings {
		switch v := value(r); {
		case v == "":
		case agreed != "" && v != agreed:
			return ""
		default:
			agreed = v
		}
	}
	return agreed
}
