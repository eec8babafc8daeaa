package recipe

import "github.com/assay-vision/assay/inspection"

// faults parses a tool's key "faults". The argument t contains the tool's other settings.
func (d *recipeParser) faults(tool object, t inspection.Tool) map[inspection.Fault]inspection.FaultName {
	const key = "faults"
	if !tool.has(key) {
		return nil
	}
	if t.Model.Name != "" {
		d.fail(tool.at(key), tool.name(key), "write label and code in its classes", "a model's faults are its classes")
	}
	all := d.object(tool.at(key), tool.name(key), keysOf[faultsKeys]()...)
	names := map[inspection.Fault]inspection.FaultName{}
	for _, fault := range all.keys {
		o := d.object(all.at(fault), all.name(fault), keysOf[faultKeys]()...)
		name := inspection.FaultName{Code: o.text("code")}
		if o.has("label") {
			name.Labels = d.labels(d.object(o.at("label"), o.name("label")))
		}
		names[inspection.Fault(fault)] = name
	}
	return names
}
