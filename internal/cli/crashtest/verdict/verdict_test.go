// SPDX-License-Identifier: Apache-2.0

package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// parse reads words of the form key=value or topic/key=value.
func parse(words string) (all []Record) {
	for _, word := range strings.Fields(words) {
		topic, rest, hasTopic := strings.Cut(word, "/")
		if !hasTopic {
			topic, rest = "out", word
		}
		key, value, _ := strings.Cut(rest, "=")
		all = append(all, Record{topic, key, value})
	}
	return all
}

func TestReference(t *testing.T) {
	for _, c := range []struct{ name, first, second, byKey, failure string }{
		{"another order", "a=1 b=2", "b=2 a=1", "", ""},
		{"other values in one topic", "a=1 log/a=5", "a=1 log/a=6", "log", ""},
		{"other keys", "a=1 b=1", "a=1 c=1", "", "first:   topic out, key b, value 1\n  Only in the second:  topic out, key c"},
		{"fewer updates of a key", "a=1 a=2", "a=2", "", "second:  nothing"},
		{"other values without keys", "=1 =2", "=1 =3", "", "first:   topic out, value 2"},
		{"other lines", "/=x", "/=y", "", "the line x"},
		{"no output", "", "", "", "no output"},
	} {
		ref, err := NewReference(parse(c.first), parse(c.second))
		if (err == nil) != (c.failure == "") || !strings.Contains(fmt.Sprint(err), c.failure) {
			t.Errorf("%s: got the error %v, want %q", c.name, err, c.failure)
		}
		if err == nil {
			assert.Equal(t, c.name, strings.Join(ref.ByKey, ","), c.byKey)
		}
	}
}

func TestJudge(t *testing.T) {
	ref := Reference{Records: parse("a=1 b=2 c=3")}
	for _, c := range []struct {
		name, input, output, elsewhere, unfinished, doubt string
		want                                              Kind
		detail                                            string
	}{
		{name: "the same", output: "c=3 a=1 b=2", want: OK},
		{name: "twice", output: "a=1 b=2 b=2 c=3", want: Repeated, detail: "1 record"},
		{name: "a further count", output: "a=1 b=2 c=3 c=4", want: Repeated, detail: "1 record"},
		{name: "missing", output: "a=1", want: Lost, detail: "2 of 3 records"},
		{name: "a repetition does not replace a loss", output: "a=1 a=1 c=3", want: Lost, detail: "1 of 3"},
		{name: "a dead letter", output: "a=1 c=3", elsewhere: "dlt/b=2", want: Diverted, detail: "1 record in dlt"},
		{name: "a dead letter with the input's key", output: "a=1 c=3", elsewhere: "dlt/y=failed", want: Diverted},
		{name: "a dead letter around the input", output: "a=1 c=3", elsewhere: "dlt/=(two)", want: Diverted},
		{name: "an alarm is no dead letter", output: "a=1 c=3", elsewhere: "log/=failed", want: Unknown, detail: "value failed"},
		{name: "a dead letter for several outputs", input: "x=one", output: "a=1", elsewhere: "dlt/x=one", want: Unknown, detail: "several"},
		{name: "a loss of several outputs", input: "x=one", output: "a=1", want: Lost, detail: "2 of 3"},
		{name: "too few dead letters", output: "a=1", elsewhere: "dlt/b=2", want: Lost, detail: "1 of 3 records; also 1 record in dlt"},
		{name: "a retry topic", output: "a=1 b=2 c=3", elsewhere: "retry/b=2", want: OK, detail: "also 1 record in retry"},
		{name: "another sum", output: "a=1 b=2 c=5", want: Unknown, detail: "key c, value 5"},
		{name: "uncommitted input is not lost", output: "a=1", unfinished: "behind", want: Stuck, detail: "behind"},
		{name: "only the last commit is missing", output: "a=1 b=2 c=3", unfinished: "behind", want: OK},
		{name: "no hit", output: "a=1 b=2 c=3", doubt: "no hit", want: Unknown, detail: "no hit"},
	} {
		input := parse(cmp.Or(c.input, "x=one y=two z=three"))
		v := ref.Judge(Run{Doubt: c.doubt, Unfinished: c.unfinished, Input: input, Output: parse(c.output), Elsewhere: parse(c.elsewhere)})
		if v.Kind != c.want || !strings.Contains(v.Detail, c.detail) {
			t.Errorf("%s: got %+v, want %s with %q", c.name, v, c.want, c.detail)
		}
	}
}

func TestJudgeCountsWhatWasDroppedAndRepeated(t *testing.T) {
	random := seeds.Random(t)
	for range 200 {
		var ref Reference
		if random.IntN(2) == 0 {
			ref.ByKey = []string{"out"}
		}
		var output []Record
		var want Verdict
		for i := range 1 + random.IntN(20) {
			r := Record{"out", fmt.Sprint(i), "v"}
			ref.Records = append(ref.Records, r)
			copies := random.IntN(4)
			if copies == 0 && want.Missing == 0 {
				want.FirstMissing = r.String()
			}
			want.Missing, want.Repeated = want.Missing+max(1-copies, 0), want.Repeated+max(copies-1, 0)
			if ref.ByKey != nil {
				r.Value = "later"
			}
			output = append(output, slices.Repeat([]Record{r}, copies)...)
		}
		random.Shuffle(len(output), func(i, j int) { output[i], output[j] = output[j], output[i] })

		got := ref.Judge(Run{Output: output})
		assert.Equal(t, "lost", got.Kind == Lost, want.Missing > 0)
		want.Kind, want.Detail = got.Kind, got.Detail
		assert.Equal(t, "the verdict", got, want)
	}
}

func TestStatusAndSummary(t *testing.T) {
	ok, repeated, unknown := Verdict{Kind: OK}, Verdict{Kind: Repeated, Repeated: 1}, Verdict{Kind: Unknown}
	for _, c := range []struct {
		verdicts           []Verdict
		plain, exactlyOnce int
		summary            string
	}{
		{[]Verdict{ok, {Kind: LeftOut}}, 0, 0, "Tried 1 scenario with 30 records: 1 ok."},
		{[]Verdict{ok, repeated}, 0, 1, "Tried 2 scenarios with 30 records: 1 repeated, 1 ok."},
		{[]Verdict{{Kind: Diverted}}, 0, 0, "1 sent to another topic"},
		{[]Verdict{unknown, repeated}, 2, 1, "1 repeated, 1 unknown"},
		{[]Verdict{unknown, {Kind: Lost}}, 1, 1, "1 lost"},
		{[]Verdict{{Kind: Stuck}}, 1, 1, "1 stuck"},
		{[]Verdict{{Kind: LeftOut}}, 2, 2, "Tried nothing"},
	} {
		assert.Equal(t, c.summary, [2]int{Status(c.verdicts, false), Status(c.verdicts, true)}, [2]int{c.plain, c.exactlyOnce})
		if got := Summary(c.verdicts, 30); !strings.Contains(got, c.summary) {
			t.Errorf("the summary is %q, want %q in it", got, c.summary)
		}
	}
}

func TestRecordsAreShownAsText(t *testing.T) {
	assert.Equal(t, "bytes", Record{"t", "\x1b[2J", "\xff"}.String(), `topic t, key "\x1b[2J", value "\xff"`)
	assert.Equal(t, "a long line", Record{Value: strings.Repeat("x", 500)}.String(), "the line "+strings.Repeat("x", shownBytes)+"...")
	assert.Equal(t, "alike", Reference{Records: parse("a=1 a=1 a=2")}.Alike(), 1)
}

func TestStory(t *testing.T) {
	refused := Event{Topic: "invoices", Records: 4, Error: "NOT_ENOUGH_REPLICAS", IsRetriable: true}
	denied := Event{Topic: "invoices", Records: 1, Error: "TOPIC_AUTHORIZATION_FAILED"}
	write := Event{Topic: "invoices", Records: 3}
	commit := func(partition int32, offset int64) Event {
		return Event{Topic: "orders", Partition: partition, Offset: offset}
	}

	got := Story([]Event{
		refused, refused, commit(1, 7), commit(0, 19), commit(0, 20), refused, {Action: "Killed.", EndsInstance: true}, commit(0, 21),
		denied, commit(0, 22), write, write, commit(0, 23), {Topic: "invoices", Records: 2, IsLost: true},
		{Topic: "orders", Offset: 24, Error: "UNKNOWN_MEMBER_ID"},
	})
	assert.Equal(t, "the story", strings.Join(got, "\n"), `The broker refused a write of 4 records to invoices with NOT_ENOUGH_REPLICAS.
The application committed offset 20 of orders/0 and offset 7 of orders/1 while its write was still refused.
Killed.
The application committed offset 21 of orders/0.
The broker refused a write of 1 record to invoices with TOPIC_AUTHORIZATION_FAILED.
The application committed offset 22 of orders/0 although its write had been refused.
The application wrote 6 records to invoices.
The application committed offset 23 of orders/0.
The application sent 2 records to invoices, and the connection closed before the response.
The broker refused the commit of offset 24 of orders/0 with UNKNOWN_MEMBER_ID.`)

	assert.Equal(t, "a routine", Story([]Event{denied, commit(0, 1), write, commit(0, 2), write, commit(1, 3), commit(0, 4)})[1:], []string{
		"The application committed offset 1 of orders/0 although its write had been refused.",
		"In turns, the application wrote 6 records and committed up to offset 4 of orders/0 and offset 3 of orders/1.",
	})

	long := Story(slices.Repeat([]Event{{Action: "Exited."}}, maxSteps+5))
	assert.Equal(t, "the end of a long story", long[maxSteps-1:], []string{"(6 more steps)"})
}
