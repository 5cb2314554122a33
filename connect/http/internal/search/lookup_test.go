// SPDX-License-Identifier: Apache-2.0

package search

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"gregor/connect"
)

func timed() connect.Struct { return structOf("at", connect.TimestampSchema(), time.UnixMilli(1)) }

func TestAnIndexThatChangesBetweenTwoRequests(t *testing.T) {
	remove := func(f *fixture) { f.Must(http.MethodDelete, "/"+f.name, "") }
	for name, change := range map[string]func(*fixture){
		"deleted":        remove,
		"created again":  func(f *fixture) { remove(f); f.create("") },
		"now an alias":   func(f *fixture) { remove(f); f.Must(http.MethodPut, "/"+f.Name(), `{"aliases":{"`+f.name+`":{}}}`) },
		"_meta replaced": func(f *fixture) { f.Must(http.MethodPut, "/"+f.name+"/_mapping", `{"_meta":{"owner":"me"}}`) },
	} {
		f := newFixture(t)
		value := timed()
		f.write(f.records("a", value))

		change(f)
		f.write(f.records("b", value))
		if got := f.Types(f.name); got["at"] != "date" || got["_meta."+topicIDsKey] == "" {
			t.Errorf("%s: the mapping is %v, want a date and the topic's id", name, got)
		}
	}
}

func TestARolloverGetsItsMapping(t *testing.T) {
	value := timed()
	f := newFixture(t)
	f.Must(http.MethodPut, "/"+f.name+"-1", `{"aliases":{"`+f.name+`":{}}}`)
	f.write(f.records("a", value))
	f.Must(http.MethodPut, "/"+f.name+"-2", `{"aliases":{"`+f.name+`":{"is_write_index":true}}}`)
	f.write(f.records("b", value))
	f.expectTypes(f.name+"-2", map[string]string{"at": "date"})
	f.expectCount("index_warnings", 1) // Keys no longer reach the documents of the first index.

	f = newFixture(t, "data.stream.type=$X", "data.stream.dataset=app", "key.ignore=true")
	stream := f.name + "-app-" + f.name
	addStreamTemplate(f.Server, f.name)
	f.write(f.records(nil, value))
	f.Must(http.MethodPost, "/"+stream+"/_rollover", "")
	f.write(f.records(nil, value))
	f.expectTypes(".ds-"+stream+"-000002", map[string]string{"@timestamp": "date", "at": "date"})
}

func TestOneLookupCoversAllIndicesOfARequest(t *testing.T) {
	f := newFixture(t)
	var requests atomic.Int64
	f.disturb(func(http.ResponseWriter, *http.Request, http.Handler) bool {
		requests.Add(1)
		return false
	})
	value := timed()
	records := f.records("a", value, "b", value)
	records[1].Topic = f.Name()
	f.write(records)

	requests.Store(0)
	f.sink.(*sinkTask).indices.since = time.Now()
	f.write(records)
	if got := requests.Load(); got != 2 {
		t.Errorf("%d requests, want one lookup and one bulk request", got)
	}
}

func TestAnUpdateByQueryDropsNoRecord(t *testing.T) {
	f := newFixture(t)
	f.offset = 5
	f.write(f.records("k", `{"v":1}`))
	f.expect(`k={"v":1}`)

	f.Must(http.MethodPost, "/"+f.name+"/_update_by_query", "")
	f.write(f.records("k", `{"v":2}`))
	f.expect(`k={"v":2}`)
}

func TestGuessedTypesAndUnknownDocumentsAreReported(t *testing.T) {
	f := newFixture(t)
	bulk(t, f.Server, f.name, head("index", "old"), `{"at":1}`)
	f.expect(`old={"at":1}`)

	for range 2 {
		f.write(f.records("k", timed()))
	}
	f.expectCount("index_warnings", 2)
}

func TestTwoDateFormatsBlameTheirDocument(t *testing.T) {
	f := newFixture(t, "errors.tolerance=all")
	f.write(f.records("a", `{"days":["2020-01-01","2020/01/02"]}`, "b", `{}`))
	f.expect("b={}")
	f.expectRejected(0)
}

func TestAnEmptyIndexTakesATopicThatWasCreatedAgain(t *testing.T) {
	f := newFixture(t, "key.ignore=true")
	f.write(f.records(nil, `{"v":1}`))
	f.expect(`$X+0+0={"v":1}`)
	f.Must(http.MethodPost, "/"+f.name+"/_delete_by_query", `{"query":{"match_all":{}}}`)

	f.task.TopicIDs = map[string]string{f.name: "another"}
	f.offset = 0
	f.restart()
	f.write(f.records(nil, `{"v":2}`))
	f.expect(`$X+0+0={"v":2}`)
}

func TestVersionsOfDeletedDocumentsAreWaitedFor(t *testing.T) {
	f := newFixture(t)
	f.create(`{"settings":{"index.gc_deletes":"1h"},"mappings":{"_meta":{"` + topicIDsKey + `":["` + f.name + `:earlier"]}}}`)
	records := f.records("k", `{}`)
	x := &f.sink.(*sinkTask).indices

	for round := range 2 {
		if err := f.sink.Write(t.Context(), records); !isRetriable(err) {
			t.Fatalf("Write after %d minutes: %v, want it to wait for an hour", 40*round, err)
		}
		x.emptySince = x.emptySince.Add(-40 * time.Minute)
	}
	f.write(records)
	f.expect("k={}")
}
