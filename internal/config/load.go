package config

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/go-viper/mapstructure/v2"
	"github.com/knadh/koanf/parsers/yaml"
	"github.com/knadh/koanf/providers/confmap"
	"github.com/knadh/koanf/providers/env/v2"
	"github.com/knadh/koanf/providers/file"
	"github.com/knadh/koanf/v2"

	"github.com/assay-vision/assay/inspection"
)

// EnvPrefix is the prefix of the environment variables that override the configuration file. A double underscore
// separates the section from the key, so ASSAYD_LISTEN__GRPC sets listen.grpc.
// Variables without a double underscore are ignored, because Kubernetes sets variables such as ASSAYD_PORT when a
// service is named assayd.
const EnvPrefix = "ASSAYD_"

// Load reads a node's configuration, and fails on unknown keys or invalid values. Each of these sources overrides the
// earlier ones:
//   - the values from Default
//   - RestoredFile in the data directory
//   - ClusterFile in the data directory
//   - the YAML file at path, unless path is empty
//   - the environment variables in environ
//   - the key=value pairs in the argument `set`
func Load(path string, environ []string, set []string) (Config, error) {
	cfg, err := readKeys(koanf.New("."), path, environ, set)
	if err != nil {
		return cfg, err
	}
	return cfg, cfg.Validate()
}

// readKeys reads the configuration from all sources. Afterwards, k contains only the keys that the user has set.
func readKeys(k *koanf.Koanf, path string, environ []string, set []string) (Config, error) {
	cfg, err := readOwnKeys(k, path, environ, set)
	if err != nil {
		return cfg, err
	}
	cluster, err := readClusterFile(cfg.Node.DataDir)
	if err != nil {
		return cfg, err
	}
	return decodeOver(cfg.Node.DataDir, cluster, k)
}

// readOwnKeys loads the user's own settings into k and returns them decoded. It reads the file at path, the environment
// and --set, but not the settings files in the data directory.
func readOwnKeys(k *koanf.Koanf, path string, environ []string, set []string) (Config, error) {
	cfg := Default()
	if path != "" {
		if err := k.Load(file.Provider(path), textParser{yaml.Parser()}); err != nil {
			if errors.Is(err, fs.ErrNotExist) {
				return cfg, fmt.Errorf(
					"configuration file %s does not exist: name another with --config, or leave it out for the defaults",
					path,
				)
			}
			return cfg, fmt.Errorf("read configuration %s: %w", path, err)
		}
	}
	dropEmptySections(k)
	if err := checkKeys(k.Keys(), path); err != nil {
		return cfg, err
	}
	if err := checkUnderscores(environ); err != nil {
		return cfg, err
	}
	vars := env.Provider(".", env.Opt{
		Prefix:      EnvPrefix,
		EnvironFunc: func() []string { return environ },
		TransformFunc: func(key, value string) (string, any) {
			return envKey(key), value
		},
	})
	if err := k.Load(vars, nil); err != nil {
		return cfg, fmt.Errorf("read the environment's configuration: %w", err)
	}
	over, err := pairs(set)
	if err != nil {
		return cfg, err
	}
	if err := k.Load(confmap.Provider(over, "."), nil); err != nil {
		return cfg, fmt.Errorf("read --set: %w", err)
	}
	if err := checkKeys(k.Keys(), EnvPrefix+"* or --set"); err != nil {
		return cfg, err
	}
	return cfg, decode(k, &cfg)
}

// envKey returns the configuration key that an environment variable sets, or "" if it sets none.
func envKey(name string) string {
	if !strings.Contains(name, "__") {
		return ""
	}
	return strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(name, EnvPrefix)), "__", ".")
}

// envName returns the environment variable that sets a configuration key.
func envName(key string) string {
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(key, ".", "__"))
}

// checkUnderscores rejects typos such as ASSAYD_LISTEN_GRPC for ASSAYD_LISTEN__GRPC. Without this check, the variable
// would be silently ignored.
func checkUnderscores(environ []string) error {
	for _, key := range fieldKeys(reflect.TypeFor[Config](), "") {
		meant := envName(key)
		typo := strings.ReplaceAll(meant, "__", "_")
		setsTypo := func(v string) bool { return strings.HasPrefix(v, typo+"=") }
		if slices.ContainsFunc(environ, setsTypo) {
			return fmt.Errorf("%s in the environment is not a setting: write %s, with two underscores", typo, meant)
		}
	}
	return nil
}

func pairs(set []string) (map[string]any, error) {
	m := make(map[string]any, len(set))
	for _, s := range set {
		key, value, ok := strings.Cut(s, "=")
		if !ok || key == "" {
			return nil, fmt.Errorf("--set %q: write key=value, such as --set listen.grpc=127.0.0.1:0", s)
		}
		m[key] = value
	}
	return m, nil
}

func decode(k *koanf.Koanf, cfg any) error {
	err := k.UnmarshalWithConf("", cfg, koanf.UnmarshalConf{DecoderConfig: &mapstructure.DecoderConfig{
		TagName:          "koanf",
		Result:           cfg,
		WeaklyTypedInput: true, // the environment and --set supply only strings
		ErrorUnused:      true,
		DecodeHook: mapstructure.ComposeDecodeHookFunc(durationHook, numberToBytes, listHook,
			mapstructure.TextUnmarshallerHookFunc()),
	}})
	if err != nil {
		return fmt.Errorf("configuration: %s; `assayd config` shows each key with its description and default",
			oneLine(err))
	}
	return nil
}

// oneLine joins decoding errors into one line for the log.
func oneLine(err error) string {
	var faults []string
	for line := range strings.Lines(err.Error()) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "decoding failed") {
			faults = append(faults, line)
		}
	}
	return strings.Join(faults, "; ")
}

// durationHook parses durations. It rejects a bare number other than 0, because the unit would be ambiguous.
func durationHook(from, to reflect.Type, value any) (any, error) {
	if to != reflect.TypeFor[time.Duration]() {
		return value, nil
	}
	s := fmt.Sprint(value)
	if s == "0" {
		return time.Duration(0), nil
	}
	d, err := time.ParseDuration(s)
	if err != nil {
		return nil, fmt.Errorf("%q is not a duration: write it with its unit, such as 150ms or 2s", s)
	}
	return d, nil
}

func numberToBytes(from, to reflect.Type, value any) (any, error) {
	if to == reflect.TypeFor[Bytes]() && from.Kind() != reflect.String {
		return fmt.Sprint(value), nil
	}
	return value, nil
}

// dropEmptySections removes the sections that have no keys, so that they get their defaults. A section is empty when
// the user comments out all its lines.
func dropEmptySections(k *koanf.Koanf) {
	known := fieldKeys(reflect.TypeFor[Config](), "")
	for _, key := range k.Keys() {
		isSection := slices.ContainsFunc(known, func(field string) bool {
			return strings.HasPrefix(field, key+".")
		})
		if isSection && k.Get(key) == nil {
			k.Delete(key)
		}
	}
}

// checkKeys rejects unknown keys.
func checkKeys(keys []string, where string) error {
	known := fieldKeys(reflect.TypeFor[Config](), "")
	var bad []string
	for _, key := range keys {
		if !slices.Contains(known, key) && !isProviderOption(key, known) {
			bad = append(bad, fmt.Sprintf("%q (did you mean %q?)", key, nearest(key, known)))
		}
	}
	if len(bad) == 0 {
		return nil
	}
	return fmt.Errorf("unknown configuration key %s in %s; `assayd config` lists all keys",
		strings.Join(bad, ", "), where)
}

// isProviderOption reports whether key sets an option of a known inference backend, as in
// models.provider_options.cuda.OPTION. The option's name is checked later, by Validate.
func isProviderOption(key string, known []string) bool {
	return strings.HasPrefix(key, "models.provider_options.") &&
		slices.Contains(known, key[:strings.LastIndex(key, ".")])
}

func fieldKeys(t reflect.Type, prefix string) []string {
	var keys []string
	for f := range fields(t) {
		key := prefix + f.Tag.Get("koanf")
		if f.Type.Kind() == reflect.Struct {
			keys = append(keys, fieldKeys(f.Type, key+".")...)
		} else {
			keys = append(keys, key)
		}
	}
	return keys
}

// fields returns the struct fields of t that are settings, including fields promoted from embedded structs.
func fields(t reflect.Type) iter.Seq[reflect.StructField] {
	return slices.Values(slices.DeleteFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
		return f.Anonymous || f.Tag.Get("koanf") == "-"
	}))
}

// nearest returns the known key at the smallest edit distance.
func nearest(key string, known []string) string {
	best, dist := "", 1<<30
	for _, k := range known {
		if d := editDistance(key, k); d < dist {
			best, dist = k, d
		}
	}
	return best
}

func editDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := 1; i <= len(a); i++ {
		diagonal := row[0]
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := diagonal
			if a[i-1] != b[j-1] {
				cost++
			}
			diagonal = row[j]
			row[j] = min(cost, row[j]+1, row[j-1]+1)
		}
	}
	return row[len(b)]
}

// textParser names the remedy for a file in a code page, which the YAML parser would only call invalid.
type textParser struct{ koanf.Parser }

func (p textParser) Unmarshal(file []byte) (map[string]any, error) {
	text, err := inspection.DecodeText(file)
	if err != nil {
		return nil, err
	}
	return p.Parser.Unmarshal(text)
}
