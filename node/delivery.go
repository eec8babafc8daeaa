package node

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"strings"

	"github.com/knadh/koanf/parsers/yaml"

	"github.com/assay-vision/assay/delivery"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
)

// DeliveryConfig configures notifications about parts.
type DeliveryConfig struct {
	Webhooks Webhooks `koanf:"webhooks" doc:"Receivers that get a POST for each part: [{name: mes, url: \"http://127.0.0.1:9000/parts\", secret_file: mes.secret}]. The file holds one secret per line (openssl rand -base64 32); with two lines both sign. ca_file names the CA (PEM) of an https receiver, in place of those of the system. No proxy is used. line, station, lot, work_order, product, recipe and verdicts filter what is sent."`
}

// Webhooks lists the receivers of part notifications.
type Webhooks []WebhookConfig

// WebhookConfig is one receiver. The fields after CAFile are filters; empty ones match everything.
type WebhookConfig struct {
	Name       string   `koanf:"name" json:"name"`
	URL        string   `koanf:"url" json:"url"`
	SecretFile string   `koanf:"secret_file" json:"secret_file"`
	CAFile     string   `koanf:"ca_file" json:"ca_file,omitempty"`
	Line       string   `koanf:"line" json:"line,omitempty"`
	Station    string   `koanf:"station" json:"station,omitempty"`
	Lot        string   `koanf:"lot" json:"lot,omitempty"`
	WorkOrder  string   `koanf:"work_order" json:"work_order,omitempty"`
	Product    string   `koanf:"product" json:"product,omitempty"`
	Recipe     string   `koanf:"recipe" json:"recipe,omitempty"`
	Verdicts   []string `koanf:"verdicts" json:"verdicts,omitempty"`
}

// String formats the list as YAML.
func (w Webhooks) String() string {
	if len(w) == 0 {
		return "[]"
	}
	b, err := json.Marshal([]WebhookConfig(w))
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// webhooksHook parses the list from a string in the environment or --set.
func webhooksHook(from, to reflect.Type, value any) (any, error) {
	if from.Kind() != reflect.String || to.Kind() != reflect.Slice || to.Elem().Kind() != reflect.Struct {
		return value, nil
	}
	list, err := yaml.Parser().Unmarshal([]byte("list: " + fmt.Sprint(value)))
	if err != nil {
		return nil, fmt.Errorf("%q is not a list: write it like [{name: mes, url: ..., secret_file: ...}]", value)
	}
	if list["list"] == nil {
		return []any{}, nil
	}
	return list["list"], nil
}

// webhook reads the secrets and the filter.
func (w WebhookConfig) webhook() (hook delivery.Webhook, err error) {
	file, err := os.ReadFile(w.SecretFile)
	if err != nil {
		return hook, fmt.Errorf("secret_file: %w", err)
	}
	hook = delivery.Webhook{Name: w.Name, URL: w.URL, Filter: inspection.PartQuery{
		Line: w.Line, Station: w.Station, Lot: w.Lot, WorkOrder: w.WorkOrder, Product: w.Product, Recipe: w.Recipe,
	}}
	if hook.Secrets, err = proto.ParseSecrets(file); err != nil {
		return hook, fmt.Errorf("secret_file %s: %w", w.SecretFile, err)
	}
	if w.CAFile != "" {
		pem, err := os.ReadFile(w.CAFile)
		if err != nil {
			return hook, fmt.Errorf("ca_file: %w", err)
		}
		hook.RootCAs = x509.NewCertPool()
		if !hook.RootCAs.AppendCertsFromPEM(inspection.PlainText(pem)) {
			return hook, fmt.Errorf("ca_file %s holds no certificate: export the CA's certificate as PEM (Base-64)", w.CAFile)
		}
	}
	for _, name := range w.Verdicts {
		v, err := inspection.ParseVerdict(strings.ToUpper(name))
		if err != nil {
			return hook, err
		}
		hook.Filter.Verdicts = append(hook.Filter.Verdicts, v)
	}
	return hook, nil
}

func (n *Node) openDelivery(ctx context.Context) error {
	var hooks []delivery.Webhook
	for _, w := range n.cfg.Delivery.Webhooks {
		hook, err := w.webhook()
		if err != nil {
			return fmt.Errorf("configuration: delivery.webhooks: webhook %q: %w", w.Name, err)
		}
		hooks = append(hooks, hook)
	}
	outbox, err := delivery.New(ctx, hooks, n.store, n.log, n.reg)
	if err != nil {
		return fmt.Errorf("configuration: delivery.webhooks: %w", err)
	}
	n.outbox = outbox
	return nil
}
