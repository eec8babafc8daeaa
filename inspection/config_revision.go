package inspection

import (
	"fmt"
	"regexp"
	"strconv"
	"time"
)

// RevisionKind says what a ConfigRevision configures, and so what its Name and Body mean.
type RevisionKind string

// The kinds of revisions.
const (
	// RevisionRecipe is a recipe. Name is the recipe's name, Body is its YAML, and Attachments are its templates.
	RevisionRecipe RevisionKind = "recipe"
	// RevisionModel is a version of a model. Name is MODEL@VERSION, and Body lists its files.
	RevisionModel RevisionKind = "model"
	// RevisionActivation selects the active version of a model. Name is the model's name.
	RevisionActivation RevisionKind = "activation"
	// RevisionSettings is a section of the plant's settings. Name is the section's name, and Body is its YAML.
	RevisionSettings RevisionKind = "settings"
	// RevisionCalibration changes one of a camera's calibrations. Name is LINE/STATION/CAMERA, and Body is JSON. Digest
	// is 64 hexadecimal digits, followed by the calibration's name unless that is DefaultCalibration.
	RevisionCalibration RevisionKind = "calibration"
	// RevisionBinding records which cameras may use a recipe's camera-specific settings, such as its scale. The
	// revision's Name is the recipe's name, and its Body is JSON.
	RevisionBinding RevisionKind = "binding"
	// RevisionRestorePeriod records a database restore, after which the camera-specific settings in every
	// RevisionBinding must be confirmed again. The revision's Name is "plant", and its Body is JSON.
	RevisionRestorePeriod RevisionKind = "binding_epoch"
	// RevisionAddon installs an add-on, which is a pretrained model for reading text or extracting features. Name is
	// the add-on's ID, and Body lists its files.
	RevisionAddon RevisionKind = "addon"
	// RevisionPLC has the PLC ports of a station. Name is LINE/STATION, and Body is JSON.
	RevisionPLC RevisionKind = "plc"
	// RevisionIO has the settings of a station's I/O module. Name is LINE/STATION, and Body is JSON.
	RevisionIO RevisionKind = "io"
)

// ConfigRevision is an immutable version of one configuration item, such as a recipe. For each kind and name, the
// revision with the highest number is active on all nodes.
type ConfigRevision struct {
	Kind RevisionKind `json:"kind"`
	Name string       `json:"name"`
	// Number starts at 1 and increases. It skips ahead if the database may have lost revisions, so that no number is
	// reused.
	Number int `json:"number"`
	// Digest is a fingerprint of the content. Revisions with the same content have the same digest.
	Digest      string       `json:"digest"`
	Body        []byte       `json:"body"`
	Attachments []Attachment `json:"attachments,omitempty"`
	Author      string       `json:"author"`
	Reason      string       `json:"reason"`
	At          time.Time    `json:"at"`
	// Since is the creation time by the store's monotonic clock. It is compared with a frame's capture time to find the
	// revision that applied.
	Since Instant `json:"since"`
	// Draft is the ID of the draft that this revision came from. Active revisions from the same draft are rolled back
	// together.
	Draft string `json:"draft,omitempty"`
	// Rollback is true if this revision restores an earlier one. The ReleaseRule from before the rollback stays in
	// force, so that a rollback cannot be used to weaken the release checks.
	Rollback bool `json:"rollback,omitempty"`
}

// Attachment is a file that belongs to a ConfigRevision. It is stored once, however many revisions have it.
type Attachment struct {
	Key string `json:"key"` // unique within the revision
	// Path is where the file is written on export, relative to the revision's main file. It uses forward slashes.
	Path   string `json:"path"`
	Format string `json:"format"` // such as "png"
	Digest string `json:"digest"` // SHA-256 of Data, hexadecimal
	Data   []byte `json:"-"`      // set only while the attachment is being stored
}

// RevisionKey identifies a ConfigRevision.
type RevisionKey struct {
	Kind   RevisionKind
	Name   string
	Number int
}

// Key returns the revision's unique key.
func (r ConfigRevision) Key() RevisionKey { return RevisionKey{r.Kind, r.Name, r.Number} }

// String returns a text such as `revision 3 of recipe "board"`.
func (k RevisionKey) String() string {
	return fmt.Sprintf("revision %d of %s %q", k.Number, k.Kind, k.Name)
}

// ConfigChange asks for a new ConfigRevision.
type ConfigChange struct {
	Kind RevisionKind
	Name string
	// Base is the number of the revision that the author started from, or 0 for a new name. If another revision is
	// active by now, the change is refused with ErrStale.
	Base        int
	Digest      string
	Body        []byte
	Attachments []Attachment // Attachments must have their Data field set.
	Author      string
	Reason      string
	Draft       string // Draft is the ID of the draft that is being made active, if any.
	Rollback    bool   // Rollback is true if the change restores an earlier revision.
	// Stamp, if set, is the fingerprint of the configuration against which this change was checked. The change fails
	// with ErrStale if anything in the configuration has changed since.
	Stamp string
	// Override and Detail go into the revision's AuditEntry.
	Override bool
	Detail   string
}

// MaxReason is the longest reason of a ConfigChange, in bytes.
const MaxReason = 1000

// Validate returns an error that wraps ErrInvalid unless the change is complete.
func (c ConfigChange) Validate() error {
	switch {
	case c.Kind == "" || c.Name == "" || c.Digest == "" || len(c.Body) == 0 || c.Author == "" || c.Base < 0:
		return fmt.Errorf("%w: a change needs a kind, a name, a digest, content and an author", ErrInvalid)
	case c.Reason == "":
		return fmt.Errorf("%w: the change of %s %q has no reason: say why it is made", ErrInvalid, c.Kind, c.Name)
	case len(c.Reason) > MaxReason:
		return fmt.Errorf("%w: the reason has %d bytes: at most %d are allowed", ErrInvalid, len(c.Reason), MaxReason)
	}
	return ValidName(string(c.Kind), c.Name)
}

// CheckBase returns an error that wraps ErrStale unless c is based on the active revision. If there is no revision yet,
// as for a new recipe, pass the zero ConfigRevision.
func (c ConfigChange) CheckBase(active ConfigRevision) error {
	if c.Base == active.Number {
		return nil
	}
	if active.Number == 0 {
		return fmt.Errorf("%w: the change is based on %s, but there is no such %s: submit it without a base",
			ErrStale, RevisionKey{c.Kind, c.Name, c.Base}, c.Kind)
	}
	base := "names no revision as its base"
	if c.Base != 0 {
		base = fmt.Sprintf("is based on revision %d", c.Base)
	}
	return fmt.Errorf("%w: the change %s, but %s is active (%s, %s: %s): export that revision and edit it",
		ErrStale, base, active.Key(), active.Author, active.At.UTC().Format(time.RFC3339), active.Reason)
}

// baseLine is the first line of an exported file. Editors on Windows may add a carriage return.
var baseLine = regexp.MustCompile(`\A# based on revision ([0-9]{1,9})[ \t]*\r?\n`)

// WithBase puts the line "# based on revision N" at the top of a YAML document, where N is base. It replaces any
// existing such line.
func WithBase(base int, yaml []byte) []byte {
	_, yaml = SplitBase(yaml)
	return fmt.Appendf(nil, "# based on revision %d\n%s", base, yaml)
}

// SplitBase undoes WithBase: it removes the first line, "# based on revision N", and returns N and the remaining YAML.
// Without such a line, base is 0. SplitBase also strips any byte order mark, because YAML allows one only at the very
// start.
func SplitBase(text []byte) (base int, yaml []byte) {
	text, _ = DecodeText(text) // The parser of the YAML refuses a wrong encoding.
	m := baseLine.FindSubmatch(text)
	if m == nil {
		return 0, text
	}
	base, _ = strconv.Atoi(string(m[1])) // This cannot fail, because the pattern matches at most nine digits.
	return base, text[len(m[0]):]
}
