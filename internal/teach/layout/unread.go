package layout

import (
	"maps"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
)

// beside returns the XML, JSON and CSV files beside the arguments, where a tool may have put their annotations. Those
// are the files in the folders from each argument up to its parent or the root of its export, and in the subfolders
// there that have no images of their own.
func (r *reader) beside() []string {
	if r.besideFiles != nil {
		return r.besideFiles
	}
	var above, subfolders []string
	for _, a := range r.args {
		top := filepath.Dir(a.dir())
		if root := exportRoot(a.dir()); isWithin(top, root) {
			top = root
		}
		above = append(above, foldersDown(top, a.dir())...)
	}
	slices.Sort(above)
	r.besideFiles = []string{}
	for _, dir := range slices.Compact(above) {
		r.besideFiles = append(r.besideFiles, r.filesIn(dir, tableExtensions...)...)
		for _, name := range r.entriesOf(dir).Folders {
			if !strings.HasPrefix(name, ".") {
				subfolders = append(subfolders, filepath.Join(dir, name))
			}
		}
	}
	for _, dir := range subfolders {
		for _, folder := range append(r.mirrorsIn(dir), dir) {
			if found := r.filesIn(folder, tableExtensions...); len(found) > 0 && len(r.imagesIn(folder)) == 0 {
				r.besideFiles = append(r.besideFiles, found...)
			}
		}
	}
	return r.besideFiles
}

// mirrorsIn returns the subfolders of dir that are named like an argument, as Annotations/train is like images/train.
func (r *reader) mirrorsIn(dir string) (mirrors []string) {
	for _, name := range r.entriesOf(dir).Folders {
		if slices.ContainsFunc(r.args, func(a *argument) bool { return filepath.Base(a.dir()) == name }) {
			mirrors = append(mirrors, filepath.Join(dir, name))
		}
	}
	return mirrors
}

var tableExtensions = []string{".xml", ".json", ".jsonl", ".ndjson", ".csv", ".tsv"}

// unreadAnnotation returns a file that seems to annotate some of the images in a form or a place that this package does
// not read, such as VIA's JSON or Roboflow's CSV, or "". The images lie in one folder.
func (r *reader) unreadAnnotation(images []*Image) string {
	for _, file := range slices.Concat(slices.Sorted(maps.Keys(r.others)), r.beside()) {
		if r.others[file] || !hasExt(file, tableExtensions...) && !hasExt(file, ".txt") {
			continue
		}
		data, _ := r.src.ReadFile(file)
		switch {
		case filepath.Dir(file) == filepath.Dir(images[0].Path) && annotationName.MatchString(filepath.Base(file)):
			return file
		case hasExt(file, ".txt"): // YOLO files may lie in a folder whose name does not match that of the images.
			if yoloLine.Match(inspection.PlainText(data)) {
				return file
			}
		case !isOwnFile(file, data) && isMentioned(file, data, images):
			return file
		}
	}
	if parent := filepath.Dir(filepath.Dir(images[0].Path)); isImagesFolder(filepath.Base(parent)) {
		return r.subfolder(filepath.Dir(parent), "labels")
	}
	return ""
}

// annotationName matches the files that annotate their folder even if they name its images in a way of their own.
var annotationName = regexp.MustCompile(`(?i)^_?(annotations\..*|classes\.csv|labels\.csv)$`)

// ownWords matches what only Assay's answers, reports and exports contain.
var ownWords = regexp.MustCompile(
	`\b(result_id|resultId|part_id|partId|image_auroc|VERDICT_[A-Z]+|TEST_KIND_[A-Z]+)\b|` +
		`"(testSet|test_set|collection)":`,
)

// isOwnFile reports whether a file is a table of frames, or was written by Assay. Neither labels an image.
func isOwnFile(file string, data []byte) bool {
	if filepath.Base(file) == files.FramesCSV || ownWords.Match(inspection.PlainText(data)) {
		return true
	}
	// A table with only the column file may be a list of the bad parts.
	_, columns, err := files.ReadFramesCSV(data)
	return err == nil && len(columns) > 1
}

// isMentioned reports whether a file has the name of one of the images, or mentions one. A name without its extension
// counts only if chance cannot explain it: if it has letters and digits, or if a table has most of the names.
func isMentioned(file string, data []byte, images []*Image) bool {
	words := namesIn(data)
	stems := 0
	for _, im := range images {
		name := strings.ToLower(filepath.Base(im.Path))
		stem := files.Stem(name)
		isSidecar := !hasExt(file, ".csv", ".tsv") &&
			slices.Contains([]string{stem, name}, strings.ToLower(stemOf(file)))
		isDistinctive := strings.ContainsFunc(stem, unicode.IsLetter) && strings.ContainsFunc(stem, unicode.IsDigit)
		if words[name] || isSidecar || words[stem] && isDistinctive {
			return true
		}
		if words[stem] {
			stems++
		}
	}
	return hasExt(file, ".csv", ".tsv") && 2*stems > len(images)
}

var (
	jsonEscape = regexp.MustCompile(`(\\u[[:xdigit:]]{4})+`)
	// uploadPrefix is what Label Studio puts before the name of an uploaded file.
	uploadPrefix = regexp.MustCompile(`^[[:xdigit:]]{8}-`)
)

// namesIn returns the texts in a file that could be file names, in lower case and without their folders.
func namesIn(data []byte) map[string]bool {
	text := jsonEscape.ReplaceAllStringFunc(string(inspection.PlainText(data)), func(escaped string) string {
		plain, _ := strconv.Unquote(`"` + escaped + `"`)
		return plain
	})
	names := map[string]bool{}
	isDelimiter := func(c rune) bool { return strings.ContainsRune("\"'<>/\\,;=?\t\r\n", c) }
	for name := range strings.FieldsFuncSeq(strings.ToLower(text), isDelimiter) {
		if plain, err := url.PathUnescape(name); err == nil {
			name = plain
		}
		if name = strings.TrimSpace(name); len(name) <= maxFileName {
			names[name] = true
			names[uploadPrefix.ReplaceAllString(name, "")] = true
		}
	}
	return names
}

// maxFileName is the limit of most file systems, in bytes.
const maxFileName = 255
