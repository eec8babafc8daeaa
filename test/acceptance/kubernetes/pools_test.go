//go:build acceptance && linux

package kubernetes_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
)

const mainPoolValues = recipeValues + `
antiAffinity: preferred
minReadySeconds: 1
resources: {requests: {cpu: 500m}}
config:
  inference: {measure: 0s}
  images: {min_free: 0}
database: {url: "postgres://assay@db1.plant:%s/postgres", passwordSecret: {name: db}, caSecret: {name: db}}
service: {address: 192.168.8.49, podAddresses: [192.168.8.40]}
`

// poolValues adds a pool that runs, and a pool that is only scheduled, because the GPU machines have no kubelet.
const poolValues = `
serviceMonitor: {enabled: true, secret: monitor}
pools:
  large:
    replicas: 1
    resources: {requests: {cpu: 3}}
    storage: {size: 20Gi}
    config: {images: {budget: 5GiB}}
    podLabels: {team: vision}
    podAnnotations: {example.com/owner: quality}
    service: {podAddresses: [192.168.8.41]}
  gpu:
    replicas: 1
    resources: {limits: {nvidia.com/gpu: 1}}
    tolerations: [{key: nvidia.com/gpu, operator: Exists}]
    nodeSelector: {kubernetes.io/hostname: gpu-2}
    service: {podAddresses: [192.168.8.42]}
`

// serviceMonitorCRD stands in for the Prometheus Operator's definition, and accepts any content.
const serviceMonitorCRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: servicemonitors.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: ServiceMonitor, plural: servicemonitors}
  versions:
    - {name: v1, served: true, storage: true,
       schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
`

func (k *kube) jsonPath(path string, objects ...string) string {
	k.t.Helper()
	return k.kubectl(append([]string{"get", "-o", "jsonpath=" + path}, objects...)...)
}

func testPools(k *kube) {
	t := k.t
	k.apply(serviceMonitorCRD)
	_, port, _ := net.SplitHostPort(k.startDatabase().Addr())
	values := fmt.Sprintf(mainPoolValues, port)
	k.install(values, "--wait")
	k.pushModel()
	credential := k.newCredential()
	identities := func() string {
		return k.jsonPath(
			"{..uid} {..selector} {..volumeClaimTemplates} {..volumeName} {..clusterIP} {..loadBalancerIP}",
			"statefulset/line3",
			"pvc/state-line3-0",
			"service/line3",
			"service/line3-0",
			"service/line3-nodes",
		)
	}
	before := identities()
	mainPod := k.jsonPath("{.metadata.uid}", "pod/line3-0")

	t.Log("each pool has its own machine, volume and settings, and joins the cluster")
	values += poolValues
	k.install(values)
	k.untilScheduled("gpu-2", machine, machine)
	k.untilAssay("line3-0", "cluster", "line3-large-0", "192.168.8.41:7070")
	k.untilJudging("line3-0", "line3-large-0")
	k.judgeAt(credential, "192.168.8.41:7070")
	configs := get[struct{ Data map[string]string }](k, k.path("configmaps/line3-config")).Data
	testutil.WantText(t, configs["line3-large-0.yaml"], "threads: 3", "budget: 5GiB", "min_free: 0")
	testutil.WantText(t, configs["line3-0.yaml"], "threads: 1", "images:\n  min_free: 0")
	testutil.WantText(t, k.kubectl("get", "pod/line3-large-0", "pvc/state-line3-large-0", "-o", "yaml"),
		"team: vision", "example.com/owner: quality", "storage: 20Gi")
	k.kubectl("wait", "pdb/line3", "--for", "jsonpath={.status.expectedPods}=3", "--timeout", "2m")
	testServiceMonitor(k, 2)
	testutil.WantText(t, k.install(values, "--set", "pools.large.storage.size=30Gi"),
		"pools.large.storage.size", "patch pvc state-line3-large-0 -p")

	t.Log("removing the pools leaves the main pool as it was")
	k.install(strings.TrimSuffix(values, poolValues))
	if k.untilScheduled(machine)[0].Metadata.UID != mainPod {
		t.Error("adding or removing pools has replaced the main pool's pod")
	}
	if after := identities(); after != before {
		t.Errorf("the StatefulSet, its volume or an address has changed from\n%s\nto\n%s", before, after)
	}
	k.judgeAt(credential, "192.168.8.40:7070")
}

// testServiceMonitor finds and scrapes the running pods as the ServiceMonitor tells Prometheus to.
func testServiceMonitor(k *kube, pods int) {
	t := k.t
	endpoint := func(field string) string { return k.jsonPath("{.spec.endpoints[0]."+field+"}", "servicemonitor/line3") }
	monitor, err := proto.ReadCredential(testutil.TempFile(t, "monitor.assay",
		k.assay("line3-0", "keys", "create", "prometheus", "--role", "monitor")))
	testutil.NoError(t, err)
	trust := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: endpoint("tlsConfig.serverName")}
	trust.RootCAs.AppendCertsFromPEM([]byte(k.assay("line3-0", "certs", "export")))
	client := http.Client{Transport: &http.Transport{TLSClientConfig: trust, DisableKeepAlives: true}}

	// The port must exist in only one Service, or Prometheus would count each frame several times.
	port := k.jsonPath(`{..ports[?(@.name=="`+endpoint("port")+`")].targetPort}`, "services")
	addresses := strings.Fields(
		k.jsonPath("{..addresses[0]}", "endpointslices", "-l", "kubernetes.io/service-name=line3-nodes"))
	if len(addresses) != pods || len(strings.Fields(port)) != 1 {
		t.Fatalf("got the addresses %q and the ports %q, want %d addresses and one port", addresses, port, pods)
	}
	for _, address := range addresses {
		url := endpoint("scheme") + "://" + net.JoinHostPort(address, port) + "/metrics"
		request, err := http.NewRequestWithContext(testutil.Context(t), http.MethodGet, url, nil)
		testutil.NoError(t, err)
		request.Header.Set("Authorization", "Bearer "+monitor.Key)
		// The other pods learn of the new key only when they next poll the database.
		k.until("the pod accepts the monitor's key", func() error {
			response, err := client.Do(request)
			testutil.NoError(t, err)
			testutil.NoError(t, response.Body.Close())
			if response.StatusCode != http.StatusOK {
				return fmt.Errorf("%s: got %s", url, response.Status)
			}
			return nil
		})
	}
}
