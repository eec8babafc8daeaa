package api

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/scratch"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Limits of one FileUpload.
const (
	maxLabelledFiles = 1000
	maxLabelledBytes = 1 << 30
	maxLabelledBoxes = 256 // per file
)

// FileUpload collects labelled images. They are spooled to disk, so that an upload does not take memory from
// inspection.
type FileUpload struct {
	spool         *scratch.File
	maxImageBytes int64
	Files         []inspection.LabelledFile
	ends          []int64 // end offset of each file in spool
	// start is the offset in spool at which the last file begins, and size is the total size of spool.
	start, size int64
}

// NewFileUpload returns an empty upload, which the caller must close.
func NewFileUpload(maxImageBytes int64) (*FileUpload, error) {
	spool, err := scratch.NewFile(os.TempDir())
	return &FileUpload{spool: spool, maxImageBytes: maxImageBytes}, err
}

// Size returns the total size of the uploaded files, in bytes.
func (u *FileUpload) Size() int64 { return u.size }

// Close deletes the files.
func (u *FileUpload) Close() { u.spool.Close() }

// uploadMessage is one message of an upload stream. It contains the upload's header, the description of a new file, or
// a chunk of the current file.
type uploadMessage[Header any] interface {
	GetHeader() Header
	GetFile() *assayv1.LabelledFile
	GetChunk() []byte
}

// ReceiveUpload reads a whole upload stream, stores the files in u, and returns the stream's header message.
func ReceiveUpload[H comparable, M uploadMessage[H]](u *FileUpload, recv func() (M, error)) (header H, _ error) {
	var none H
	for {
		m, err := recv()
		switch {
		case errors.Is(err, io.EOF):
			return header, nil
		case err != nil:
		case m.GetHeader() != none && header == none:
			header = m.GetHeader()
		case m.GetFile() != nil && header != none:
			err = u.Begin(m.GetFile())
		default:
			_, err = u.Write(m.GetChunk())
		}
		if err != nil {
			return none, err
		}
	}
}

// Write appends bytes to the file that was most recently started with Begin.
func (u *FileUpload) Write(chunk []byte) (int, error) {
	switch n := int64(len(chunk)); {
	case n == 0 || len(u.Files) == 0:
		return 0, fmt.Errorf("%w: a message is out of order: send the header, then each file and its chunks",
			inspection.ErrInvalid)
	case u.size+n > maxLabelledBytes:
		return 0, fmt.Errorf("%w: the files have more than 1 GiB: send them in several rounds", inspection.ErrInvalid)
	case u.size+n-u.start > u.maxImageBytes:
		return 0, fmt.Errorf("%w: %s has more than %d bytes: give images as the camera sends them",
			inspection.ErrInvalid, u.Files[len(u.Files)-1].Name, u.maxImageBytes)
	}
	u.size += int64(len(chunk))
	u.ends[len(u.ends)-1] = u.size
	return u.spool.Write(chunk)
}

// Begin starts the next file. If f states no format, the file is converted as a camera client would convert it.
// The error wraps ErrInvalid.
func (u *FileUpload) Begin(f *assayv1.LabelledFile) error {
	if len(u.Files) == maxLabelledFiles || len(f.GetBoxes()) > maxLabelledBoxes {
		return fmt.Errorf("%w: too many files or boxes: give at most %d files with %d boxes each",
			inspection.ErrInvalid, maxLabelledFiles, maxLabelledBoxes)
	}
	if err := errors.Join(
		inspection.ValidName("class", f.GetClass()),
		inspection.ValidName("serial", f.GetSerial()),
	); err != nil {
		return err
	}
	if len(f.GetPath()) > maxPathBytes || strings.ContainsRune(f.GetPath(), 0) {
		return fmt.Errorf("%w: the path of %.80q is not valid: give at most %d bytes, or none",
			inspection.ErrInvalid, f.GetName(), maxPathBytes)
	}
	im := inspection.Image{
		Format:      proto.ToImageFormat(f.GetFormat()),
		PixelFormat: inspection.PixelFormat(f.GetPixelFormat()),
		Width:       int(f.GetWidth()),
		Height:      int(f.GetHeight()),
		Stride:      int(f.GetStride()),
	}
	index := len(u.Files)
	start := u.size
	readBytes := func() ([]byte, error) {
		data := make([]byte, u.ends[index]-start)
		_, err := u.spool.ReadAt(data, start)
		return data, err
	}
	file := inspection.LabelledFile{
		Name:      inspection.TruncateDetail(f.GetName()),
		Defective: f.GetDefective(),
		Class:     f.GetClass(),
		Serial:    f.GetSerial(),
		Path:      f.GetPath(),
		Read: func() (inspection.Image, error) {
			if im.Format == inspection.FormatUnknown {
				return formats.File{Read: readBytes, MaxBytes: u.maxImageBytes}.Image()
			}
			data, err := readBytes()
			read := im
			read.Data = inspection.NewBuffer(nil, data)
			return read, err
		},
	}
	for _, b := range f.GetBoxes() {
		file.Boxes = append(file.Boxes, proto.ToBox(b))
	}
	u.start = start
	u.ends = append(u.ends, start)
	u.Files = append(u.Files, file)
	return nil
}

// maxPathBytes is the longest path that Linux allows.
const maxPathBytes = 4096
