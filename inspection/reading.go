package inspection

import (
	"fmt"
	"slices"
)

// IdentityUse says what to do with a serial or lot number that is read from an image: ignore it, assign it to the
// frame, or verify it.
type IdentityUse uint8

// The values of IdentityUse.
const (
	IdentityUnused IdentityUse = iota
	// IdentitySets means that the value read from the image becomes the frame's serial or lot. If the frame already has
	// one, the two must match.
	IdentitySets
	// IdentityMatches means that the serial or lot read from the image must equal the one sent with the frame. Sending
	// one is mandatory.
	IdentityMatches
)

// IdentityRule says what to do with a serial number or lot number that a tool reads from the image. The zero value uses
// neither.
type IdentityRule struct{ Serial, Lot IdentityUse }

// Defect classes for failures to identify a part by its code.
const (
	ClassCodeUnread    = "code_unread"    // the region has no readable code
	ClassCodeAmbiguous = "code_ambiguous" // the region has several different codes
	ClassCodeWrong     = "code_wrong"     // the code does not match the pattern, or lacks a field
	ClassCodeMismatch  = "code_mismatch"  // the code's serial or lot differs from the frame's
)

// IsCodeFault reports whether class is one of the ClassCode constants.
func IsCodeFault(class string) bool {
	return slices.Contains([]string{ClassCodeUnread, ClassCodeAmbiguous, ClassCodeWrong, ClassCodeMismatch}, class)
}

// CodeReading is the code that a tool read in one region, with the serial and lot extracted from it.
type CodeReading struct {
	Tool   string `json:"tool"`
	Region string `json:"region"`
	// Text is the code's content, normalised by CleanName. It is empty unless exactly one code was read.
	Text string `json:"text,omitempty"`
	// Serial and Lot are parsed from the barcode's text. Each is empty if the tool does not use it, or if the text is
	// malformed.
	Serial string `json:"serial,omitempty"`
	Lot    string `json:"lot,omitempty"`
	// Fault is one of the ClassCode constants, or empty if the code is correct.
	Fault  string `json:"fault,omitempty"`
	Detail string `json:"detail,omitempty"` // explains Fault to a person

	Product ProductID `json:"product,omitempty"` // the product identifiers in the code
	Serials []string  `json:"serials,omitempty"` // the serials of all codes, if several were found
}

// Identity is the serial and the lot of a part. An empty string is unknown.
type Identity struct {
	Serial string `json:"Serial"`
	Lot    string `json:"Lot"`
}

// Identity returns the serial and lot that were sent with the frame. A placeholder such as "NOREAD" is returned as an
// empty serial.
func (f *Frame) Identity() Identity {
	if IsNoRead(f.Serial, nil) {
		return Identity{Lot: f.Lot}
	}
	return Identity{Serial: f.Serial, Lot: f.Lot}
}

// Apply checks that the barcode reading r belongs to the expected part, and returns r with the fault ClassCodeMismatch
// if not. It compares r with the serial and lot that were sent with the frame (`stated`), and with the barcodes in the
// frame's other regions (`earlier`).
func (rule IdentityRule) Apply(r CodeReading, stated Identity, earlier []CodeReading) CodeReading {
	if stated.Serial != "" && len(r.Serials) > 0 && !slices.Contains(r.Serials, stated.Serial) {
		return r.WithFault(ClassCodeMismatch, "%s, and %q was announced", r.Detail, stated.Serial)
	}
	if r.Fault != "" {
		return r
	}
	if why := rule.Serial.contradiction("serial", r.Serial, stated.Serial); why != "" {
		return r.WithFault(ClassCodeMismatch, "%s", why)
	}
	if why := rule.Lot.contradiction("lot", r.Lot, stated.Lot); why != "" {
		return r.WithFault(ClassCodeMismatch, "%s", why)
	}
	if i := slices.IndexFunc(earlier, r.contradicts); i >= 0 {
		return r.WithFault(ClassCodeMismatch, "code %.64q contradicts %.64q in region %s",
			r.Text, earlier[i].Text, earlier[i].Region)
	}
	return r
}

// isAnsweredBy reports whether the barcode reading r gives the rule enough to decide on: either the serial and lot that
// the rule needs, or a fault. r may be nil.
func (rule IdentityRule) isAnsweredBy(r *CodeReading) bool {
	if r == nil {
		return rule == IdentityRule{}
	}
	hasSerial := rule.Serial == IdentityUnused || r.Serial != ""
	hasLot := rule.Lot == IdentityUnused || r.Lot != ""
	return r.Fault != "" || hasSerial && hasLot
}

// WithFault returns a copy of r with Fault set to class, and Detail set to the formatted message. The class must be one
// of the ClassCode constants.
func (r CodeReading) WithFault(class, format string, args ...any) CodeReading {
	r.Fault = class
	r.Detail = fmt.Sprintf(format, args...)
	return r
}

func (r CodeReading) contradicts(other CodeReading) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return differ(r.Serial, other.Serial) || differ(r.Lot, other.Lot) || r.Product.Contradicts(other.Product)
}

// contradiction compares a value read from a code with the value sent with the frame. It returns a message if they
// conflict, and "" otherwise.
func (u IdentityUse) contradiction(field, read, stated string) string {
	switch {
	case u == IdentityUnused, read == stated, u == IdentitySets && stated == "":
		return ""
	case stated == "":
		return fmt.Sprintf("the code has %s %q, and none was announced: send it with the frame or the request",
			field, read)
	}
	return fmt.Sprintf("the code has %s %q, and %q was announced: the image may show another part", field, read, stated)
}

// ReadIdentity returns the serial and lot that were read from j's barcodes. If the barcodes disagree on a field, that
// field is empty. The whole result is empty if j has JudgementRejudge, or if the camera was frozen, since the image
// then shows an earlier part.
func (j *Judgement) ReadIdentity() (id Identity) {
	if len(j.Codes) == 0 || !j.Kind.Counts() || j.Frozen() {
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
