package collectioncmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/upload"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/teach/layout"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// allRegions names the subfolder of a class for the images in which every region shows that class.
const allRegions = "all"

// addImages adds the images under the paths to the product's collection, as images for teaching.
func (t *teaching) addImages(ctx context.Context, paths []string) (uploaded []upload.File, err error) {
	var selection layout.Set
	switch {
	case t.detect:
		uploaded, err = t.addForDetector(ctx, paths)
	case t.classes:
		if selection, err = t.classFolders(ctx, paths); err == nil {
			uploaded, err = t.addClassified(ctx, selection)
		}
	case t.recipe != nil && t.recipe.Classifier != nil:
		err = fmt.Errorf("%w: %s is a classifier: add --classes, or choose another --name", usage.Err, t.recipe.Name)
	case len(paths) > 0 && t.detectsOnlyParts():
		err = fmt.Errorf("%w: %s has a detector of parts, whose boxes are no defects: add --detect",
			usage.Err, t.recipe.Name)
	default:
		if selection, err = t.labelImages(paths); err == nil {
			uploaded, err = t.addLabelled(ctx, selection)
		}
	}
	if err != nil {
		return nil, err
	}
	return uploaded, t.settleLeft(ctx, paths, uploaded)
}

// addLabelled adds images that are good or bad.
func (t *teaching) addLabelled(ctx context.Context, set layout.Set) ([]upload.File, error) {
	upload.PrintFolders(t.remarks, set, false)
	uploaded, added, err := t.upload(ctx, set, false)
	if err == nil && len(uploaded) > added {
		err = t.labelDefects(ctx, uploaded)
	}
	return uploaded, err
}

// addClassified adds the examples of a classifier. The class of one region does not make a part good, so the node
// derives the label from all classes.
func (t *teaching) addClassified(ctx context.Context, set layout.Set) ([]upload.File, error) {
	upload.PrintFolders(t.remarks, set, true)
	uploaded, _, err := t.upload(ctx, set, true)
	if err != nil {
		return nil, err
	}
	return uploaded, t.labelClasses(ctx, uploaded)
}

// upload sends images to the collection. It returns those that the node could read, and how many of them are new.
func (t *teaching) upload(
	ctx context.Context,
	set layout.Set,
	unlabelled bool,
) (_ []upload.File, added int, err error) {
	u := &upload.Uploader{
		Client: assayv1.NewTestSetServiceClient(t.conn),
		Header: &assayv1.TestFilesHeader{
			Name:       t.req.GetRecipe(),
			By:         t.req.GetBy(),
			Reason:     t.reason,
			Use:        assayv1.ImageUse_IMAGE_USE_TEACHING,
			Unlabelled: unlabelled,
		},
		Warn: upload.WarnOnce(t.remarks),
	}
	if t.levels != "" {
		if u.Levels, err = formats.ParseLevels(t.levels); err != nil {
			return nil, 0, fmt.Errorf("%w: --levels: %w", usage.Err, err)
		}
	}
	if err := u.Add(ctx, set); err != nil {
		return nil, 0, err
	}
	upload.PrintAddition(t.remarks, &u.Sum)
	uploaded := slices.DeleteFunc(u.Files, func(f upload.File) bool { return f.Item == "" })
	if len(uploaded) == 0 {
		return nil, 0, fmt.Errorf("%w: no image could be read: see the files that were left out", usage.Err)
	}
	return uploaded, int(u.Sum.GetAdded()), nil
}

// labelImages finds out which of the images are good, and which are bad.
func (t *teaching) labelImages(paths []string) (layout.Set, error) {
	req := layout.Request{Paths: paths, Recursive: t.recursive}
	if t.isNew() {
		req.Assume = layout.AssumeGoodIfAlone
	}
	set, err := t.labels.Read(req)
	isTaughtAsGood := func(im layout.Image) bool { return !im.Bad && !im.Reserved }
	if err == nil && t.isNew() && len(set.Images) > 0 && !slices.ContainsFunc(set.Images, isTaughtAsGood) {
		upload.PrintFolders(t.remarks, set, false)
		for _, line := range files.Summarize(set.Skipped) {
			fmt.Fprintln(t.remarks, "Left out:", cli.OneLine(line))
		}
		return set, fmt.Errorf("%w: none of the images is a good part for teaching, so nothing was added: "+
			"name a folder of good parts with --good", usage.Err)
	}
	return set, err
}

func (t *teaching) update(ctx context.Context, req *assayv1.UpdateTestItemsRequest) (changed bool, _ error) {
	req.Name = t.req.GetRecipe()
	req.By = t.req.GetBy()
	req.Reason = t.reason
	resp, err := assayv1.NewTestSetServiceClient(t.conn).UpdateTestItems(ctx, req)
	return resp.GetUpdated() > 0, err
}

// labelDefects gives the label and the boxes of each bad file to its image in the collection. Adding a known image does
// not change its label, so a file that was moved from good/ to defect/ would otherwise still be learned as good.
func (t *teaching) labelDefects(ctx context.Context, uploaded []upload.File) error {
	for _, f := range uploaded {
		if !f.Label.GetDefective() {
			continue
		}
		changed, err := t.update(ctx, &assayv1.UpdateTestItemsRequest{
			Items:    []string{f.Item},
			Truth:    assayv1.Truth_TRUTH_DEFECTIVE,
			SetBoxes: len(f.Label.GetBoxes()) > 0,
			Boxes:    f.Label.GetBoxes(),
		})
		if err != nil {
			return err
		}
		if changed {
			fmt.Fprintf(t.remarks, "%s was in the collection already, and is now labelled as your files say: bad.\n",
				f.Label.GetName())
		}
	}
	return nil
}

// classFolders returns the images of each class, and gets the recipe of a new classifier.
func (t *teaching) classFolders(ctx context.Context, paths []string) (layout.Set, error) {
	disk, err := upload.Open(paths)
	if err != nil {
		return layout.Set{}, err
	}
	s, names, err := layout.Classes(disk, paths)
	if err != nil {
		return s, upload.AsUsage(err)
	}
	if t.recipe == nil {
		if err := t.chooseClasses(ctx, names); err != nil {
			return s, err
		}
	}
	tools := t.chooseTools()
	if len(tools) > 1 || t.recipe.Tool(tools[0]).Classifier == nil {
		return s, fmt.Errorf("%w: recipe %s has no classifier, or several: name the tool of one with --tool",
			usage.Err, t.recipe.Name)
	}
	for _, name := range names {
		if _, known := t.recipe.Tool(tools[0]).Classifier.ByName(name); !known {
			return s, fmt.Errorf("%w: recipe %s has no class %q: rename the folder, or add the class under sort in "+
				"the recipe's file and give that with --recipe", usage.Err, t.recipe.Name, name)
		}
	}
	return s, nil
}

// chooseClasses makes the request teach a new product that sorts whole images into the named classes.
func (t *teaching) chooseClasses(ctx context.Context, names []string) error {
	if len(names) < inspection.MinSortClasses {
		return fmt.Errorf("%w: there are fewer than two subfolders: give one for each class", usage.Err)
	}
	classes, err := t.chosenClasses(names)
	if err != nil {
		return err
	}
	return t.teachFirstRecipe(ctx, &assayv1.ProposeRecipeRequest{Card: "kind", Classes: classes})
}

// chosenClasses returns the classes of a new classifier, and says which of them pass.
func (t *teaching) chosenClasses(names []string) (classes []*assayv1.ChosenClass, _ error) {
	for _, name := range t.pass {
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf(
				"%w: --pass %q is not a class: choose from %s",
				usage.Err,
				name,
				strings.Join(names, ", "),
			)
		}
	}
	if len(t.pass) == 0 {
		t.pass = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !models.IsGoodLabel(name) })
	}
	if len(t.pass) == 0 {
		fmt.Fprintln(t.remarks, "Warning: no class passes. Name those that may with --pass, or in the recipe.")
	}
	fmt.Fprintln(t.remarks, "The recipe gets these classes:")
	for i, name := range names {
		passes := slices.Contains(t.pass, name)
		classes = append(classes, &assayv1.ChosenClass{Name: name, Pass: passes})
		fmt.Fprintf(t.remarks, "  - {name: %q, number: %d, pass: %t}\n", name, i+1, passes)
	}
	return classes, nil
}

// labelClasses gives the uploaded images the classes of their folders. Copies of one image may lie in several folders,
// each of which names the class of another region.
func (t *teaching) labelClasses(ctx context.Context, uploaded []upload.File) error {
	tool := t.chooseTools()[0]
	byItem := map[string]map[string]int32{}
	for _, f := range uploaded {
		folders := strings.Split(f.Label.GetName(), "/")
		class, _ := t.recipe.Tool(tool).Classifier.ByName(folders[0])
		regions, err := t.regionsIn(tool, f.View, folders[1])
		if err != nil {
			return fmt.Errorf("%w: %s: %w", usage.Err, f.Label.GetName(), err)
		}
		if byItem[f.Item] == nil {
			byItem[f.Item] = map[string]int32{}
		}
		for _, region := range regions {
			if other := byItem[f.Item][region]; other != 0 && other != int32(class.Number) {
				return fmt.Errorf("%w: the folder of another class has the same image as %s: remove the wrong copy",
					usage.Err, f.Label.GetName())
			}
			byItem[f.Item][region] = int32(class.Number)
		}
	}
	requests := map[string]*assayv1.UpdateTestItemsRequest{} // Images with the same classes share a request.
	for item, classes := range byItem {
		key := fmt.Sprint(classes)
		if requests[key] == nil {
			requests[key] = &assayv1.UpdateTestItemsRequest{Classes: classes, Yaml: t.recipeText}
		}
		requests[key].Items = append(requests[key].Items, item)
	}
	for _, key := range slices.Sorted(maps.Keys(requests)) {
		if _, err := t.update(ctx, requests[key]); err != nil {
			return err
		}
	}
	return nil
}

// regionsIn returns the regions of a classifier that show their class in the images of a class's subfolder.
func (t *teaching) regionsIn(tool, view, subfolder string) ([]string, error) {
	if tool == "" {
		return []string{inspection.WholeImage}, nil
	}
	regions := proto.MapSlice(
		t.recipe.ForTool(tool).ToolRegions(view),
		func(g inspection.Region) string { return g.Name },
	)
	switch {
	case len(regions) == 0:
		return nil, fmt.Errorf("the classifier does not check view %q: give the view in a %s", view, files.FramesCSV)
	case slices.Contains(regions, subfolder):
		return []string{subfolder}, nil
	case len(regions) > 1 && subfolder != allRegions:
		return nil, fmt.Errorf("it does not say which region shows its class: move it into a subfolder such as %s/, "+
			"or into %s/", regions[0], allRegions)
	}
	return regions, nil
}
