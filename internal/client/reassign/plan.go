// SPDX-License-Identifier: Apache-2.0

package reassign

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/client"
)

// AnyDir leaves the choice of a directory to the broker.
const AnyDir = "any"

// Replica is one replica of a partition.
type Replica struct {
	client.TopicPartition
	Broker int32
}

// String is how Java prints a TopicPartitionReplica.
func (r Replica) String() string { return fmt.Sprintf("%s-%d", r.TopicPartition, r.Broker) }

// SortedReplicas are the keys of m by broker, topic and partition.
func SortedReplicas[V any](m map[Replica]V) []Replica {
	return slices.SortedFunc(maps.Keys(m), compareReplicas)
}

func compareReplicas(a, b Replica) int {
	return cmp.Or(cmp.Compare(a.Broker, b.Broker), client.ComparePartitions(a.TopicPartition, b.TopicPartition))
}

// Plan is what --reassignment-json-file says, in its order.
type Plan struct {
	List     []client.TopicPartition           // in the file's order
	Replicas map[client.TopicPartition][]int32 // what they are to be
	Dirs     map[Replica]string                // log directories, where the file names them
	twice    []client.TopicPartition
}

// ParsePlan reads a plan.
func ParsePlan(raw []byte) (Plan, error) {
	plan := Plan{Replicas: map[client.TopicPartition][]int32{}, Dirs: map[Replica]string{}}
	var doc struct {
		Version    *int
		Partitions []struct {
			Topic     *string
			Partition *int32
			Replicas  *[]int32
			Dirs      *[]string `json:"log_dirs"`
		}
	}
	if len(bytes.TrimSpace(raw)) == 0 {
		return plan, errors.New("The input string shouldn't be empty")
	}
	if err := json.Unmarshal(raw, &doc); err != nil {
		return plan, err
	}
	if doc.Version != nil && *doc.Version != 1 {
		return plan, fmt.Errorf("Not supported version field value %d", *doc.Version)
	}
	for _, p := range doc.Partitions {
		switch {
		case p.Topic == nil:
			return plan, errors.New("No such field exists: `topic`")
		case p.Partition == nil:
			return plan, errors.New("No such field exists: `partition`")
		case p.Replicas == nil:
			return plan, errors.New("No such field exists: `replicas`")
		}
		tp := client.TopicPartition{Topic: *p.Topic, Partition: *p.Partition}
		replicas := *p.Replicas
		if p.Dirs != nil {
			if len(*p.Dirs) != len(replicas) {
				return plan, fmt.Errorf("Size of replicas list [%s] is different from size of log dirs list [%s] for partition %s",
					join(replicas, ", "), join(*p.Dirs, ", "), tp)
			}
			for i, d := range *p.Dirs {
				if d != AnyDir {
					plan.Dirs[Replica{tp, replicas[i]}] = d
				}
			}
		}
		if _, has := plan.Replicas[tp]; has {
			plan.twice = append(plan.twice, tp)
		}
		plan.List = append(plan.List, tp)
		plan.Replicas[tp] = replicas
	}
	return plan, nil
}

// Check refuses what cannot be carried out, though it can be verified.
func (plan Plan) Check() error {
	if len(plan.List) == 0 {
		return errors.New("Partition reassignment list cannot be empty")
	}
	var doubled []string
	for _, tp := range plan.List {
		if len(plan.Replicas[tp]) == 0 {
			return errors.New("Partition replica list cannot be empty")
		}
		if twice := Duplicates(plan.Replicas[tp]); len(twice) > 0 {
			doubled = append(doubled, fmt.Sprintf("%s contains multiple entries for %s", tp, join(twice, ",")))
		}
	}
	if len(plan.twice) > 0 {
		return fmt.Errorf("Partition reassignment contains duplicate topic partitions: %s", join(slices.Compact(plan.twice), ","))
	}
	if len(doubled) > 0 {
		return fmt.Errorf("Partition replica lists may not contain duplicate entries: %s", strings.Join(doubled, ". "))
	}
	return nil
}

// Duplicates are the elements that are in list more than once.
func Duplicates[T comparable](list []T) (out []T) {
	for i, x := range list {
		if slices.Contains(list[:i], x) && !slices.Contains(out, x) {
			out = append(out, x)
		}
	}
	return out
}

func join[T any](list []T, separator string) string {
	words := make([]string, len(list))
	for i, v := range list {
		words[i] = fmt.Sprint(v)
	}
	return strings.Join(words, separator)
}

// FormatPlan writes a plan as ParsePlan reads it. Replicas without a directory
// get AnyDir.
func FormatPlan(replicas map[client.TopicPartition][]int32, dirs map[Replica]string) (string, error) {
	type partition struct {
		Topic     string   `json:"topic"`
		Partition int32    `json:"partition"`
		Replicas  []int32  `json:"replicas"`
		Dirs      []string `json:"log_dirs"`
	}
	doc := struct {
		Version    int         `json:"version"`
		Partitions []partition `json:"partitions"`
	}{1, []partition{}}
	for _, tp := range client.SortedPartitions(replicas) {
		where := []string{}
		for _, r := range replicas[tp] {
			where = append(where, cmp.Or(dirs[Replica{tp, r}], AnyDir))
		}
		doc.Partitions = append(doc.Partitions, partition{Topic: tp.Topic, Partition: tp.Partition, Replicas: replicas[tp], Dirs: where})
	}
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	err := enc.Encode(doc)
	return strings.TrimSuffix(b.String(), "\n"), err
}

// ParseTopics reads --topics-to-move-json-file.
func ParseTopics(raw []byte) ([]string, error) {
	var doc struct {
		Version *int
		Topics  []struct{ Topic *string }
	}
	if err := json.Unmarshal(raw, &doc); err != nil {
		return nil, errors.New("The input string is not a valid JSON")
	}
	if doc.Version != nil && *doc.Version != 1 {
		return nil, fmt.Errorf("Not supported version field value %d", *doc.Version)
	}
	var out []string
	for _, t := range doc.Topics {
		if t.Topic == nil {
			return nil, errors.New("No such field exists: `topic`")
		}
		out = append(out, *t.Topic)
	}
	return out, nil
}
