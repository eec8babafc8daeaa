package upload

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/teach/layout"
)

// LabelsHelp explains where the labels come from, for the help of a command.
const LabelsHelp = `An image is good or bad only if one of these says so:

  --good, --bad    name folders or files, and settle any layout
  a folder's name  good, ok, pass or normal; defect, bad, ng or nok. Any other folder beside good/
                   is a class of defects
  annotations      COCO, YOLO, Pascal VOC, LabelMe, CVAT's XML, or masks as in ground_truth/. An
                   image with a defect's box is bad, any other listed image is good, and the rest
                   are left out

Subsets such as val or test are reserved for testing. A ZIP file is read like a folder.`

// Labels contains the flags --good and --bad of a command.
type Labels struct {
	Good, Bad []string
	cmd       *cobra.Command
}

// Register adds the flags to cmd.
func (l *Labels) Register(cmd *cobra.Command) {
	l.cmd = cmd
	cmd.Flags().
		StringArrayVar(&l.Good, "good", nil, "a folder or an image of good parts, whatever its name (repeatable)")
	cmd.Flags().StringArrayVar(&l.Bad, "bad", nil, "a folder or an image of bad parts, whatever its name (repeatable)")
}

// AreGiven reports whether one of the flags is set.
func (l *Labels) AreGiven() bool { return len(l.Good)+len(l.Bad) > 0 }

// Read labels the images under req.Paths and under the flags' paths. A refusal is a usage error, and ends with the
// command that would work.
func (l *Labels) Read(req layout.Request) (layout.Set, error) {
	req.Good = l.Good
	req.Bad = l.Bad
	disk, err := Open(slices.Concat(req.Paths, l.Good, l.Bad))
	if err != nil {
		return layout.Set{}, err
	}
	set, err := layout.Label(disk, req)
	if unlabelled, ok := errors.AsType[*layout.UnlabelledError](err); ok {
		return set, fmt.Errorf("%w: %w, so nothing was added. %s", usage.Err, err, l.remedy(unlabelled.Paths))
	}
	return set, AsUsage(err)
}

// Open returns the source for the paths of a command, on which a ZIP file is a folder until the command ends.
func Open(paths []string) (layout.Disk, error) {
	disk, err := layout.OpenArchives(paths...)
	cobra.OnFinalize(disk.Close)
	return disk, AsUsage(err)
}

// AsUsage turns a refusal of package layout into a usage error.
func AsUsage(err error) error {
	if !errors.Is(err, inspection.ErrInvalid) {
		return err
	}
	return fmt.Errorf("%w: %s", usage.Err, strings.TrimPrefix(err.Error(), inspection.ErrInvalid.Error()+": "))
}

// remedy proposes commands that give the paths a label. It takes a path for good only if its name suggests that.
func (l *Labels) remedy(paths []string) string {
	isFile := func(path string) bool {
		isDir, _ := layout.Disk{}.IsDir(path)
		return !isDir
	}
	if len(paths) == 1 || !slices.ContainsFunc(paths, func(path string) bool { return !isFile(path) }) {
		return fmt.Sprintf("Say what the images show.\nFor good parts:\n  %s\nFor bad parts:\n  %s",
			l.command(paths, func(string) bool { return true }), l.command(paths, func(string) bool { return false }))
	}
	return "Give each folder --good or --bad. This command guesses from the names, so check it first:\n  " +
		l.command(paths, layout.SeemsGood) +
		"\nIf each folder shows one kind of part, teach a classifier with 'assay teach --classes' instead."
}

// command returns the running command, with --good or --bad for each of the paths.
func (l *Labels) command(paths []string, isGood func(path string) bool) string {
	words := []string{l.cmd.CommandPath()}
	l.cmd.Flags().Visit(func(f *pflag.Flag) {
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, value := range values {
			switch {
			case f.NoOptDefVal == "":
				words = append(words, "--"+f.Name, Quote(value))
			case f.NoOptDefVal == value:
				words = append(words, "--"+f.Name)
			default:
				words = append(words, "--"+f.Name+"="+Quote(value))
			}
		}
	})
	var disk layout.Disk
	for _, arg := range l.cmd.Flags().Args() {
		isReplaced := slices.ContainsFunc(paths, func(path string) bool {
			_, err := disk.IsDir(arg)
			return err == nil && (disk.Abs(path) == disk.Abs(arg) || isFileIn(arg, disk.Abs(path)))
		})
		if !isReplaced {
			words = append(words, Quote(arg))
		}
	}
	for _, path := range paths {
		words = append(words, map[bool]string{true: "--good", false: "--bad"}[isGood(path)], Quote(path))
	}
	return strings.Join(words, " ")
}

func isFileIn(path, dir string) bool {
	isDir, _ := layout.Disk{}.IsDir(path)
	return !isDir && filepath.Dir(layout.Disk{}.Abs(path)) == dir
}

var plainWord = regexp.MustCompile(`^[\pL\pN_@%+=:,./-]+$`)

// Quote returns text as one word of a shell's command.
func Quote(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// PrintFolders prints each folder with its label and its number of images. A folder with annotations may have a line for
// its good images and another for its bad ones. With `classes`, the label is the class of a classifier.
func PrintFolders(out io.Writer, set layout.Set, classes bool) {
	type row struct{ folder, label string }
	var rows []row
	images, boxes := map[row]int{}, map[row]int{}
	for _, im := range set.Images {
		r := row{im.Folder, "good"}
		switch {
		case classes:
			r.label = "class " + im.Class
		case im.Bad && im.Class != "":
			r.label = "bad (" + im.Class + ")"
		case im.Bad:
			r.label = "bad"
		}
		if im.Reserved {
			r.label += ", reserved for testing"
		}
		if images[r]++; images[r] == 1 {
			rows = append(rows, r)
		}
		boxes[r] += len(im.Boxes)
	}
	if len(rows) == 0 {
		return
	}
	slices.SortFunc(
		rows,
		func(a, b row) int { return strings.Compare(a.folder+"\x00"+a.label, b.folder+"\x00"+b.label) },
	)
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "FOLDER\tLABEL\tIMAGES\tBOXES")
	for _, r := range rows {
		fmt.Fprintf(w, "%s\t%s\t%d\t%d\n", cli.OneLine(r.folder), cli.OneLine(r.label), images[r], boxes[r])
	}
	_ = w.Flush()
}
