package recipe

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/assay-vision/assay/inspection"
)

// file is what the scans remember of one recipe file.
type file struct {
	seen    stamp  // at the scan before
	settled bool   // what it said then was read after it had been quiet
	name    string // the recipe that it states, as last taken
	folder  string // its reference folder, as last read
	fault   string
	rival   string // the file that states the recipe claim, which this one would state too
	claim   string
	proved  int // template whose content is looked at next, by its place among the recipe's
}

// stamp changes when a recipe's text does, and when its templates do as far as names, sizes and times can tell: see
// changed.
type stamp [sha256.Size]byte

// stampOf takes the stamp of a recipe file and of the pictures of its reference folder (none when empty). What cannot
// be looked at is a state like any other: reading it will say why.
func stampOf(path, folder string) stamp {
	h := sha256.New()
	add := func(info os.FileInfo, err error) {
		if err != nil {
			write(h, err.Error())
			return
		}
		write(h, fmt.Sprint(info.Name(), info.Size(), info.ModTime().UnixNano(), info.Mode()))
	}
	add(os.Stat(path))
	if text, err := readYAML(path); err != nil {
		write(h, err.Error())
	} else {
		write(h, string(text)) // systems with fixed dates (Nix, OSTree, image layers) change a file and not its time
	}
	if folder != "" {
		root, pictures, err := openFolder(filepath.Dir(path), folder)
		if err != nil {
			write(h, err.Error())
		} else {
			for _, p := range pictures {
				write(h, p)
				add(root.Stat(p))
			}
			if err := root.Close(); err != nil && !errors.Is(err, os.ErrClosed) {
				write(h, err.Error())
			}
		}
	}
	return stamp(h.Sum(nil))
}

// provedBytes is how much of a recipe's templates is read at one scan to see whether their content changed. Most have
// less; larger sets are read in turn.
const provedBytes = 4 << 20

// changed reports whether a template of r has another content than when r was read. It looks at some of them, and the
// next time at others.
func (s *file) changed(r *inspection.Recipe) bool {
	templates := Templates(r)
	for read, n := 0, 0; n < len(templates) && read < provedBytes; n++ {
		t := templates[s.proved%len(templates)]
		data, err := os.ReadFile(t.Path)
		if err != nil {
			return true // reading the recipe will say why
		}
		if sha := sha256.Sum256(data); hex.EncodeToString(sha[:]) != t.Digest {
			return true
		}
		read += len(data)
		s.proved++
	}
	return false
}
