package inspection

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"go.yaml.in/yaml/v3"
)

// The digests of revisions that take something away.
const (
	// RetiredDigest is that of a recipe's retirement.
	RetiredDigest = "retired"
	// NoModelDigest is that of a revision that removes a model version, or leaves none active.
	NoModelDigest = "none"
)

// AuditEntry describes the change that made revision after of revision before, which is zero for a new name.
func (c ConfigChange) AuditEntry(before, after Revision) AuditEntry {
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

func (r Revision) auditAction() string {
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
	case r.Kind == RevisionBindingEpoch:
		return "binding.reset"
	case r.Rollback:
		return string(r.Kind) + ".rollback"
	}
	return string(r.Kind) + ".change"
}

// Activation returns the body of a RevisionActivation.
func (r Revision) Activation() Activation {
	a := Activation{Act: ActivationSet}
	_ = json.Unmarshal(r.Body, &a) // one that cannot be read leaves no version active
	return a
}

// auditText returns the content as lines that are worth comparing, without secrets.
func (r Revision) auditText() string {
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

// withoutURLSecrets cuts each URL in YAML to its scheme and host. Settings name their secrets by file, but a webhook's
// token may be anywhere else in its URL. It writes one value a line, so that a diff is short.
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
	*node = yaml.Node{Kind: node.Kind, Tag: node.Tag, Value: node.Value, Content: node.Content} // no style or comment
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
