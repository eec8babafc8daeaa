package recipe

import "github.com/assay-vision/assay/inspection"

// rules parses what a recipe or a tool does with its model's output. That is either "classes", or "sort" and "unsure".
func (d *recipeParser) rules(o object) (map[string]inspection.ClassRule, *inspection.ClassifierRules) {
	if !o.has("sort") {
		if o.has("unsure") {
			d.fail(o.at("unsure"), o.name("unsure"), "remove it", "it has no effect without sort")
		}
		return d.classes(o), nil
	}
	if o.has("classes") {
		d.fail(o.at("classes"), o.name("classes"), "keep one of the two", "sort is set as well")
	}
	s := &inspection.ClassifierRules{FailUnsure: o.choice("unsure", "REVIEW", "FAIL") == "FAIL"}
	settings := Settings{d, o}
	if n := settings.Len("sort"); n < inspection.MinSortClasses || n > inspection.MaxSortClasses {
		d.fail(o.at("sort"), o.name("sort"), "list each class as in {name: screw, number: 1, pass: true}",
			"it needs %d to %d classes, and has %d", inspection.MinSortClasses, inspection.MaxSortClasses, n)
		return nil, s
	}
	for _, entry := range settings.Mappings("sort", sortClassKeys{}) {
		const remedy = "write the number that the class had when the model was taught"
		if !entry.Require("name", "name the class") || !entry.Require("number", remedy) {
			continue
		}
		class := inspection.SortClass{
			Name:   entry.object.text("name"),
			Number: entry.object.integer("number", 1, inspection.MaxClassNumber, 0, remedy),
			Pass:   entry.Flag("pass"),
		}
		if inspection.ValidClassName(class.Name) != nil {
			entry.Fail("name", "choose another name", "%q is reserved, or is not a valid name", clip(class.Name))
		}
		if _, taken := s.ByName(class.Name); taken {
			entry.Fail("name", "give every class a name of its own", "%q appears twice", clip(class.Name))
		}
		if _, taken := s.ByNumber(class.Number); taken && class.Number != 0 {
			entry.Fail("number", "give every class a number of its own", "%d appears twice", class.Number)
		}
		s.Classes = append(s.Classes, class)
	}
	return nil, s
}

// checkWholeImageClassifier refuses the keys that a top-level "sort" would silently ignore.
func (d *recipeParser) checkWholeImageClassifier() {
	for _, key := range []string{"regions", "tiling"} {
		if d.recipe.Classifier != nil && d.root.has(key) {
			d.fail(d.root.at(key), key, "remove it, or move model and sort into a tool that has regions",
				"sort gives one answer for the whole image")
		}
	}
}

// demand parses the "demand" key of a region that has the named tool.
func (d *recipeParser) demand(o object, tool string) string {
	if !o.has("demand") {
		return ""
	}
	name := o.text("demand")
	s := d.recipe.Tools[tool].Classifier
	if s == nil {
		d.fail(o.at("demand"), o.name("demand"), "remove it", "the region has no tool with sort")
		return ""
	}
	if _, known := s.ByName(name); !known {
		var names []string
		for _, class := range s.Classes {
			names = append(names, class.Name)
		}
		d.fail(o.at("demand"), o.name("demand"), suggest(name, names), "tool %s has no class %q", tool, clip(name))
	}
	return name
}
