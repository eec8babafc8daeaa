// Package archive exports and imports a product (its recipe, templates, models and test set) as one ZIP file, so that
// the product can be moved to another plant. The file contains:
//
//	product.json             the index
//	recipe.yaml
//	templates/KEY.png
//	models/NAME/VERSION/...  as in a model repository
//	test-set/ID.FORMAT
package archive

import (
	"archive/zip"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/models"
)

const (
	format     = "assay-product 1"
	indexFile  = "product.json"
	recipeFile = "recipe.yaml"

	// maxBytes limits both the archive's size and the total uncompressed size of its entries.
	maxBytes = 1 << 30
	// maxIndexBytes limits the size of each text entry and of the ZIP central directory, because they are parsed in
	// memory.
	maxIndexBytes = 16 << 20
)

type index struct {
	Format    string   `json:"format"`
	Templates []string `json:"templates"`
	// Versions maps each model selector in the recipe (NAME or NAME@VERSION) to the exported version.
	Versions map[string]string `json:"versions"`
	TestSet  []testItem        `json:"test_set"`
	// LeftOut is the number of test items that were omitted because they had no image or no good/bad label.
	LeftOut int `json:"left_out"`
}

// testItem is an inspection.TestItem without the plant-specific data: line, camera, calibration and user names.
type testItem struct {
	ID         string                  `json:"id"`
	Kind       inspection.TestKind     `json:"kind"`
	File       string                  `json:"file,omitempty"`
	Image      inspection.ImageInfo    `json:"image"`
	Class      string                  `json:"class,omitempty"`
	Boxes      []inspection.Box        `json:"boxes,omitempty"`
	Decided    inspection.DecidedCalls `json:"decided,omitzero"`
	Classes    []inspection.ClassLabel `json:"classes,omitempty"`
	PartLabels *inspection.PartLabels  `json:"part_labels,omitempty"`
	View       string                  `json:"view,omitempty"`
	Reference  string                  `json:"reference,omitempty"`
	Serial     string                  `json:"serial,omitempty"`
	Lot        string                  `json:"lot,omitempty"`
	LocalTime  time.Time               `json:"local_time,omitzero"`
	Expiry     string                  `json:"expiry,omitempty"`
	Use        inspection.ImageUse     `json:"use,omitempty"`
	PartSerial string                  `json:"part_serial,omitempty"`
	// Decision is true if an operator has given the label, and no engineer has chosen or changed the image.
	Decision bool `json:"decision,omitempty"`
}

func (it testItem) path() string { return fmt.Sprintf("test-set/%s.%s", it.ID, it.Image.Format) }

func fromItem(it inspection.TestItem) testItem {
	it.Image.Ref = ""
	it.Image.Node = ""
	return testItem{
		ID:         it.ID,
		Kind:       it.Kind,
		File:       it.File,
		Image:      it.Image,
		Class:      it.Class,
		Boxes:      it.Boxes,
		Decided:    it.Decided,
		Classes:    it.Classes,
		PartLabels: it.PartLabels,
		View:       it.Frame.View,
		Reference:  it.Frame.Reference,
		Serial:     it.Frame.Serial,
		Lot:        it.Frame.Lot,
		LocalTime:  it.Frame.LocalTime,
		Expiry:     it.Frame.Expiry,
		Use:        it.Use,
		PartSerial: it.Serial,
		Decision:   it.FromProduction() && !it.Pinned,
	}
}

func (it testItem) toItem() inspection.TestItem {
	frame := inspection.Frame{View: it.View, Reference: it.Reference, Serial: it.Serial, Lot: it.Lot}
	frame.LocalTime = it.LocalTime
	frame.Expiry = it.Expiry
	var result inspection.ResultID
	if it.File == "" {
		result = inspection.ResultID(it.ID)
	}
	return inspection.TestItem{
		ID:      it.ID,
		Result:  result,
		Pinned:  !it.Decision,
		Kind:    it.Kind,
		File:    it.File,
		Class:   it.Class,
		Boxes:   it.Boxes,
		Decided: it.Decided,
		Classes: it.Classes,
		Frame:   frame,
		Use:     it.Use,
		Serial:  it.PartSerial,

		PartLabels: it.PartLabels,
	}
}

func (it testItem) validate() error {
	if !isLabelled(it.toItem()) || strings.ContainsRune(it.File, 0) {
		return damaged("a test image has the kind %.40q and the name %.80q", it.Kind, it.File)
	}
	for _, l := range it.Classes {
		err := errors.Join(inspection.ValidName("region", l.Region), inspection.ValidClassName(l.Name))
		if err != nil || l.Number < 1 || l.Number > inspection.MaxClassNumber {
			return damaged("region %.80q of a test image has the class %.80q, number %d", l.Region, l.Name, l.Number)
		}
	}
	if !it.Use.Valid() {
		return damaged("a test image has the use %.40q", it.Use)
	}
	return errors.Join(
		it.PartLabels.Validate(),
		api.ValidateID(inspection.ResultID(it.ID)),
		inspection.ValidName("class", it.Class),
		inspection.ValidName("view", it.View),
		inspection.ValidName("reference", it.Reference),
		inspection.ValidName("serial", it.Serial),
		inspection.ValidName("part_serial", it.PartSerial),
		inspection.ValidName("lot", it.Lot),
	)
}

func templatePath(name string) string { return "templates/" + name }

func modelPath(m inspection.ModelSelector, file string) string {
	return fmt.Sprintf("models/%s/%s/%s", m.Name, m.Version, file)
}

// withoutEvidence strips the validation results from a model's manifest, because they do not apply under another
// plant's lighting. The model itself is unchanged. It returns the new manifest and the names of the model's files.
func withoutEvidence(text []byte) (_ []byte, files []string, _ error) {
	m, err := models.ParseManifest(models.ManifestFile, text)
	if err != nil || len(m.Training.Images) == 0 {
		return text, m.Files(), err
	}
	m.Training.FoundHeldOut = 0
	m.Training.HeldOut = models.HeldOut{}
	for i := range m.Training.Images {
		m.Training.Images[i].Independent = false
	}
	text, err = models.WithTraining(text, m.Training)
	return text, m.Files(), err
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: the file is damaged, or no product archive (%s): export the product again",
		inspection.ErrInvalid, fmt.Sprintf(format, args...))
}

var errTooLarge = fmt.Errorf("%w: the archive has more than 1 GiB: export the product without its test set",
	inspection.ErrRefused)

// reader reads an archive's entries by name. Entry names are never used as paths on disk.
type reader struct {
	entries map[string]*zip.File
	unread  map[string]bool
}

// meteredFile is an io.ReaderAt that fails once its byte allowance is used up.
type meteredFile struct {
	io.ReaderAt
	left int64
}

func (f *meteredFile) ReadAt(p []byte, offset int64) (int, error) {
	if f.left -= int64(len(p)); f.left < 0 {
		return 0, errors.New("it has too many entries")
	}
	return f.ReaderAt.ReadAt(p, offset)
}

func newReader(file io.ReaderAt, size int64) (*reader, error) {
	metered := &meteredFile{file, maxIndexBytes}
	z, err := zip.NewReader(metered, size)
	if err != nil {
		return nil, damaged("%v", err)
	}
	metered.left = math.MaxInt64
	r := &reader{entries: map[string]*zip.File{}, unread: map[string]bool{}}
	left := uint64(maxBytes)
	for _, e := range z.File {
		switch {
		case e.Mode().IsDir():
			continue
		case r.unread[e.Name] || !e.Mode().IsRegular():
			return nil, damaged("%.80q occurs twice, or is no plain file", e.Name)
		case e.UncompressedSize64 > left:
			return nil, errTooLarge
		}
		left -= e.UncompressedSize64
		r.entries[e.Name] = e
		r.unread[e.Name] = true
	}
	return r, nil
}

// read returns the content of the named ZIP entry, and fails if the entry is larger than `limit` bytes. Package zip
// verifies the entry's stated size and CRC.
func (r *reader) read(name string, limit int64) ([]byte, error) {
	e := r.entries[name]
	switch {
	case e == nil:
		return nil, damaged("%.120q is missing", name)
	case e.UncompressedSize64 > uint64(limit):
		return nil, damaged("%.120q has more than %d bytes", name, limit)
	}
	delete(r.unread, name)
	data := bytes.NewBuffer(make([]byte, 0, e.UncompressedSize64+bytes.MinRead))
	body, err := e.Open()
	if err == nil {
		defer body.Close()
		_, err = data.ReadFrom(body)
	}
	if err != nil {
		return nil, damaged("%.120q: %v", name, err)
	}
	return data.Bytes(), nil
}

// writer writes an archive. It stores the first error, and ignores all writes after that.
type writer struct {
	zip  *zip.Writer
	size int
	err  error
}

// add writes an entry without compression, because images and model weights compress poorly and the CPU is needed for
// inspection.
func (w *writer) add(name string, data []byte, readErr error) {
	if w.size += entrySize(name, len(data)); w.size > maxBytes {
		readErr = errTooLarge
	}
	if w.err = cmp.Or(w.err, readErr); w.err != nil {
		return
	}
	var entry io.Writer
	if entry, w.err = w.zip.CreateHeader(&zip.FileHeader{Name: name, Modified: time.Now()}); w.err == nil {
		_, w.err = entry.Write(data)
	}
}

// entrySize returns an upper limit for the bytes that an entry with `size` bytes of data adds to the archive.
func entrySize(name string, size int) int {
	const headers = 256
	return size + 2*len(name) + headers
}
