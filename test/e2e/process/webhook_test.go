package process_test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// The node and the webhook receiver are each killed ten times while 5000 parts are recorded. Every third part changes
// its verdict later. Each part's updates must arrive in order, including its final state. A redelivered message must
// keep its ID.
func TestWebhookMissesNoPartWhenNodeAndReceiverAreKilled(t *testing.T) {
	t.Parallel()
	const parts, batch, killEvery = 5000, 100, 5
	secret := testutil.TempFile(t, "secret", strings.Repeat("c2Vj", 11))
	addr := testutil.PrivateAddr(t) // Use a fixed address, because the receiver will restart.
	printed := &testutil.Buffer{}
	startReceiver := func() *testutil.Process {
		cmd := testutil.Command(t, "assay", "receive", "--secret-file", secret, "--listen", addr)
		// The receiver prints each message before acknowledging it, so a kill cannot hide a delivery.
		cmd.Stdout = printed
		return testutil.StartProcess(t, cmd)
	}
	receiver := startReceiver()
	webhook := fmt.Sprintf("delivery.webhooks=[{name: mes, url: %q, secret_file: %q}]", "http://"+addr, secret)
	n := testutil.NewChildNode(t, webhook).UseTinyModel(testutil.Boards).Start()

	// A webhook that lags behind gets only each part's latest state. So that at least one part arrives in two states,
	// let part 3 arrive alone, before the first batch reports it again and changes its verdict.
	n.RecordDroppedParts(2, 1)
	testutil.WaitFor(t, "the first state of part 3 has arrived", func() bool {
		return strings.Contains(printed.String(), " SN-3 ")
	})

	for first := 0; first < parts; first += batch {
		switch first / batch % killEvery {
		case 2:
			receiver.Kill()
			receiver = startReceiver()
		case 4:
			n.Kill()
			n.Start()
		}
		n.RecordDroppedParts(first, batch)
	}

	want := listParts(t, n)
	if len(want) != parts {
		t.Fatalf("the node has %d parts, want %d", len(want), parts)
	}
	var got deliveries
	testutil.Eventually(t, "the last state of every part has arrived", func() error {
		got = parseDeliveries(printed.String(), want)
		missing := 0
		for id, part := range want {
			if got.last[id].verdict != proto.ToVerdict(part.GetVerdict()).String() {
				missing++
			}
		}
		if missing > 0 {
			return fmt.Errorf("%d are missing", missing)
		}
		return nil
	})
	reportProblems(t, got.problems)
	if got.changed == 0 {
		t.Error("no part came in two states: their order was not checked")
	}
	t.Logf("%d parts over 10 kills of the node and 10 of the receiver: %d messages, %d of them repeats",
		parts, got.messages, got.repeats)
}

// listParts returns all parts by their ID.
func listParts(t *testing.T, n *testutil.Node) map[string]*assayv1.Part {
	t.Helper()
	parts := map[string]*assayv1.Part{}
	req := &assayv1.ListPartsRequest{PageSize: 1000}
	for more := true; more; more = req.PageToken != "" {
		page, err := assayv1.NewPartServiceClient(n.Conn()).ListParts(n.Context(), req)
		testutil.NoError(t, err)
		for _, p := range page.GetParts() {
			parts[p.GetId()] = p
		}
		req.PageToken = page.GetNextPageToken()
	}
	return parts
}

type partState struct {
	revision uint64
	verdict  string
}

// deliveries summarises the messages that the receivers printed.
type deliveries struct {
	last                       map[string]partState // the last state received for each part ID
	messages, repeats, changed int
	problems                   []string
}

// deliveryLine matches what `assay receive` prints: the message ID (part.revision), the serial and the verdict.
var deliveryLine = regexp.MustCompile(`(?m)^(\w+)\.(\d+) +(\S+) (\w+) `)

// parseDeliveries parses the webhook receiver's output, and checks the content and order of the messages.
func parseDeliveries(printed string, parts map[string]*assayv1.Part) deliveries {
	got := deliveries{last: map[string]partState{}}
	wrong := func(format string, args ...any) { got.problems = append(got.problems, fmt.Sprintf(format, args...)) }
	verdicts := map[string]string{} // by message ID
	for _, match := range deliveryLine.FindAllStringSubmatch(printed, -1) {
		id := match[1]
		message := id + "." + match[2]
		revision, _ := strconv.ParseUint(match[2], 10, 64)
		serial := match[3]
		verdict := match[4]
		if serial != parts[id].GetSerial() {
			wrong("message %s is of part %s", message, serial)
			continue
		}
		got.messages++
		if first, repeated := verdicts[message]; repeated {
			got.repeats++
			if first != verdict {
				wrong("message %s says %s, then %s", message, first, verdict)
			}
			continue
		}
		if before, known := got.last[id]; known {
			got.changed++
			if revision < before.revision {
				wrong("part %s comes at revision %d, then for the first time at %d", id, before.revision, revision)
			}
		}
		verdicts[message] = verdict
		got.last[id] = partState{revision, verdict}
	}
	return got
}
