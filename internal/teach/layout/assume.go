package layout

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// assume labels the images of which nothing is known as the request allows, and refuses the request otherwise.
func (l *labeller) assume() error {
	l.skipStrays()
	byFolder := map[string][]*Image{}
	for _, im := range l.unlabelled {
		dir := cmp.Or(l.tableFor(im, im.arg.dir()), filepath.Dir(im.Path))
		byFolder[dir] = append(byFolder[dir], im)
	}
	folders := slices.Sorted(maps.Keys(byFolder))
	if why := l.whyNotAssumed(folders, byFolder); why != "" {
		for _, dir := range folders {
			l.doubts[dir] = why
		}
	}
	if len(l.doubts) > 0 {
		return l.refusal(byFolder)
	}
	for _, dir := range folders {
		for _, im := range byFolder[dir] {
			im.Bad = l.req.Assume == AssumeBad
			l.add(im, dir)
		}
	}
	return nil
}

// skipStrays leaves out two kinds of unlabelled images, which need no refusal because the user evidently means others:
// those that lie loose beside labelled folders, and those in the subfolders of a folder that has images itself.
func (l *labeller) skipStrays() {
	hasOwnImages := map[*argument]bool{}
	for _, im := range l.unlabelled {
		hasOwnImages[im.arg] = hasOwnImages[im.arg] || filepath.Dir(im.Path) == im.arg.path
	}
	hasLabelled := map[string]bool{}
	for _, im := range l.Images {
		hasLabelled[filepath.Dir(filepath.Dir(im.Path))] = true
	}
	l.unlabelled = slices.DeleteFunc(l.unlabelled, func(im *Image) bool {
		dir := filepath.Dir(im.Path)
		isSorted := l.hasGoodFolder(dir) && (hasLabelled[dir] || l.withGood[classRoot(dir)])
		switch {
		case isSorted:
			l.skip(im.Path, "it has no label: move it into a subfolder")
		case dir != im.arg.dir() && hasOwnImages[im.arg] && !l.req.Recursive && l.tableFor(im, im.arg.dir()) == "":
			l.skip(im.Path, needsRecursive)
		default:
			return false
		}
		return true
	})
}

// whyNotAssumed returns the reason why Request.Assume does not cover the unlabelled folders, or "".
func (l *labeller) whyNotAssumed(folders []string, byFolder map[string][]*Image) string {
	const nobodySaid = "has a name that says neither good nor bad"
	foldersOf := map[*argument]int{}
	parents := map[string]int{}
	for dir := range l.imagesByFolder() {
		parents[filepath.Dir(dir)]++
	}
	areFiles := !slices.ContainsFunc(l.args, func(a *argument) bool { return !a.isFile })
	for _, dir := range folders {
		im := byFolder[dir][0]
		foldersOf[im.arg]++
		isAlone := len(l.args) == 1 && len(l.Images) == 0 || areFiles && parents[filepath.Dir(dir)] <= 1
		switch unread := l.unreadAnnotation(byFolder[dir]); {
		case l.req.Assume == AssumeBad:
		case unread != "":
			return fmt.Sprintf(
				"may contain bad parts, because it has annotations in an unknown format or place, such as %s",
				l.show(unread),
			)
		case l.req.Assume == AssumeNothing, foldersOf[im.arg] > 1, len(l.flags) > 0,
			l.req.Assume == AssumeGoodIfAlone && !isAlone:
			return nobodySaid
		case l.hasGoodFolder(filepath.Dir(dir)) && l.req.Assume == AssumeGoodIfAlone:
			return "lies beside a folder of good parts, so it may contain bad ones"
		}
	}
	return ""
}

// refusal returns the UnlabelledError for l.doubts.
func (l *labeller) refusal(unlabelled map[string][]*Image) error {
	err := &UnlabelledError{}
	byReason := map[string][]string{}
	for _, dir := range slices.Sorted(maps.Keys(l.doubts)) {
		byReason[l.doubts[dir]] = append(byReason[l.doubts[dir]], l.show(dir))
		// A list of files may leave out some images of the folder on purpose.
		if images := unlabelled[dir]; len(images) > 0 && images[0].arg.isFile && len(images) < len(l.imagesIn(dir)) {
			for _, im := range images {
				err.Paths = append(err.Paths, l.show(im.Path))
			}
		} else {
			err.Paths = append(err.Paths, l.show(dir))
		}
	}
	var reasons []string
	for _, why := range slices.Sorted(maps.Keys(byReason)) {
		const listed = 5
		switch names := byReason[why]; {
		case len(names) == 1:
			reasons = append(reasons, fmt.Sprintf("the folder %s %s", names[0], why))
		case len(names) <= listed:
			reasons = append(reasons, fmt.Sprintf("each of the folders %s %s", strings.Join(names, ", "), why))
		default:
			reasons = append(reasons, fmt.Sprintf("each of %d folders, such as %s, %s", len(names), names[0], why))
		}
	}
	err.Reason = strings.Join(reasons, ", and ")
	return err
}
