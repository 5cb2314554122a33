// SPDX-License-Identifier: Apache-2.0

package assign

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"testing"
)

// kafkaGroup is an assignment by Kafka's assignors, as interop/java/Assign.java prints it.
type kafkaGroup struct {
	Negative   bool
	Partitions []int32
	Members    []struct {
		ID, Instance           string
		Topics                 []int
		Target, Range, Uniform [][]int32
	}
}

func (g *kafkaGroup) partitions(list [][]int32) []Partitions {
	var all []Partitions
	for _, l := range list {
		all = append(all, Partitions{g.id(int(l[0])), l[1:]})
	}
	return sorted(all)
}

func (g *kafkaGroup) id(topic int) [16]byte {
	id := [16]byte{15: byte(topic)}
	if g.Negative && topic%2 == 1 {
		id[0] = 0x80
	}
	return id
}

func topicName(t int) string { return fmt.Sprintf("t%d", t) }

// Assignments are equal to those of Kafka's own assignors. The file is the output of
// interop/java/Assign.java with the arguments 2 and 30 and the libraries of Kafka 4.4.
func TestSameAsKafka(t *testing.T) {
	t.Parallel()
	name := "testdata/kafka.jsonl"
	if other := os.Getenv("ASSIGNMENTS"); other != "" {
		name = other
	}
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	lines, balanced := 0, 0
	s := bufio.NewScanner(f)
	s.Buffer(nil, 1<<20)
	for s.Scan() {
		var g kafkaGroup
		if err := json.Unmarshal(s.Bytes(), &g); err != nil {
			t.Fatal(err)
		}
		lines++
		var view TopicView
		for i, n := range g.Partitions {
			view = append(view, Topic{ID: g.id(i), Name: topicName(i), Partitions: n})
		}
		spec := Spec{}
		for _, m := range g.Members {
			one := Member{ID: m.ID, InstanceID: m.Instance, Target: g.partitions(m.Target)}
			for _, topic := range m.Topics {
				one.Topics = append(one.Topics, topicName(topic))
			}
			spec.Members = append(spec.Members, one)
		}
		if !resolve(spec.Members, view).homogeneous {
			balanced++
		}
		for _, spec.Assignor = range []string{Range, Uniform} {
			got := Assign(spec, view)
			for i, m := range g.Members {
				want := m.Range
				if spec.Assignor == Uniform {
					want = m.Uniform
				}
				if !Equal(got[i], g.partitions(want)) {
					t.Errorf("line %d, %s, %s: got %v, want %v", lines, spec.Assignor, m.ID, got[i], want)
				}
			}
		}
		if t.Failed() {
			t.Fatalf("%s", s.Bytes())
		}
	}
	if err := s.Err(); err != nil {
		t.Fatal(err)
	}
	if balanced < 40 || lines-balanced < 40 {
		t.Errorf("%d lines with different subscriptions, %d with equal ones", balanced, lines-balanced)
	}
}
