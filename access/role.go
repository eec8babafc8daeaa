package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// Role is what a principal is to the plant. It decides what he may do.
type Role string

// The roles that a key may have.
const (
	Camera   Role = "camera"   // sends frames
	Monitor  Role = "monitor"  // watches whether the node is well
	Viewer   Role = "viewer"   // reads results, pictures, recipes and models
	MES      Role = "mes"      // reads what a viewer does, for the plant's own records
	Reviewer Role = "reviewer" // decides which defects are real
	Engineer Role = "engineer" // brings models in and into force
	Admin    Role = "admin"    // all, and who else may what
)

// Roles that no key has.
const (
	Local Role = "local" // whoever calls where no credential is asked for: on the node's own machine
	Node  Role = "node"  // another node of the cluster, which its certificate proves

	Invited Role = "invited" // a new node that may join, see Book.Invite
)

// Right is what a call needs. Its zero value is the one that only an admin has, so that a call whose right was
// forgotten is refused to everybody else.
type Right uint8

// The rights.
const (
	Administer Right = iota // keys
	Maintain                // profiles of the program, reflection
	Inspect                 // send frames
	Observe                 // how the node and its recipes are
	Read                    // results, pictures, recipes, models
	Decide                  // say of a result what is so
	Assign                  // say what a line makes and which serial a part has, and be told of parts again
	Manage                  // bring in, activate, measure and remove models
	Peer                    // have frames judged by this node, as another one
	Join                    // get what a node of this cluster needs
	Known                   // hear who he is, whoever he is
	Anybody                 // no credential is needed
)

// rights are what each role has. An admin has all but those that are for nodes only.
var rights = map[Role][]Right{
	Camera:   {Inspect},
	Monitor:  {Observe},
	Viewer:   {Observe, Read},
	MES:      {Observe, Read, Assign},
	Reviewer: {Observe, Read, Decide},
	Engineer: {Observe, Read, Manage},
	Invited:  {Join},
	Local:    {Maintain, Inspect, Observe, Read, Decide, Assign, Manage},
	Node:     {Observe, Read, Peer},
}

// Roles returns the roles that a key may have, the least powerful first.
func Roles() []Role { return []Role{Camera, Monitor, Viewer, MES, Reviewer, Engineer, Admin} }

// May reports whether a role has a right. The zero Role has none but Anybody.
func (r Role) May(right Right) bool {
	return right == Anybody || right == Known && r != "" || r == Admin && !right.nodesOnly() || slices.Contains(rights[r], right)
}

// nodesOnly reports whether only a node's certificate grants a right: verdicts are taken from nobody else.
func (r Right) nodesOnly() bool { return r == Peer }

// Having returns the roles of keys that have a right.
func Having(right Right) []Role {
	return slices.DeleteFunc(Roles(), func(r Role) bool { return !r.May(right) })
}

// ParseRole reads the role of a key. ErrInvalid names those that there are.
func ParseRole(s string) (Role, error) {
	if !slices.Contains(Roles(), Role(s)) {
		return "", fmt.Errorf("%w: role %q: give one of %s", inspection.ErrInvalid, s, join(Roles()))
	}
	return Role(s), nil
}

func join(roles []Role) string {
	names := make([]string, len(roles))
	for i, r := range roles {
		names[i] = string(r)
	}
	return strings.Join(names, ", ")
}
