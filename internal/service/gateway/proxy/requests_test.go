// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"gregor/internal/service"
	"gregor/internal/testing/assert"
)

// newCall returns a request about the topic t and the group g. It has no clients, so a route that goes on to a broker panics.
func newCall(t *testing.T, path, contentType, body string) *call {
	r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(body))
	r.Header.Set("Content-Type", contentType)
	r.SetPathValue("topic", "t")
	r.SetPathValue("group", "g")
	return &call{proxy: &proxy{env: &service.Env{}}, session: &session{}, r: r, ctx: t.Context()}
}

func TestInvalidRequestsReachNoBroker(t *testing.T) {
	ofInstance := func(serve func(*call, *instance) (any, error)) route {
		return func(c *call) (any, error) { return serve(c, &instance{}) }
	}
	for _, c := range []struct {
		serve            route
		path, body, want string
	}{
		{produceV2, "/topics/t", `{"records":[]}`, "422 records must be an array of 1 to"},
		{produceV2, "/topics/t", `{"records":[null]}`, "422 records[0] is null"},
		{produceV2, "/topics/t", `{"records":[{"key":"YQ","payload":"YQ"}]}`, `422 The body has the unknown field "payload"`},
		{produceV2, "/topics/t", `{"records":[{"value":"YQ","topic":"u"}]}`, "422 records[0] names another topic"},
		{produceV2, "/topics/t", `{"records":[{"value":"YQ"},{"value":{}}]}`, "42203 records[1] does not fit"},
		{produceV2, "/topics/t", `{"records":[{"value":"YQ","partition":-1}]}`, "40402 "},
		{produceV2, "/topics/t", `{"records":[{"value":"YQ"}],"partition":1}`, `422 The body has the unknown field "partition"`},

		{produceBatch, "/v3/", `{"entries":[{"id":"1"},{"id":"1"}]}`, "400 Each entry needs an id of its own"},
		{produceBatch, "/v3/", `{"entries":[{}]}`, "400 Each entry needs an id of its own"},
		{createTopic, "/v3/", `{}`, "400 Expected topic_name"},
		{createTopic, "/v3/", `{"topic_name":"t","partitions":3}`, `400 The body has the unknown field "partitions"`},
		{setConfig, "/v3/", `{}`, `400 Expected {"value"`},
		{setConfig, "/v3/", `{"value":1,"operation":"DELETE"}`, `400 Expected {"value"`},
		{alterConfigs, "/v3/", `{}`, `400 Expected {"data"`},
		{alterConfigs, "/v3/", `{"data":[{"name":"a","value":1,"operation":"APPEND"}]}`, "400 operation must be SET or DELETE"},
		{createACL, "/v3/", `{"resource_type":"TOPIC"}`, "400 Expected pattern_type"},
		{deleteACLs, "/v3/?resource_type=TOPIC", "", "400 Expected pattern_type"},
		{deleteACLs, "/v3/?principal=%zz", "", "400 invalid URL escape"},
		{followTopic, "/v3/?format=xml", "", `400 The format "xml" is none of`},
		{followTopic, "/v3/?format=avro", "", "422 Formats with a schema need a registry"},
		{followTopic, "/v3/?from=0", "", "400 The parameter from must be"},

		{createInstance, "/consumers/g", `{"auto.offset.rest":"earliest"}`, `42204 Invalid consumer configuration: "auto.offset.rest"`},
		{createInstance, "/consumers/g", `{"group.id":"h"}`, `42204 Invalid consumer configuration: "group.id"`},
		{createInstance, "/consumers/g", `{"format":"avro"}`, "need a registry"},
		{ofInstance(subscribe), "/", `{"topics":[""]}`, "422 Expected topics or topic_pattern"},
		{ofInstance(subscribe), "/", `{"topics":["t"],"topic_pattern":"u"}`, "40901 "},
		{ofInstance(assign), "/", `{"partitions":[{"topic":"t"}]}`, "422 Each element of partitions needs"},
		{ofInstance(commitOffsets), "/", `{"offset":[]}`, `422 The body has the unknown field "offset"`},
		{ofInstance(commitOffsets), "/", `{"offsets":[{"topic":"t","offset":1}]}`, "422 Each element of offsets needs"},
		{ofInstance(commitOffsets), "/", `{"offsets":[{"topic":"t","partition":0,"offset":9223372036854775807}]}`, "422 Each element of offsets needs"},
		{ofInstance(seek), "/", `{}`, "422 Expected offsets"},
		{ofInstance(seek), "/", `{"offsets":[{"topic":"t","partition":0,"offset":1}]}`, "40903 The partition t-0 is not assigned"},
		{ofInstance(readRecords), "/?timeout=-2", "", "400 The parameter timeout must be"},
		{ofInstance(readRecords), "/", "", "40903 The consumer instance has no subscription"},
	} {
		_, err := c.serve(newCall(t, c.path, "application/json", c.body))
		assert.Result(t, c.path+" "+c.body, "", withCode(err), "error: "+c.want)
	}
}

func TestContentTypeSelectsTheFormat(t *testing.T) {
	for contentType, want := range map[string]string{
		"application/json": "BINARY",
		"application/vnd.kafka.json.v2+json; charset=utf-8": "JSON",
		"application/vnd.kafka.avro.v2+json":                "error: 42202 ",
		"application/vnd.kafka.json.v1+json":                "error: 415 ",
	} {
		got, err := newCall(t, "/topics/t", contentType, "").encoderV2(schemaChoice{}, false)
		assert.Result(t, contentType, string(got.format), withCode(err), want)
	}
}

func TestRecordOfV3(t *testing.T) {
	for text, want := range map[string]string{
		`{"key":{"type":"string","data":"k"},"value":{"type":"JSON","data":[1]}}`: `"k" "[1]"`,
		`{"key":{"type":"STRING","data":"k"},"value":{"data":null}}`:              `"k" ""`,
		`{}`: "error: 400 Expected a record",
		`{"id":"1","value":{"type":"JSON","data":1}}`:                           "error: Only an entry of records:batch has an id",
		`{"value":{"data":1}}`:                                                  "error: A key or value is written as",
		`{"value":{"type":"JSON","value":1}}`:                                   `error: the unknown field "value"`,
		`{"value":{"type":"JSON","data":1,"schema_id":3}}`:                      "error: The type JSON has no schema",
		`{"value":{"type":"BINARY","data":"?"}}`:                                "error: The data is not valid BINARY",
		`{"value":{"type":"JSON","data":1},"timestamp":"1969-12-31T23:59:59Z"}`: "error: must be in the years",
		`{"value":{"type":"JSON","data":1},"timestamp":"2262-01-01T00:00:00Z"}`: "error: must be in the years",
		`{"value":{"type":"JSON","data":1},"partition_id":-1}`:                  "error: 40402 ",
	} {
		d, err := newCall(t, "/v3/", "application/json", "").prepare(t.Context(), []byte(text))
		var got string
		if err == nil {
			got = fmt.Sprintf("%q %q", d.record.Key, d.record.Value)
		}
		assert.Result(t, text, got, withCode(err), want)
	}
}

func TestStreamKeepsTheRecordsBeforeItsFault(t *testing.T) {
	for _, c := range []struct{ body, records, end string }{
		{"{} \n[1]", "[{} [1]]", ""},
		{`{} {"a"`, "[{}]", "error: 400 "},
		{`{} ? {}`, "[{}]", "error: 400 "},
		{`{} "` + strings.Repeat("x", 200) + `"`, "[{}]", "error: 413 A record is larger than 16 bytes"},
	} {
		q := newRecordQueue()
		q.end(readRecordsV3(strings.NewReader(c.body), 16, q))
		texts, _, ended := q.take()
		if errors.Is(ended, io.EOF) {
			ended = nil
		}
		assert.Equal(t, "the records of "+c.body, fmt.Sprintf("%s", texts), c.records)
		assert.Result(t, "the end of "+c.body, "", withCode(ended), c.end)
	}
}

func TestStreamAccountsForItsWholeBodyAroundLargeRecords(t *testing.T) {
	large := `"` + strings.Repeat("x", 2*keptBufferBytes) + `"`
	records := []string{"{}", large, "[1]", "[2]", large, large, "[3]"}
	body := strings.Join(records, " \n")

	q := newRecordQueue()
	q.end(readRecordsV3(strings.NewReader(body), 1<<20, q))
	texts, bodyBytes, _ := q.take()
	assert.Equal(t, "the records are those sent", fmt.Sprintf("%s", texts) == fmt.Sprint(records), true)
	assert.Equal(t, "the bytes of the body", bodyBytes, int64(len(body)))
}

func TestMisspelledFilterOfACLsIsRefused(t *testing.T) {
	for query, want := range map[string]string{
		"":                  "ANY ANY",
		"operation=read":    "ANY READ",
		"operation=reed":    "error: 400 ",
		"principle=User:an": `error: 400 "principle" is none of`,
	} {
		got, err := parseACLFilter(assert.Must(url.ParseQuery(query)), nil)
		assert.Result(t, "the filter "+query, fmt.Sprint(got.Type, " ", got.Operation), withCode(err), want)
	}
}
