// SPDX-License-Identifier: Apache-2.0

package architecture

import (
	"regexp"
	"strings"
	"testing"
)

// plainClients are the files and folders that may call kgo.NewClient, because their clients only send requests or produce.
// Every other client is made by bounded.NewClient, which limits the memory of decompressed records.
var plainClients = []string{
	"broker/brokertest", // Its clients belong to the user's test.
	"internal/cli/apply", "internal/cli/cluster", "internal/cli/server", "internal/cli/login.go", "internal/cli/tier.go",
	"internal/cli/kafka/producer_perf.go", "internal/cli/kafka/verifiable_producer.go",
	"internal/client/observe", "internal/client/options.go", "internal/client/sender.go",
	"internal/service/connect/herder", "internal/service/connect/server",
	"internal/service/gateway/producer", "internal/service/linksource", "internal/service/registry/store", "internal/service/standalone.go",
	"internal/testbroker", "streams/internal/kafka",
}

// promptPollers are the files and folders of the services that may use bounded.Poll, because they wait for no peer between two
// polls, or read only a few small records. Every other consumer needs a bounded.Reader, so that its stall stops nobody else.
var promptPollers = []string{"internal/service/connect/store", "internal/service/connect/task/preview.go", "connect/sql/internal/cdc/channels.go"}

var (
	pollsDirectly    = regexp.MustCompile(`\.Poll(Fetches|Records)\(`)
	makesClient      = regexp.MustCompile(`kgo\.New(Client|GroupTransactSession)\b`)
	consumes         = regexp.MustCompile(`kgo\.(ConsumeTopics|ConsumePartitions|ShareGroup)\(|\.AddConsume\w+\(|bounded\.Poll\(`)
	decompressesFree = regexp.MustCompile(`kgo\.(DefaultDecompressor|WithDecompressor)\b`)
)

// unboundedReading returns how a file could decompress whole fetches, or "".
func unboundedReading(file, source string) string {
	isPlain := within(file, plainClients...)
	switch {
	case within(file, "internal/client/bounded", "internal/testing"):
		return ""
	case decompressesFree.MatchString(source):
		return "it has a decompressor without a limit; use bounded.NewFetch"
	case makesClient.MatchString(source) && !isPlain:
		return "it makes a client; use bounded.NewClient"
	case consumes.MatchString(source) && isPlain && !within(file, "broker/brokertest"):
		return "it consumes, but is in plainClients; use bounded.NewClient, and remove it there"
	case pollsDirectly.MatchString(source):
		return "it polls a client directly, which fails at a postponed batch; use bounded.Poll"
	case strings.Contains(source, "bounded.Poll(") && within(file, "internal/service", "connect") && !within(file, promptPollers...):
		return "it may stall between two polls; use bounded.NewReader"
	}
	return ""
}

func TestEveryReaderIsBounded(t *testing.T) {
	for _, file := range productFiles(t) {
		if fault := unboundedReading(file, string(readFile(t, file))); fault != "" {
			t.Errorf("%s: %s", file, fault)
		}
	}
}

func TestUnboundedReadersAreFound(t *testing.T) {
	for _, c := range []struct{ file, source, want string }{
		{"internal/service/gateway/proxy/new.go", "kgo.NewClient(opts...)", "makes a client"},
		{"internal/cli/tier.go", "bounded.Poll(ctx, cl, 0)", "consumes"},
		{"connect/mirror/new.go", "kgo.DefaultDecompressor()", "decompressor"},
		{"internal/cli/records/new.go", "cl.PollRecords(ctx, 1)", "polls a client directly"},
		{"connect/mirror/new.go", "bounded.Poll(ctx, cl, 1)", "may stall"},
	} {
		if got := unboundedReading(c.file, c.source); !strings.Contains(got, c.want) {
			t.Errorf("%s with %s: %q, want a fault with %q", c.file, c.source, got, c.want)
		}
	}
}

// ownBatches are the files of the broker that read only batches which nodes wrote.
var ownBatches = []string{"internal/broker/coord/load.go", "internal/broker/quorum"}

var decompressesAtOnce = regexp.MustCompile(`\.Body\(|\.Each\([\w.]+, func\(\w+ batch\.Record\)`)

func TestBrokerDecompressesInSlots(t *testing.T) {
	exempt := 0
	for _, file := range productFiles(t) {
		switch {
		case !within(file, "internal/broker") || !decompressesAtOnce.Match(readFile(t, file)):
		case within(file, ownBatches...):
			exempt++
		default:
			t.Errorf("%s decompresses a batch without waiting for memory; use WithBody or EachInTurn", file)
		}
	}
	if exempt == 0 {
		t.Error("the pattern finds nothing in ownBatches, so it would miss other files too")
	}
}
