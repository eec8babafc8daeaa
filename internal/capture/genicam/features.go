package genicam

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unsafe"
)

// Feature is a GenICam feature with its current value, for display.
type Feature struct {
	Category, Name string
	Type           string // Enumeration, Integer, Float, Boolean, String or Command
	Value, Unit    string // Value is empty if it cannot be read
	// Range describes the allowed values, either like "1 to 2048 in steps of 4" or as a list of names.
	Range  string
	Access string // RO, WO or RW
}

// Features lists a camera's available features without changing any setting. The argument `device` selects the camera,
// as Config.Device does. A GigE Vision camera responds even while another program is streaming from it.
func Features(device string) ([]Feature, error) {
	d, err := find(device)
	if err != nil {
		return nil, cameraError(device, err)
	}
	handle, err := d.open()
	if err != nil {
		return nil, cameraError(device, err)
	}
	defer arv.Unref(handle)
	var list []Feature
	for _, n := range nodeMap(arv.NodeMap(handle)).all() {
		if !n.available() {
			continue
		}
		f := Feature{
			Category: n.category,
			Name:     n.name,
			Type:     n.kind,
			Unit:     n.unit(),
			Range:    n.allowed(),
			Access:   n.access(),
		}
		if f.Access != "WO" {
			if f.Value, err = n.text(); isAway(err) {
				return nil, cameraError(device, err)
			}
		}
		list = append(list, f)
	}
	return list, nil
}

func cameraError(device string, err error) error {
	return fmt.Errorf("camera %s: %w", device, err)
}

// The kinds of GenICam node. Each is an Aravis type name without the prefix ArvGc.
const (
	kindCategory = "Category"
	kindCommand  = "Command"
	kindEnum     = "Enumeration"
	kindInteger  = "Integer"
	kindFloat    = "Float"
	kindBoolean  = "Boolean"
	kindString   = "String"
)

// nodeMap is the tree of a camera's features (settings and commands), which GenICam calls a node map. It is not safe
// for concurrent use.
type nodeMap object

// node is one GenICam feature of a camera. The `kind` field is empty if the camera has no such feature.
type node struct {
	handle               object
	name, kind, category string
}

func (m nodeMap) node(name string) node {
	n := node{handle: arv.Node(object(m), name), name: name}
	// Test for an enumeration before integer and string, because in Aravis an enumeration also has those two types.
	for _, kind := range [...]string{kindCategory, kindCommand, kindEnum, kindInteger, kindFloat, kindBoolean, kindString} {
		if t := arv.TypeByName("ArvGc" + kind); n.handle != 0 && t != 0 && arv.IsA(n.handle, t) != 0 {
			n.kind = kind
			break
		}
	}
	return n
}

// first returns the first of the named features that the camera has. It is for features whose name differs between
// cameras.
func (m nodeMap) first(names ...string) node {
	for _, name := range names {
		if n := m.node(name); n.available() {
			return n
		}
	}
	return node{name: names[0]}
}

// all returns the features below the category Root, in the camera's order.
func (m nodeMap) all() (nodes []node) {
	seen := map[string]bool{}
	var walk func(category, name string)
	walk = func(category, name string) {
		n := m.node(name)
		if seen[name] || n.kind == "" {
			return
		}
		seen[name] = true
		n.category = category
		if n.kind != kindCategory {
			nodes = append(nodes, n)
			return
		}
		var children []string
		for child := arv.Children(n.handle); child != nil; child = child.next {
			children = append(children, goString(child.data))
		}
		for _, child := range children {
			walk(name, child)
		}
	}
	walk("", "Root")
	return nodes
}

// unknown returns the error for a feature that the camera lacks. The message suggests similar names.
func (m nodeMap) unknown(name string) error {
	var names []string
	for _, n := range m.all() {
		names = append(names, n.name)
	}
	// Also suggest names such as GainAbs and GainRaw. Older cameras use these, but often omit them from the categories
	// that m.all walks.
	for _, suffix := range []string{"Abs", "Raw"} {
		if m.node(name+suffix).kind != "" && !slices.Contains(names, name+suffix) {
			names = append(names, name+suffix)
		}
	}
	if names = similar(name, names); len(names) > 0 {
		return invalid("no feature %s: similar ones are %s", name, strings.Join(names, ", "))
	}
	return invalid("no feature %s: `assay cameras show` lists the features", name)
}

// similar returns up to five entries of `names` that resemble `name`, best match first. An entry qualifies if it
// contains at least half of the three-letter substrings of `name`.
func similar(name string, names []string) []string {
	name = strings.ToLower(name)
	shared := func(other string) (n int) {
		for i := range len(name) - 2 {
			if strings.Contains(strings.ToLower(other), name[i:i+3]) {
				n++
			}
		}
		return n
	}
	names = slices.DeleteFunc(names, func(other string) bool {
		return 2*shared(other) < max(len(name)-2, 1)
	})
	slices.SortStableFunc(names, func(a, b string) int {
		return cmp.Or(shared(b)-shared(a), len(a)-len(b))
	})
	return names[:min(len(names), 5)]
}

// available reports whether the camera offers the feature. If the camera does not respond, it returns true, so that the
// caller tries to set the feature and gets an error instead of silently skipping it.
func (n node) available() bool {
	if n.kind == "" {
		return false
	}
	for _, handle := range n.valueChain() {
		yes, err := get(arv.Implemented, handle)
		if yes != 0 {
			yes, err = get(arv.Available, handle)
		}
		if yes == 0 {
			return isAway(err)
		}
	}
	return true
}

// valueChain returns the feature's node, the node behind its pValue, and so on down to the register. In GenICam, a
// feature inherits "not implemented", "not available" and "locked" from these nodes, but Aravis 0.8.26 ignores them.
func (n node) valueChain() (chain []object) {
	for handle := n.handle; handle != 0 && !slices.Contains(chain, handle); {
		chain = append(chain, handle)
		link := propertiesOf(handle)["pValue"]
		if link == 0 {
			break
		}
		handle = arv.Linked(link)
	}
	return chain
}

// propertiesOf returns the XML elements within a node, by their tags.
func propertiesOf(handle object) map[string]object {
	properties := map[string]object{}
	for child := arv.FirstChild(handle); child != 0; child = arv.NextSibling(child) {
		properties[arv.Tag(child)] = child
	}
	return properties
}

func (n node) access() string {
	locked := slices.ContainsFunc(n.valueChain(), func(handle object) bool {
		yes, _ := get(arv.Locked, handle)
		return yes != 0
	})
	switch mode := arv.Access(n.handle); {
	case n.kind == kindCommand || mode == accessWriteOnly:
		return "WO"
	case mode == accessReadOnly || locked:
		return "RO"
	}
	return "RW"
}

func (n node) text() (string, error) {
	if n.kind == "" {
		return "", invalid("no feature %s", n.name)
	}
	if n.kind == kindFloat { // Format floats here, because Aravis would round them to six digits.
		value, err := n.float()
		return decimal(value), err
	}
	value, err := get(arv.Text, n.handle)
	return printable(value), err
}

func (n node) int() (int64, error) {
	if n.kind != kindInteger && n.kind != kindEnum {
		return 0, invalid("no integer feature %s", n.name)
	}
	return get(arv.Int, n.handle)
}

func (n node) float() (float64, error) {
	if n.kind == kindFloat {
		return get(arv.Float, n.handle)
	}
	value, err := n.int()
	return float64(value), err
}

func (n node) execute() error {
	if n.kind != kindCommand {
		return invalid("no command %s", n.name)
	}
	return try(func(e **gError) { arv.Execute(n.handle, e) })
}

func (n node) unit() string {
	switch n.kind {
	case kindInteger:
		return arv.IntUnit(n.handle)
	case kindFloat:
		return arv.FloatUnit(n.handle)
	}
	return ""
}

// entries returns the available values of an enumeration.
func (n node) entries() (names []string, err error) {
	if n.kind != kindEnum {
		return nil, nil
	}
	var count uint32
	var list **byte
	err = try(func(e **gError) {
		list = arv.Entries(n.handle, &count, e)
	})
	if list == nil {
		return nil, err
	}
	defer arv.Free(unsafe.Pointer(list))
	for _, name := range unsafe.Slice(list, count) {
		names = append(names, goString(name))
	}
	return names, err
}

// bounds returns the range and step of a numeric feature. If the camera does not state them, the limits are infinite
// and the step is 0.
func (n node) bounds() (low, high, step float64) {
	read := func(ofInt func(object, **gError) int64, ofFloat func(object, **gError) float64, unstated float64) float64 {
		switch n.kind {
		case kindInteger:
			if v, err := get(ofInt, n.handle); err == nil && v != math.MinInt64 && v != math.MaxInt64 {
				return float64(v)
			}
		case kindFloat:
			if v, err := get(ofFloat, n.handle); err == nil && math.Abs(v) < 1e18 {
				return v
			}
		}
		return unstated
	}
	return read(arv.IntMin, arv.FloatMin, math.Inf(-1)), read(arv.IntMax, arv.FloatMax, math.Inf(1)),
		read(arv.IntStep, arv.FloatStep, 0)
}

// allowed describes the feature's valid values for display. It returns "" if the camera does not state them.
func (n node) allowed() string {
	switch n.kind {
	case kindEnum:
		entries, _ := n.entries()
		return strings.Join(entries, ", ")
	case kindBoolean:
		return "true, false"
	}
	low, high, step := n.bounds()
	if math.IsInf(low, 0) && math.IsInf(high, 0) {
		return ""
	}
	text := decimal(low) + " to " + decimal(high)
	if step > 1 {
		text += " in steps of " + decimal(step)
	}
	return text
}

func decimal(v float64) string { return strconv.FormatFloat(v, 'g', 12, 64) }
