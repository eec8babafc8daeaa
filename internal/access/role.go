package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// Role determines the rights of a principal.
type Role string

// The roles that a key may have.
const (
	Camera   Role = "camera"   // sends frames, and asks the interlock
	Monitor  Role = "monitor"  // reads node health
	Viewer   Role = "viewer"   // reads results, images, recipes and models
	MES      Role = "mes"      // reads like a viewer, and sets job orders and serials
	Reviewer Role = "reviewer" // decides which defects are real
	Engineer Role = "engineer" // manages models, and decides on parts that are on hold
	Infer    Role = "infer"    // Infer may send raw tensors to the models that the node serves.
	Admin    Role = "admin"    // may do everything, including managing credentials
)

// The roles that cannot be given to an API key.
const (
	Local Role = "local" // a caller without a credential on the node's own machine
	Node  Role = "node"  // another node of the cluster, identified by its certificate

	Invited Role = "invited" // Invited is the role of a new node that has an invitation to join the cluster.
)

// Right is the permission that an API call needs. The zero value is Administer, so a call that declares no right is
// open only to admins.
type Right uint8

// The rights.
const (
	Administer   Right = iota // manage credentials, PLC ports and backups
	Maintain                  // use profiling and reflection
	Inspect                   // send frames
	Observe                   // read the status of the node and its recipes
	Read                      // read results, images, recipes and models
	AskInterlock              // ask whether a part may pass; every role that may send frames or read results has it
	Decide                    // record dispositions on results
	Repair                    // record repairs
	// Assign allows a caller to request a part's inspection, to set serials, and to resend results to consumers such as
	// webhooks.
	Assign
	Dispatch      // set job orders
	Manage        // upload, activate, measure and remove models
	Audit         // read the audit log
	RunModels     // use the Open Inference Protocol
	Peer          // forward frames from another node
	Join          // fetch the secrets for joining the cluster
	Authenticated // any authenticated caller
	Public        // no credential is needed
)

// rights maps each role to its rights. Admin is not listed, because it has every right that is not reserved for nodes.
var rights = map[Role][]Right{
	Camera:   {Inspect},
	Monitor:  {Observe},
	Viewer:   {Observe, Read},
	MES:      {Observe, Read, Repair, Assign, Dispatch},
	Reviewer: {Observe, Read, Decide, Repair},
	Engineer: {Observe, Read, Decide, Repair, Dispatch, Manage, Audit},
	Infer:    {RunModels},
	Invited:  {Join},
	Local:    {Maintain, Inspect, Observe, Read, Decide, Repair, Assign, Dispatch, Manage, Audit, RunModels},
	Node:     {Observe, Read, Peer},
}

// Roles returns the roles that a key may have, the least powerful first.
func Roles() []Role {
	return []Role{Infer, Camera, Monitor, Viewer, MES, Reviewer, Engineer, Admin}
}

// Grants reports whether a role has a right. The zero Role has only Public.
func (r Role) Grants(right Right) bool {
	switch {
	case right == Public:
		return true
	case right == Authenticated:
		return r != ""
	case right == AskInterlock:
		return r.Grants(Inspect) || r.Grants(Read)
	case r == Admin:
		return !right.nodesOnly()
	default:
		return slices.Contains(rights[r], right)
	}
}

// nodesOnly reports whether the right is reserved for cluster nodes. Not even an admin gets such a right, because only
// nodes are trusted to supply verdicts.
func (r Right) nodesOnly() bool { return r == Peer }

// RolesWith returns the API key roles that grant the given right.
func RolesWith(right Right) []Role {
	return slices.DeleteFunc(Roles(), func(r Role) bool { return !r.Grants(right) })
}

// ParseRole parses the role of a key. The error wraps ErrInvalid and lists the valid roles.
func ParseRole(s string) (Role, error) {
	if !slices.Contains(Roles(), Role(s)) {
		return "", fmt.Errorf("%w: role %q: give one of %s", inspection.ErrInvalid, s, joinRoles(Roles()))
	}
	return Role(s), nil
}

func joinRoles(roles []Role) string {
	names := make([]string, len(roles))
	for i, r := range roles {
		names[i] = string(r)
	}
	return strings.Join(names, ", ")
}
