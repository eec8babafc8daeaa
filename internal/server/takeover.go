package server

import (
	"slices"
	"strings"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

// A backup may contain credentials that were revoked later, so a restored node limits all credentials until an admin
// has confirmed the takeover. This file lists what they may still do. A new call is therefore refused by default,
// unless it only reads. See ADR 0064.

// rightsBeforeTakeover are the rights whose calls only read or inspect.
var rightsBeforeTakeover = []access.Right{
	access.Public, access.Authenticated, access.Observe, access.Read, access.Audit, access.Maintain,
	access.Inspect, access.AskInterlock, access.RunModels,
}

// methodsBeforeTakeover are the calls of other rights that stay open. The caller still needs the right.
var methodsBeforeTakeover = []string{
	// This call reads, but has no route with GET.
	"/assay.v1.ProductArchiveService/ExportProduct",

	// A PLC requests inspections with these calls, and its gateway reports warnings. ExchangeAssemblies is missing,
	// because it also selects products.
	"/assay.v1.StationService/Arm",
	"/assay.v1.HandshakeService/WriteHandshake",
	"/assay.v1.HandshakeService/ReportEviction",
	"/assay.v1.HandshakeService/ReportExpiry",
	"/assay.v1.ConveyorService/ReportWaiting",

	// An admin prepares and confirms the takeover with these calls.
	"/assay.v1.AccessService/RevokeKey",
	"/assay.v1.AccessService/RemoveAccount",
	"/assay.v1.CertificateService/RevokeCertificate",
	"/assay.v1.PartService/FreeParts",
	"/assay.v1.TakeoverService/ConfirmTakeover",
}

// passwordChanges are public calls, because their credential is the old password. That password may have been replaced
// after the backup.
var passwordChanges = []string{"/assay.v1.AccessService/ChangePassword", "POST /v1/password"}

// openBeforeTakeover is the set of gRPC methods and HTTP patterns that a credential may use before the takeover.
var openBeforeTakeover = sync.OnceValue(func() map[string]bool {
	open := map[string]bool{}
	for route, r := range rules() {
		if slices.Contains(rightsBeforeTakeover, r.right) || strings.HasPrefix(route, "GET ") ||
			slices.Contains(methodsBeforeTakeover, CallOf(route)) {
			open[route] = true
			open[CallOf(route)] = true
		}
	}
	return open
})

var errAwaitsTakeover = &inspection.ProblemError{
	Kind: inspection.ErrForbidden,
	Problem: inspection.Problemf("TAKEOVER_LIMITS_ACCESS",
		"this node was restored from a backup, whose keys and accounts may have been revoked since, so they may only "+
			"read and inspect: ask an admin to check them with 'assay takeover --list', and to confirm the takeover"),
}

// checkTakeover returns ErrForbidden if a call must wait for the takeover. It does not limit local callers and the user
// of control.sock, who have no credential, nor the other nodes of a cluster.
func (a *authorizer) checkTakeover(route string, who access.Principal, hasCredential bool) error {
	if !a.awaitsTakeover() {
		return nil
	}
	_, isNamed := who.Identity()
	if hasCredential && isNamed && !openBeforeTakeover()[route] || slices.Contains(passwordChanges, route) {
		return errAwaitsTakeover
	}
	return nil
}
