// Package gerber renders a circuit board's design file (Gerber format, revision 2024.05) as a template image. The
// external program gerbv does the drawing. The package parses the file for only two purposes: to measure the board's
// outline, and to refuse features that gerbv 2.9.6 draws wrongly. It does not need a node.
package gerber

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// file is a parsed Gerber file. It contains nothing that the renderer, gerbv, is known to draw wrongly.
type file struct {
	// commands lists the file's commands, stripped of delimiters and white space. An extended command keeps its leading
	// %. A whole macro counts as one command.
	commands []string
	// negative is true if the file has the attribute FilePolarity,Negative. The file's shapes then show where there is
	// no copper.
	negative bool
}

var (
	// identityTransform matches transformations that change nothing.
	identityTransform = regexp.MustCompile(`^%(LMN|LS0*1(\.0*)?|(LR|IR)[-+]?(0*|360)(\.0*)?|IPPOS|ASAXBY|` +
		`(MI|OF)([AB][-+]?[0.]+)*|SF([AB]0*1(\.0*)?)*)$`)
	apertureDefinition = regexp.MustCompile(`^%ADD0*(\d+)([^,]+),?(.*)$`)
	apertureSelection  = regexp.MustCompile(`^(?:G54)?D0*([1-9]\d+)$`)
	// endOfFile matches the end-of-file command M02 and the deprecated form M00. Some tools, such as P-CAD, append the
	// command to the last drawing operation, so group 1 captures that operation.
	endOfFile = regexp.MustCompile(`^((?:[GXYIJD][-+]?[\d.]+)*)M0?[02]$`)
	drawing   = regexp.MustCompile(`^(?:[GXYIJ][-+]?[\d.]+)*D0?[13]$`)
)

func readFile(path string) (*file, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	f, err := parse(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return f, nil
}

func parse(text string) (*file, error) {
	commands, err := commandsUntilEnd(split(text))
	if err != nil {
		return nil, err
	}
	f := &file{commands: commands}
	macros := map[string]string{}
	apertures := map[string]bool{}
	for _, c := range f.commands {
		switch code := c[:min(3, len(c))]; code {
		// Look for the polarity attribute. Files that do not use Gerber X2 put attributes in comments (G04).
		case "%TF", "G04":
			f.negative = f.negative || c == "%TF.FilePolarity,Negative" || c == "G04#@!TF.FilePolarity,Negative"
		case "%AM":
			name, body, _ := strings.Cut(c[3:], "*")
			macros[name] = body
		case "%AD":
			m := apertureDefinition.FindStringSubmatch(c)
			if m == nil {
				return nil, fmt.Errorf("%.40q is no aperture definition: export the file again", c)
			}
			if err := checkMacro(macros[m[2]], m[3]); err != nil {
				return nil, fmt.Errorf("aperture D%s, macro %s: %w", m[1], m[2], err)
			}
			apertures[m[1]] = true
		default:
			if err := checkCommand(code, c, apertures); err != nil {
				return nil, err
			}
		}
	}
	return f, nil
}

// commandsUntilEnd returns the commands up to the file's end marker, which it normalises to M02.
func commandsUntilEnd(all []string) (commands []string, _ error) {
	hasFormat := false
	for i, c := range all {
		hasFormat = hasFormat || strings.HasPrefix(c, "%FS")
		end := endOfFile.FindStringSubmatch(c)
		switch {
		case end == nil || strings.HasPrefix(c, "G04"):
			commands = append(commands, c)
		case !hasFormat: // ignore an end marker that comes before the format command
		case slices.ContainsFunc(all[i+1:], drawing.MatchString):
			return nil, fmt.Errorf("it goes on drawing after its end (%s): export one layer per file", c)
		default:
			return append(commands, end[1], "M02"), nil
		}
	}
	if !hasFormat {
		return nil, errors.New("no %FS command, so this is no Gerber file: export the layer as Gerber X2 or RS-274X")
	}
	return nil, errors.New("no M02 or M00 at the end, so the file is cut short: copy or export it again")
}

func checkCommand(code, command string, apertures map[string]bool) error {
	switch code {
	case "%AB":
		return errors.New("gerbv draws block apertures (%AB) wrongly: export the layer flattened")
	case "%LM", "%LR", "%LS":
		if !identityTransform.MatchString(command) {
			return fmt.Errorf("gerbv draws aperture transformations (%s) wrongly: export the layer flattened", command)
		}
	case "%IP", "%IR", "%MI", "%OF", "%SF", "%AS", "%IF":
		if !identityTransform.MatchString(command) {
			return fmt.Errorf("%s is deprecated, and changes the layer against its outline: export it as Gerber X2",
				command)
		}
	}
	if m := apertureSelection.FindStringSubmatch(command); m != nil && !apertures[m[1]] {
		return fmt.Errorf("aperture D%s is not defined: export the layer with embedded apertures", m[1])
	}
	return nil
}

func split(text string) (commands []string) {
	text = strings.Join(strings.Fields(string(inspection.PlainText([]byte(text)))), "")
	for text != "" {
		var command string
		if text[0] != '%' {
			command, text, _ = strings.Cut(text, "*")
			commands = append(commands, command)
			continue
		}
		command, text, _ = strings.Cut(text[1:], "%")
		if strings.HasPrefix(command, "AM") {
			commands = append(commands, "%"+command)
			continue
		}
		for word := range strings.SplitSeq(strings.TrimSuffix(command, "*"), "*") {
			commands = append(commands, "%"+word)
		}
	}
	return commands
}

// macroComment matches a macro's comment primitive.
var macroComment = regexp.MustCompile(`\*0[^*]*`)

// geometry returns the Gerber text to pass to gerbv, without comments and attributes. Attributes are removed because
// gerbv 2.9.6 prints a critical message for each one, and these messages would hide real warnings.
func (f *file) geometry() (text []byte) {
	for _, c := range f.commands {
		switch {
		case c == "", strings.HasPrefix(c, "%T"), strings.HasPrefix(c, "G04"), identityTransform.MatchString(c):
		case strings.HasPrefix(c, "%AM"):
			text = append(text, strings.ReplaceAll(macroComment.ReplaceAllString(c, ""), "*", "*\n")+"%\n"...)
		case c[0] == '%':
			text = append(text, c+"*%\n"...)
		default:
			text = append(text, c+"*\n"...)
		}
	}
	return text
}
