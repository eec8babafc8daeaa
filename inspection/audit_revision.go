package inspection

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Placeholder digests for revisions that remove something.
const (
	// RetiredDigest is the digest of a revision that retires a recipe.
	RetiredDigest = "retired"
	// NoModelDigest is the digest of a revision that removes a model version or leaves no version active.
	NoModelDigest = "none"
)

// AuditEntry returns the audit entry for the change between two revisions. For a newly created item, pass the zero
// ConfigRevision as `before`.
func (c ConfigChange) AuditEntry(before, after ConfigRevision) AuditEntry {
	detail := fmt.Sprintf("revision %d", after.Number)
	if c.Detail != "" {
		detail += ", " + c.Detail
	}
	return AuditEntry{
		Action:   after.auditAction(),
		Subject:  after.Name,
		Before:   before.auditText(),
		After:    after.auditText(),
		Detail:   detail,
		Reason:   c.Reason,
		Override: c.Override,
		Actor:    Actor{Name: c.Author},
		At:       after.At,
	}
}

func (r ConfigRevision) auditAction() string {
	switch {
	case r.Kind == RevisionRecipe && r.Digest == RetiredDigest:
		return "recipe.retire"
	case r.Kind == RevisionModel && r.Digest == NoModelDigest:
		return "model.remove"
	case r.Kind == RevisionModel:
		return "model.add"
	case r.Kind == RevisionActivation:
		return "model." + string(r.Activation().Act)
	case r.Kind == RevisionAddon:
		return "model.install"
	case r.Kind == RevisionRestorePeriod:
		return "binding.reset"
	case r.Rollback:
		return string(r.Kind) + ".rollback"
	}
	return string(r.Kind) + ".change"
}

// Activation decodes r.Body. The revision must be of kind RevisionActivation.
func (r ConfigRevision) Activation() Activation {
	a := Activation{Act: ActivationSet}
	_ = json.Unmarshal(r.Body, &a) // an unreadable body is treated as having no active version
	return a
}

// auditText renders the revision as text that is suitable for a line diff and contains no secrets.
func (r ConfigRevision) auditText() string {
	switch {
	case r.Number == 0, r.Digest == RetiredDigest, r.Digest == NoModelDigest:
		return ""
	case r.Kind == RevisionSettings:
		return withoutURLSecrets(r.Body)
	case r.Kind == RevisionModel:
		return fmt.Sprintf("digest: %s\n", r.Digest)
	case r.Kind == RevisionActivation:
		return fmt.Sprintf("version: %s\ndigest: %s\n", r.Activation().To, r.Digest)
	}
	lines := []string{strings.TrimSuffix(string(r.Body), "\n")}
	for _, a := range r.Attachments {
		lines = append(lines, fmt.Sprintf("# template %s: %s, SHA-256 %s", a.Key, a.Path, a.Digest))
	}
	return strings.Join(lines, "\n") + "\n"
}

// withoutURLSecrets shortens each URL in a YAML document to its scheme and host, because the rest of a webhook's URL
// may contain a token. Other secrets need no masking, since settings refer to them by file name. The output has one
// value per line to keep diffs short.
func withoutURLSecrets(text []byte) string {
	var document yaml.Node
	var out strings.Builder
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	err := yaml.Unmarshal(text, &document)
	if err == nil {
		cutURLs(&document)
		err = encoder.Encode(&document)
	}
	if err != nil || encoder.Close() != nil {
		return "(not shown: it is not YAML)\n"
	}
	return out.String()
}

func cutURLs(node *yaml.Node) {
	// Drop the node's style and comments.
	*node = yaml.Node{Kind: node.Kind, Tag: node.Tag, Value: node.Value, Content: node.Content}
	for _, child := range node.Content {
		cutURLs(child)
	}
	if !strings.Contains(node.Value, "://") {
		return
	}
	shown := ""
	if u, err := url.Parse(node.Value); err == nil {
		shown = u.Scheme + "://" + u.Host
	}
	if node.Value != shown {
		node.Value = shown + "/(hidden)"
	}
}
