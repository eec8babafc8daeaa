package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/formats"
)

// FramesCSV is the name of the optional metadata file in a folder of images.
const FramesCSV = "frames.csv"

// NotInTable is the SkippedFile.Reason for an image that the folder's frames.csv does not list.
const NotInTable = "no row in the table of frames"

// FolderConfig says which images a Folder yields.
type FolderConfig struct {
	// Dir is the folder of the images.
	Dir string
	// Files lists the paths of individual images to read instead of a folder.
	Files []string
	// CSV is the path of a CSV file whose rows select the images and set their order; see ReadFramesCSV. If empty,
	// frames.csv in Dir is used if it exists.
	CSV string
	// Recursive includes the images in sub-folders that are not hidden. A CSV row may refer to a sub-folder even
	// without this option.
	Recursive bool
	// NoSerial disables the use of file names as serials. By default, a file's name without folder and extension is the
	// serial, unless the CSV has a serial column.
	NoSerial bool
	// MaxBytes limits the size of a file and of its decoded pixels. A larger image causes an ErrAcquisition. 0 means 64
	// MiB.
	MaxBytes int64
	// Levels converts images with more than 8 bits per sample to 8 bits. A CSV row may override it. Without levels,
	// such an image causes an ErrAcquisition.
	Levels formats.Levels
	// Warn receives warnings from decoding the images, and about the fields of a frames.csv.
	Warn func(message string)
}

// Folder is a camera.Source that reads each image in a folder once. The images come in natural order (board2 before
// board10), or in the order given by a frames.csv. Each file's format is detected from its content.
// Next returns ErrAcquisition for a file that is unreadable, too large or missing. The Skipped method lists the files
// that are left out.
type Folder struct {
	dir      string
	maxBytes int64
	levels   formats.Levels
	warn     func(string)
	items    []folderItem
	skipped  []SkippedFile
	next     int
	closed   bool
}

type folderItem struct {
	// file is the image's path relative to Folder.dir.
	file       string
	frame      inspection.Frame
	nameSerial bool // take the serial from the file's name
	levels     formats.Levels
	rowErr     error // rowErr says why the image's CSV row is faulty.
}

// NewFolder lists the images and returns a Folder that reads them. It fails if there are no images, or if the CSV has no
// valid row, and then lists the rows' faults. Otherwise a faulty row costs only its own image, for which Next returns
// ErrAcquisition.
func NewFolder(cfg FolderConfig) (*Folder, error) {
	maxBytes, err := checkMaxBytes(cfg.MaxBytes)
	if err != nil {
		return nil, err
	}
	f := &Folder{dir: cfg.Dir, maxBytes: maxBytes, levels: cfg.Levels, warn: cfg.Warn}
	if len(cfg.Files) > 0 {
		if err := f.addFiles(cfg); err != nil {
			return nil, err
		}
		return f, nil
	}
	if err := checkFolder(cfg.Dir); err != nil {
		return nil, err
	}
	table := cfg.CSV
	if table == "" {
		table = filepath.Join(cfg.Dir, FramesCSV)
		if _, err := os.Stat(table); errors.Is(err, fs.ErrNotExist) {
			table = ""
		}
	}
	listing, err := List(f.dir, cfg.Recursive)
	if err != nil {
		return nil, err
	}
	found := listing.Images
	f.skipped = listing.NotRead()
	if table != "" {
		if err := f.readTable(table, cfg.NoSerial, found); err != nil {
			return nil, err
		}
		return f, nil
	}
	for _, file := range found {
		f.items = append(f.items, folderItem{file: file, nameSerial: !cfg.NoSerial})
	}
	if len(f.items) == 0 {
		leftOut := strings.Join(append([]string{""}, Summarize(f.skipped)...), "\nleft out: ")
		return nil, fmt.Errorf("%w: no images in %s: check the path, or look into its sub-folders too (--recursive)%s",
			inspection.ErrNotFound, f.dir, leftOut)
	}
	return f, nil
}

// addFiles adds the files of cfg.Files.
func (f *Folder) addFiles(cfg FolderConfig) error {
	if cfg.Dir != "" || cfg.CSV != "" {
		return fmt.Errorf(
			"%w: a table of frames does not apply to single files: name a folder to use a table of frames",
			inspection.ErrInvalid,
		)
	}
	for _, file := range cfg.Files {
		switch info, err := os.Stat(file); {
		case err != nil:
			return fmt.Errorf("%w: check the path of the image", err)
		case info.IsDir():
			return fmt.Errorf("%w: %s is a folder: name one folder, or files alone", inspection.ErrInvalid, file)
		}
		f.items = append(f.items, folderItem{file: file, nameSerial: !cfg.NoSerial})
	}
	return nil
}

// Only returns a new Folder that has only the rows for the image with the given path, which begins with FolderConfig.Dir.
func (f *Folder) Only(path string) *Folder {
	only := &Folder{dir: f.dir, maxBytes: f.maxBytes, levels: f.levels, warn: f.warn}
	for _, item := range f.items {
		if filepath.Base(item.file) == filepath.Base(path) && f.path(item.file) == path {
			only.items = append(only.items, item)
		}
	}
	return only
}

// Skipped returns the files and sub-folders that will not be read, with the reasons.
func (f *Folder) Skipped() []SkippedFile { return f.skipped }

// NeedsRecipe reports whether a default recipe is needed, because some image has no recipe from a CSV row.
func (f *Folder) NeedsRecipe() bool {
	return slices.ContainsFunc(f.items, func(i folderItem) bool {
		return i.frame.Recipe == "" && i.rowErr == nil
	})
}

// readTable adds an item for each row of a CSV file. Images in imageNames without a row are recorded as skipped.
func (f *Folder) readTable(table string, noSerial bool, imageNames []string) error {
	file, err := os.ReadFile(table)
	if err != nil {
		return fmt.Errorf("open the table of frames: %w", err)
	}
	rows, columns, err := ReadFramesCSV(file)
	if err != nil {
		return fmt.Errorf("table of frames %s: %w", table, err)
	}
	if len(rows) == 0 {
		return fmt.Errorf(
			"%w: table of frames %s has a header and no rows: add a row for each image, "+
				"or remove the table to take the whole folder",
			inspection.ErrNotFound,
			table,
		)
	}
	fromName := !noSerial && !slices.Contains(columns, "serial")
	var problems errorList
	listed := map[string]bool{}
	for _, row := range rows {
		item := folderItem{
			file:       row.File,
			frame:      row.Frame,
			nameSerial: fromName && row.File != "",
			levels:     row.Levels,
			rowErr:     row.Err,
		}
		if err := f.checkRow(row); err != nil && row.Err == nil {
			item.rowErr = fmt.Errorf("line %d: %w", row.Line, err)
		}
		if item.rowErr != nil {
			problems.add(item.rowErr)
		}
		row.warnOfDroppedField(f.warn)
		f.items = append(f.items, item)
		listed[row.File] = true
	}
	if !slices.ContainsFunc(f.items, func(item folderItem) bool { return item.rowErr == nil }) {
		return fmt.Errorf("table of frames %s: %w", table, problems.err())
	}
	f.skipped = slices.DeleteFunc(f.skipped, func(s SkippedFile) bool { return listed[s.Name] })
	for _, name := range imageNames {
		if !listed[name] {
			f.skipped = append(f.skipped, SkippedFile{name, NotInTable})
		}
	}
	return nil
}

// checkRow checks that a row names a regular file inside the folder. Symbolic links are followed.
func (f *Folder) checkRow(row FrameRow) error {
	if !filepath.IsLocal(row.File) {
		return fmt.Errorf("%w: file %q leads out of %s: write paths that start in that folder and stay there",
			inspection.ErrInvalid, row.File, f.dir)
	}
	info, err := os.Stat(f.path(row.File))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf(
			"%w: file %q is not in %s: correct the name (names are case-sensitive) or delete the row",
			inspection.ErrNotFound, row.File, f.dir,
		)
	case err != nil:
		return fmt.Errorf("file %q: %w", row.File, err)
	case !info.Mode().IsRegular():
		return fmt.Errorf("%w: file %q is not a regular file: name an image", inspection.ErrInvalid, row.File)
	}
	return nil
}

func (f *Folder) path(file string) string {
	return filepath.Join(f.dir, filepath.FromSlash(file))
}

// Len returns the number of images, including unreadable ones.
func (f *Folder) Len() int { return len(f.items) }

// Next reads the next image.
func (f *Folder) Next(ctx context.Context) (camera.Acquisition, error) {
	if f.closed {
		return camera.Acquisition{}, fmt.Errorf("folder %s: %w", f.dir, inspection.ErrClosed)
	}
	if err := ctx.Err(); err != nil {
		return camera.Acquisition{}, err
	}
	if f.next == len(f.items) {
		return camera.Acquisition{}, io.EOF
	}
	item := f.items[f.next]
	f.next++
	acq := camera.Acquisition{Name: item.file, Frame: item.frame}
	if item.nameSerial {
		serial, err := serialFromName(item.file)
		if err != nil {
			return acq, f.itemError(item, err)
		}
		acq.Frame.Serial = serial
	}
	if item.rowErr != nil {
		return acq, f.itemError(item, faultyRow(item.rowErr))
	}
	image, info, err := readImage(f.path(item.file),
		formats.Options{Levels: cmp.Or(item.levels, f.levels), MaxBytes: f.maxBytes, Warn: f.warn})
	if info != nil {
		// If the CSV gives no capture time, use the file's modification time, so that an old file is not mistaken for a
		// new image.
		acq.Frame.CapturedAt = cmp.Or(acq.Frame.CapturedAt, info.ModTime())
	}
	if err != nil {
		return acq, f.itemError(item, err)
	}
	acq.Frame.Image = image
	return acq, nil
}

func faultyRow(err error) error {
	return fmt.Errorf("its row in the table of frames is faulty: %w", err)
}

func (f *Folder) itemError(item folderItem, err error) error {
	return &camera.AcquisitionError{Location: f.path(item.file), Err: err}
}

// Close ends the source.
func (f *Folder) Close() error {
	f.closed = true
	return nil
}

var (
	_ camera.Source = (*Folder)(nil)
	_ camera.Sized  = (*Folder)(nil)
)
