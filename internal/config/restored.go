package config

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/knadh/koanf/parsers/yaml"
	"github.com/knadh/koanf/providers/confmap"
	"github.com/knadh/koanf/providers/file"
	"github.com/knadh/koanf/v2"

	"github.com/assay-vision/assay/internal/datadir"
)

// RestoredFile contains the node settings that were restored from a backup. The path is relative to the data directory.
// Every other source of settings overrides this file.
const RestoredFile = datadir.RestoredDir + "/assay.yaml"

// Files returns the paths of the node's own secret and certificate files, keyed by setting. Unset paths are left out.
func (c Config) Files() map[string]string {
	files := map[string]string{
		"access.admin_key_file":          c.Access.AdminKeyFile,
		"access.proxy.secret_file":       c.Access.Proxy.SecretFile,
		"tls.cert":                       c.TLS.Cert,
		"tls.key":                        c.TLS.Key,
		"tls.client_ca":                  c.TLS.ClientCA,
		"tls.ca_key_file":                c.TLS.CAKeyFile,
		"images.bucket_credentials_file": c.Images.BucketCredentialsFile,
	}
	maps.DeleteFunc(files, func(_, path string) bool { return path == "" })
	return files
}

// SecretFiles returns the paths of the secret and CA files of all configured webhooks and brokers.
func (c Delivery) SecretFiles() (files []string) {
	for _, w := range c.Webhooks {
		files = append(files, w.URLFile, w.SecretFile, w.CAFile)
	}
	for _, b := range c.MQTT {
		files = append(files, b.PasswordFile, b.CAFile)
	}
	for _, b := range c.CFX {
		files = append(files, b.PasswordFile, b.CAFile)
	}
	return slices.DeleteFunc(files, func(path string) bool { return path == "" })
}

// tunedKeys are the keys, or key prefixes, of settings that are tuned to a particular PC's processors, memory or GPU.
var tunedKeys = []string{
	"inference.threads",
	"inference.queue",
	"inference.max_batch_delay",
	"limits.in_flight_bytes",
	"models.memory_limit",
	"models.allow_software_adapters",
	"models.provider_options",
	"models.providers",
	"pipeline.commit_group",
	"pipeline.in_flight",
}

// dropTuned removes the settings that were tuned for one PC's hardware.
func dropTuned(settings map[string]any) {
	maps.DeleteFunc(settings, func(key string, _ any) bool {
		return slices.ContainsFunc(tunedKeys, func(tuned string) bool { return strings.HasPrefix(key, tuned) })
	})
}

// Portable returns the non-default settings that can be moved to another machine, indexed by key. It omits the paths of
// local folders and libraries, and settings tuned to this machine's hardware. It also omits the settings that all nodes
// share (c.Plant), because the database stores those.
func (c Config) Portable() (map[string]any, error) {
	c.Plant = DefaultPlant()
	c.Node.DataDir = Default().Node.DataDir
	c.Recipes.Dir = ""
	c.Models.Dir = ""
	c.Models.OnnxRuntime = ""
	var text bytes.Buffer
	printErr := c.Print(&text)
	tree, parseErr := yaml.Parser().Unmarshal(text.Bytes())
	all := koanf.New(".")
	if err := cmp.Or(printErr, parseErr, all.Load(confmap.Provider(tree, ""), nil)); err != nil {
		return nil, err
	}
	changed := map[string]any{}
	for _, key := range changedKeys(reflect.ValueOf(Default()), reflect.ValueOf(c), "") {
		changed[key] = all.Get(key)
	}
	dropTuned(changed)
	return changed, nil
}

// WriteRestored saves the settings from a backup in the data directory, as RestoredFile.
func WriteRestored(dataDir string, settings map[string]any) error {
	const heading = "# The settings of the node that was backed up. A configuration file overrides them, key by key.\n"
	k := koanf.New(".")
	loadErr := k.Load(confmap.Provider(settings, "."), nil)
	text, err := k.Marshal(yaml.Parser())
	path := filepath.Join(dataDir, RestoredFile)
	if err := cmp.Or(loadErr, err, os.MkdirAll(filepath.Dir(path), 0o700)); err != nil {
		return err
	}
	return os.WriteFile(path, append([]byte(heading), text...), 0o600)
}

// withRestored merges any settings restored from a backup (RestoredFile) with the map `others`. If a key is in both,
// the value in `others` wins.
func withRestored(dataDir string, others map[string]any) (map[string]any, error) {
	path := filepath.Join(dataDir, RestoredFile)
	if _, err := os.Stat(path); err != nil {
		return others, nil //nolint:nilerr // as in readClusterFile
	}
	k := koanf.New(".")
	if err := k.Load(file.Provider(path), yaml.Parser()); err != nil {
		return nil, fmt.Errorf("read the restored settings %s: %w", path, err)
	}
	dropEmptySections(k)
	all := k.All()
	maps.Copy(all, others)
	return all, checkKeys(k.Keys(), path)
}
