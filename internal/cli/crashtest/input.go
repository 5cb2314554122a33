// SPDX-License-Identifier: Apache-2.0

package crashtest

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/cli/schemas"
	"gregor/internal/schema/registryclient"
	"gregor/internal/testbroker"
)

// part is a third of the input, named by when it is sent.
type part int

const (
	before part = iota
	during
	after
	parts = 3
)

// topicInput is the input of one topic.
type topicInput struct {
	topic      string
	partitions int32
	records    []*kgo.Record
	// taken counts the first records, which have been sent.
	taken int
}

// take returns the further records up to a share of a part. A topic with too few records has them in the earlier parts.
func (in *topicInput) take(p part, share float64) []*kgo.Record {
	begin := func(p part) int { return (len(in.records)*int(p) + parts - 1) / parts }
	first := in.taken
	in.taken = max(first, begin(p)+int(math.Ceil(share*float64(begin(p+1)-begin(p)))))
	return in.records[first:in.taken]
}

// inputFile says what the command has made of a file.
type inputFile struct {
	File    string `json:"file"`
	Topic   string `json:"topic"`
	Records int    `json:"records"`
	Form    string `json:"form"`
}

const (
	// maxInputBytes keeps the brokers of all scenarios within a small machine's memory.
	maxInputBytes = 8 << 20
	maxPartitions = 100
	// defaultPartitions gives a second instance something to do.
	defaultPartitions = 2
)

// readInput reads a file once for all runs, because it may be a pipe.
func readInput(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, maxInputBytes+1))
	if len(content) > maxInputBytes {
		return nil, fmt.Errorf("%s has more than %d MiB; a few dozen records are enough", path, maxInputBytes>>20)
	}
	return content, err
}

func (o *options) inputTopics() (topics []string) {
	for _, file := range o.files {
		topics = append(topics, file.Topic)
	}
	return topics
}

// prepare registers the schemas and creates the topics at a new broker, and returns the input for it.
func (t *test) prepare(ctx context.Context, cluster *testbroker.Cluster) (input []topicInput, _ error) {
	registry, err := t.registerSchemas(ctx, cluster.Nodes()[0].URL("registry"))
	if err != nil {
		return nil, err
	}

	partitions, most := maps.Clone(t.partitions), 0
	var notices strings.Builder
	var files []inputFile
	defer t.announcing.Do(func() { t.announce(files, notices.String()) })
	for _, file := range t.files {
		records, form, err := t.format.Read(ctx, file, registry, &notices)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file.Name, err)
		}
		files = append(files, inputFile{File: file.Name, Topic: file.Topic, Records: len(records), Form: form})
		in := topicInput{topic: file.Topic, partitions: partitions[file.Topic], records: records}
		if err := in.place(); err != nil {
			return nil, fmt.Errorf("%s: %w", file.Name, err)
		}
		input = append(input, in)
		partitions[in.topic], most = in.partitions, max(most, len(records))
	}
	if most < parts {
		return nil, fmt.Errorf("the input needs a file with at least %d records, to send some before, during and after a fault", parts)
	}

	for _, topic := range slices.Sorted(maps.Keys(partitions)) {
		if err := cluster.CreateTopic(ctx, cluster.ReplicatedTopic(topic, partitions[topic], nil)); err != nil {
			return nil, err
		}
		if err := cluster.AwaitTopic(ctx, topic); err != nil {
			return nil, err
		}
	}
	return input, nil
}

// announce comes before the application starts, which may fail because of its input.
func (t *test) announce(files []inputFile, warnings string) {
	t.inputFiles = files
	if t.clearReport != nil {
		t.clearReport()
	}
	fmt.Fprint(t.env.Err, warnings)
	for _, f := range files {
		if !t.json {
			fmt.Fprintf(t.env.Err, "Read %s from %s as %s.\n", plural.Count(f.Records, "record"), f.File, f.Form)
		}
	}
}

// place chooses the number of partitions unless it is set, and spreads the records without a key in the same way in every run.
func (in *topicInput) place() error {
	needed := int32(1)
	for _, r := range in.records {
		needed = max(needed, min(r.Partition, maxPartitions)+1)
	}
	if in.partitions == 0 {
		in.partitions = min(max(needed, defaultPartitions), maxPartitions)
	}
	if needed > in.partitions {
		return fmt.Errorf("a record names a partition that is not among the %d of topic %s", in.partitions, in.topic)
	}

	for i, r := range in.records {
		if r.Partition == testbroker.ByKey && r.Key == nil {
			r.Partition = int32(i) % in.partitions
		}
	}
	return nil
}

// registerSchemas returns nil if there are no schemas. Their order gives them the same ids at every broker.
func (o *options) registerSchemas(ctx context.Context, url string) (*registryclient.Client, error) {
	if len(o.schemas) == 0 {
		return nil, nil
	}
	for _, s := range o.schemas {
		register := schemas.Command(&command.Env{Out: io.Discard, Err: io.Discard}) // It has no profile, which could add a login.
		register.SilenceErrors, register.SilenceUsage = true, true
		register.SetArgs([]string{"register", "--registry", url, "--", s.name, s.value})
		if err := register.ExecuteContext(ctx); err != nil {
			return nil, fmt.Errorf("--schema %s: %w", s.name, err)
		}
	}
	return registryclient.New(registryclient.Config{URLs: []string{url}})
}
