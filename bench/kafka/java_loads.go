// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// producers is a load of Kafka's ProducerPerformance.
type producers struct {
	size          int
	rate          int // Zero is full speed.
	instances     int // Zero is one.
	documents     bool
	transactional bool
	tls           bool
	far           bool
	settles       bool // The percentiles leave out the first fifth of the records, so that they do not show the client's start.
	args          []string
	properties    []string
}

// leastRecords is the size of the load that first finds a side's rate.
func (p producers) leastRecords() int { return max(3_000_000, p.instances*300_000) / p.size }

func (p producers) run(ctx context.Context, t *trial, d time.Duration) (outcome, error) {
	instances := max(1, p.instances)
	each := recordsIn(d, float64(p.rate))
	if p.rate == 0 {
		each = t.count(d, p.leastRecords()) / instances
	}

	var programs [][]string
	for i := range instances {
		programs = append(programs, p.program(t, each, i))
	}
	start := time.Now()
	output, err := t.session.clients.tools.run(ctx, programs...)
	if err != nil {
		return outcome{}, err
	}
	elapsed := time.Since(start)
	load, err := parseProducers(output, instances, each)
	if err != nil {
		return outcome{}, err
	}
	if p.settles {
		load.Latency, err = parseSteadyState(output)
		if err != nil {
			return outcome{}, err
		}
	}
	if instances > 1 { // They do not start at the same moment, so no instance's own time covers all.
		load.Seconds = elapsed.Seconds()
	}
	load.RecordSize = p.size
	return outcome{Load: load, appended: load.Records, markers: p.transactional}, nil
}

func (p producers) program(t *trial, records, instance int) []string {
	rate := -1
	if p.rate > 0 {
		rate = p.rate
	}
	words := []string{
		"org.apache.kafka.tools.ProducerPerformance", "--topic", t.topic.name,
		"--num-records", strconv.Itoa(records), "--throughput", strconv.Itoa(rate),
	}
	if p.far {
		words = append(words, "--bootstrap-server", t.cluster.nodes[0].far)
	} else {
		words = append(words, t.cluster.connectionFlags(p.tls)...)
	}
	if p.settles {
		words = append(words, "--warmup-records", strconv.Itoa(records/5))
	}
	if file := p.payloadFile(t); file != "" {
		words = append(words, "--payload-file", file)
	} else {
		words = append(words, "--record-size", strconv.Itoa(p.size))
	}
	if p.transactional {
		words = append(words, "--transaction-duration-ms", "100")
	}
	words = append(words, p.args...)
	// Clients in one JVM need different ids for their metrics.
	words = append(words, "--command-property", fmt.Sprintf("client.id=producer-%d", instance))
	return append(words, p.properties...)
}

// payloadFile is empty if the tool makes the records itself. That takes most of its CPU time, so that beside an emulator
// the processor would set the limit, and not the volume. Many instances would take longer to read the file.
func (p producers) payloadFile(t *trial) string {
	switch {
	case p.documents:
		return filepath.Join(t.session.scratch, fmt.Sprintf("documents-%d", p.size))
	case t.row.disk != localDisk && p.instances <= 1:
		return filepath.Join(t.session.scratch, fmt.Sprintf("letters-%d", p.size))
	}
	return ""
}

// payloadBytes is far more than a commit of Gregor's journal. The tool draws records from its file at random, and
// with a small file the journal would compress their repeats.
const payloadBytes = 10_000_000

func writePayloads(folder string) error {
	for name, texts := range map[string][]string{
		"documents-1000": documents(payloadBytes/1000, 1000),
		"letters-1000":   letters(payloadBytes/1000, 1000),
		"letters-100":    letters(payloadBytes/100, 100),
	} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(strings.Join(texts, "\n")), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// letters returns records like the tool's own.
func letters(count, size int) []string {
	random := rand.New(rand.NewPCG(1, 2))
	texts := make([]string, count)
	for i := range texts {
		text := make([]byte, size)
		for at := range text {
			text[at] = 'A' + byte(random.IntN(26))
		}
		texts[i] = string(text)
	}
	return texts
}

// documents returns JSON texts of exactly the given size. The tool's own records are random letters, which lz4 cannot compress.
func documents(count, size int) []string {
	random := rand.New(rand.NewPCG(1, 2))
	states := []string{"ordered", "paid", "packed", "shipped", "returned"}
	texts := make([]string, count)
	for i := range texts {
		text := fmt.Sprintf(`{"order":%d,"items":[`, random.Uint32())
		for separator := ""; len(text) < size-100; separator = "," {
			text += fmt.Sprintf(`%s{"article":"%08x","quantity":%d,"cents":%d,"state":%q}`,
				separator, random.Uint32(), 1+random.IntN(9), random.IntN(100_000), states[random.IntN(len(states))])
		}
		text += `],"note":"`
		texts[i] = text + strings.Repeat("x", size-len(text)-2) + `"}`
	}
	return texts
}

const smallRecordSize = 100

func roundTrips(ctx context.Context, t *trial, d time.Duration) (outcome, error) {
	records := t.count(d, 50)
	output, err := t.session.clients.tools.run(ctx, []string{
		"org.apache.kafka.tools.EndToEndLatency", "--bootstrap-server", t.cluster.bootstrap(), "--topic", t.topic.name,
		"--num-records", strconv.Itoa(records), "--producer-acks", "all", "--record-size", strconv.Itoa(smallRecordSize),
	})
	if err != nil {
		return outcome{}, err
	}
	load, err := parseRoundTrips(output, records)
	load.RecordSize = smallRecordSize
	return outcome{Load: load, appended: records}, err
}

func pacedLatency(ctx context.Context, t *trial, d time.Duration) (outcome, error) {
	const rate = 1000
	records := recordsIn(d, rate)
	output, err := t.session.clients.tools.run(ctx, []string{
		"PacedLatency", t.cluster.bootstrap(), t.topic.name, strconv.Itoa(records), strconv.Itoa(rate), strconv.Itoa(smallRecordSize),
	})
	if err != nil {
		return outcome{}, err
	}
	load, err := parseTimings(output)
	load.RecordSize = smallRecordSize
	return outcome{Load: load, appended: load.Records + 1}, err
}

func appends(ctx context.Context, t *trial, d time.Duration) (outcome, error) {
	program := []string{"Appends", strconv.FormatInt(d.Milliseconds(), 10), strconv.Itoa(t.row.partitions), strconv.Itoa(smallRecordSize)}
	if t.side.system == bookKeeper {
		program = append(program, "ledgers", t.cluster.nodes[0].quorum, strconv.Itoa(t.session.nodes))
	} else {
		program = append(program, "partitions", t.cluster.bootstrap(), t.topic.name)
	}
	output, err := t.session.clients.appends.run(ctx, program)
	if err != nil {
		return outcome{}, err
	}
	load, err := parseTimings(output)
	load.RecordSize = smallRecordSize
	return outcome{Load: load, appended: load.Records + t.row.partitions}, err
}
