// Package webhooks lets an admin add and remove a webhook without writing a file on any node. It edits the settings'
// section `delivery`, and generates the signing secret. Package delivery sends the messages.
package webhooks

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	"github.com/assay-vision/assay/internal/server/api"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Deps are the dependencies of the API.
type Deps struct {
	// Current returns the delivery settings that are in effect, and their revision.
	Current  func() (config.Delivery, int)
	Settings api.Settings
	Secrets  *Secrets
}

// Feature returns the API.
func Feature(deps Deps) api.Feature {
	return api.Feature{Mount: func(host *api.Host) {
		assayv1.RegisterWebhookServiceServer(host.GRPC, handlers{Deps: deps})
	}}
}

type handlers struct {
	assayv1.UnsafeWebhookServiceServer
	Deps
}

func (s handlers) AddWebhook(ctx context.Context, r *assayv1.AddWebhookRequest) (*assayv1.AddWebhookResponse, error) {
	hook := config.Webhook{
		Consumer: config.Consumer{Name: inspection.CleanName(strings.TrimSpace(r.GetName())), Alarms: r.GetAlarms()},
		URL:      strings.TrimSpace(r.GetUrl()),
	}
	request, err := toRequest(ctx, r.GetBy(), r.GetReason())
	if err != nil {
		return nil, err
	}
	delivery, revision := s.Current()
	if err := checkNew(hook, delivery); err != nil {
		return nil, err
	}
	resp := &assayv1.AddWebhookResponse{}
	if hook.SecretID, resp.Secret, err = s.Secrets.create(ctx, request.Author); err != nil {
		return nil, err
	}
	delivery.Webhooks = append(slices.Clone(delivery.Webhooks), hook)
	if err := s.save(ctx, request, delivery, revision); err != nil {
		// If this fails too, the secret that stays behind is harmless, because no receiver has got it.
		_ = s.Secrets.delete(ctx, hook.SecretID, request.Author)
		return nil, err
	}
	return resp, nil
}

// checkNew finds the mistakes that a person makes in the form. The settings' own validation would name keys of a file.
func checkNew(hook config.Webhook, delivery config.Delivery) error {
	hasName := func(s destination.Subscription) bool { return s.Name == hook.Name }
	switch u, err := url.Parse(hook.URL); {
	case hook.Name == "":
		return fmt.Errorf("%w: the name is empty: name the receiver", inspection.ErrInvalid)
	case slices.ContainsFunc(delivery.Subscriptions(), hasName):
		return &inspection.ProblemError{Kind: inspection.ErrExists, Problem: inspection.Problemf("CONSUMER_NAME_TAKEN",
			"a consumer is called %q: choose another name", hook.Name).With("name", hook.Name)}
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || u.User != nil ||
		strings.ContainsAny(hook.URL, "?#"):
		return &inspection.ProblemError{Kind: inspection.ErrInvalid, Problem: inspection.Problemf("WEBHOOK_URL",
			"the url is not an http:// or https:// address without a user, ? and #: write it like "+
				"https://mes.plant/assay, or keep an address with a token in a url_file")}
	}
	return inspection.ValidName("name", hook.Name)
}

func (s handlers) RemoveWebhook(
	ctx context.Context,
	r *assayv1.RemoveWebhookRequest,
) (*assayv1.RemoveWebhookResponse, error) {
	request, err := toRequest(ctx, r.GetBy(), r.GetReason())
	if err != nil {
		return nil, err
	}
	delivery, revision := s.Current()
	i := slices.IndexFunc(delivery.Webhooks, func(w config.Webhook) bool { return w.Name == r.GetName() })
	if i < 0 {
		return nil, fmt.Errorf("webhook %.80q: %w: 'assay deliveries' lists them", r.GetName(), inspection.ErrNotFound)
	}
	delivery.Webhooks = slices.Delete(slices.Clone(delivery.Webhooks), i, i+1)
	return &assayv1.RemoveWebhookResponse{}, s.save(ctx, request, delivery, revision)
}

func toRequest(ctx context.Context, by, reason string) (inspection.SettingsRequest, error) {
	request := inspection.SettingsRequest{Author: api.AuthorName(ctx, by), Reason: strings.TrimSpace(reason)}
	if request.Reason == "" {
		return request, fmt.Errorf("%w: reason is empty: say why, for the audit log", inspection.ErrInvalid)
	}
	return request, api.ValidateAuthor(request.Author, request.Reason)
}

// save stores the delivery settings. It returns ErrStale if `base` is no longer the active revision.
func (s handlers) save(ctx context.Context, r inspection.SettingsRequest, delivery config.Delivery, base int) error {
	text, _, err := config.Plant{Delivery: delivery}.EncodeSection(config.SectionDelivery)
	if err == nil {
		_, _, err = s.Settings.Apply(ctx, r, inspection.SettingsText{YAML: text, Base: base})
	}
	return err
}
