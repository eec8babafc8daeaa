//go:build acceptance && linux

package kubernetes_test

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
)

var chart = testutil.RepoPath("deploy/helm/assay")

func TestChart(t *testing.T) {
	k := startKubernetes(t)
	k.test("helm-3", os.Getenv("ASSAY_HELM3"), testLifecycle)
	k.test("helm-4", "helm", testLifecycle)
	k.test("gitops", "helm", testWithoutLookup)
	k.test("one-node", "helm", testOneNode)
	k.test("three-nodes", "helm", testThreeNodes)
	k.test("pools", "helm", testPools)
}

func TestChartRefusesValuesThatCannotWork(t *testing.T) {
	const database = "database.url=postgres://assay@db1:5432/assay,"
	const pool = database + "pools.gpu.replicas=1,"
	for values, want := range map[string][]string{
		"replicas=2":     {"could pass a part that failed at another", "Set database.url"},
		"replicaCount=2": {"replicaCount"},
		"database.url=postgres://assay:secret@db1/assay":           {"contains a password", "database.passwordSecret"},
		database + "replicas=2,service.podAddresses={10.0.0.1}":    {"1 addresses for 2 replicas"},
		"service.address=10.0.0.1,service.podAddresses={10.0.0.1}": {"cannot share it"},
		"config.node.name=mine":                                    {"config.node.name is set by the chart"},
		"config.record.url=postgres://db1":                         {"config.record.url is set by the chart"},

		"pools.gpu.replicas=1":                      {"Pools need one database"},
		"serviceMonitor.enabled=true":               {"serviceMonitor.secret"},
		"podLabels.assay/pool=gpu":                  {"Remove it from podLabels"},
		"podAnnotations.checksum/config=x":          {"Remove it from podAnnotations"},
		pool + "pools.GPU.replicas=1":               {"GPU"},
		pool + "pools.gpu.database.url=x":           {"database"},
		pool + "pools.gpu.config.node.name=x":       {"pools.gpu.config.node.name is set by the chart"},
		pool + "pools.gpu.config.parts.no_read={x}": {"Move it to config.parts"},
		pool + "service.podAddresses={a}":           {"pools.gpu.service.podAddresses has 0 addresses"},

		pool + "service.podAddresses={a},pools.gpu.service.podAddresses={a}": {"cannot share it"},
		pool + "pools." + strings.Repeat("x", 50) + ".replicas=1":            {"more than 52 characters"},
	} {
		_, stderr, status := testutil.Run(t, exec.Command("helm", "template", chart, "--set", values))
		if status == 0 || !testutil.ContainsAll(stderr, want...) {
			t.Errorf("%s: got status %d and %q, want %q", values, status, stderr, want)
		}
	}
}

func TestThreadsFollowTheCPURequest(t *testing.T) {
	for values, want := range map[string]string{
		"replicas=1":                                     "threads: 2",
		"resources.requests.cpu=16":                      "threads: 16",
		"resources.requests.cpu=2.5":                     "threads: 3",
		"resources.requests.cpu=100m":                    "threads: 1",
		"resources.requests.cpu=4000m":                   "threads: 4",
		"resources.requests=null,resources.limits.cpu=6": "threads: 6",
		"resources=null":                                 "",
		"config.inference.threads=7":                     "threads: 7",
		"config.inference.threads=0":                     "threads: 0",
	} {
		for _, helm := range []string{"helm", os.Getenv("ASSAY_HELM3")} {
			objects := testutil.MustRun(t, exec.Command(helm, "template", chart, "--set", values))
			if got := regexp.MustCompile("threads: .*").FindString(objects); got != want {
				t.Errorf("%s with %s: got %q, want %q", helm, values, got, want)
			}
		}
	}
}

// onGPUs contains Helm values that request a GPU for each pod. The pods are scheduled but never start, because the fake
// GPU machines have no kubelet.
const onGPUs = `
database: {url: "postgres://assay@db1.plant/assay"}
resources: {limits: {nvidia.com/gpu: 1}}
tolerations: [{key: nvidia.com/gpu, operator: Exists}]
runtimeClassName: nvidia
supplementalGroups: [992]
image: {pullSecrets: [registry]}
extraVolumes: [{name: mes, secret: {secretName: mes}}]
extraVolumeMounts: [{name: mes, mountPath: /run/secrets/mes}]
service:
  podAddresses: [192.168.8.1, aoi-1.plant, 192.168.8.3]
  annotations: {example.com/address: "{address}"}
`

// untilScheduled waits until the pods are scheduled on the given machines, in any order. Pass "" for a pod that must
// remain unscheduled.
func (k *kube) untilScheduled(want ...string) (pods []pod) {
	k.t.Helper()
	k.until(fmt.Sprintf("the pods are on %q", want), func() error {
		pods = list[pod](k, k.path("pods"))
		var got []string
		for _, p := range pods {
			if p.Spec.NodeName != "" || strings.Contains(fmt.Sprint(p.Status), "anti-affinity") {
				got = append(got, p.Spec.NodeName)
			}
		}
		if slices.Sort(got); len(pods) != len(want) || !slices.Equal(got, want) {
			return fmt.Errorf("got %+v", pods)
		}
		return nil
	})
	return pods
}

func (k *kube) keys() map[string]string {
	return get[struct{ Data map[string]string }](k, k.path("secrets/line3")).Data
}

func testLifecycle(k *kube) {
	t := k.t
	k.install(onGPUs + "replicas: 2")
	first := k.untilScheduled("gpu-1", "gpu-2")
	keys := k.keys()
	wantSameKeys := func(after string) {
		if got := k.keys(); len(got) != 3 || !maps.Equal(got, keys) {
			t.Errorf("the keys have changed after %s", after)
		}
	}
	testutil.WantText(t, k.kubectl("get", "service/line3-1", "pod/line3-1", "-o", "yaml"),
		"example.com/address: aoi-1.plant", "runtimeClassName: nvidia", "- 992", "/run/secrets/mes", "name: registry")

	notes := k.install(onGPUs + "replicas: 3\nstorage: {size: 200Gi, className: fast}")
	k.untilScheduled("", "gpu-1", "gpu-2")
	wantSameKeys("an upgrade")
	testutil.WantText(t, notes, "storage.className has no effect")
	wantSizes := func(want string) {
		if got := k.kubectl("get", "pvc", "-o", "jsonpath={..spec.resources.requests.storage}"); got != want {
			t.Errorf("got volumes of %s, want %s", got, want)
		}
	}
	wantSizes("100Gi 100Gi 100Gi")
	k.kubectl("wait", "pvc/state-line3-2", "--for", "jsonpath={.status.phase}=Bound", "--timeout", "2m")
	k.shell(regexp.MustCompile("kubectl .* patch pvc .*").FindString(notes))
	wantSizes("200Gi 200Gi 200Gi")
	if notes := k.install(onGPUs + "replicas: 3\nstorage: {size: 200Gi}"); strings.Contains(notes, "storage") {
		t.Errorf("the notes speak of volumes that are as they should be:\n%s", notes)
	}
	k.install(onGPUs + "replicas: 3\nstorage: {size: 1Gi}")

	k.mustHelm("rollback", "line3", "1")
	for i, p := range k.untilScheduled("gpu-1", "gpu-2") {
		if p.Metadata.UID != first[i].Metadata.UID {
			t.Errorf("%s was replaced by a change of replicas or storage", p.Metadata.Name)
		}
	}
	if services := k.kubectl("get", "services", "-o", "name"); strings.Contains(services, "line3-2") {
		t.Errorf("the third pod's Service is left:\n%s", services)
	}
	wantSameKeys("a rollback")
	wantSizes("200Gi 200Gi 200Gi")

	k.mustHelm("uninstall", "line3")
	k.untilScheduled()
	k.install(onGPUs + "replicas: 2")
	k.untilScheduled("gpu-1", "gpu-2")
	wantSameKeys("a new installation")

	nextVersion := []string{"upgrade", "line3", chart, "--reuse-values", "--set", "image.tag=99.0.0"}
	const stop = "delete statefulsets -l app.kubernetes.io/instance=line3 --cascade=foreground"
	if output, ok := k.tryHelm(nextVersion...); ok || !strings.Contains(output, stop) {
		t.Fatalf("a minor upgrade beside running nodes must be refused with its remedy, but Helm says:\n%s", output)
	}
	k.kubectl(strings.Fields(stop + " --wait=false")...)
	k.untilScheduled()
	k.kubectl("wait", "--for=delete", "statefulset/line3", "--timeout=5m")
	k.mustHelm(nextVersion...)
	k.untilScheduled("gpu-1", "gpu-2")
	wantSameKeys("a minor upgrade")
	wantSizes("200Gi 200Gi 200Gi")
}

// testWithoutLookup installs the chart as Argo CD does, by applying the output of `helm template`. The chart then
// cannot look up existing objects in the cluster.
func testWithoutLookup(k *kube) {
	values := testutil.TempFile(k.t, "values.yaml", onGPUs)
	render := func(flags ...string) string {
		return k.mustHelm(append([]string{"template", "line3", chart, "-f", values}, flags...)...)
	}
	k.apply(render()) // kubectl validates strictly, so an unknown field fails the test.
	again := testutil.TempFile(k.t, "objects.yaml", render())
	_, stderr, _ := testutil.Run(k.t, exec.Command("kubectl", "-n", k.namespace, "apply", "-f", again))
	testutil.WantText(k.t, stderr, `Secret "line3" is invalid`, "immutable")

	own := render("--set", "existingSecret=mine")
	if own != render("--set", "existingSecret=mine") || strings.Contains(own, "kind: Secret") {
		k.t.Errorf("with existingSecret the chart draws something at random:\n%s", own)
	}
	k.apply(own)
}
