// SPDX-License-Identifier: Apache-2.0

// Package rights has requests with which tests compare access control of Gregor and Kafka: each row
// of internal/broker/api/testdata/rights.txt is a request, the entries of its user, and what the response
// has.
package rights

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Entry allows or denies the user an operation, in Kafka's codes.
type Entry struct {
	Resource  kmsg.ACLResourceType
	Name      string
	Operation kmsg.ACLOperation
	Deny      bool
}

// Row is a row of rights.txt.
type Row struct {
	Request string // a name in Requests
	Version int16
	Entries []Entry
	Want    string // Summary of the response

	request, entries string // as in the file
}

// Parse reads rows. Lines that are none, such as comments, are kept by Format.
func Parse(text string) ([]Row, error) {
	var rows []Row
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		f := strings.Split(line, "|")
		if len(f) != 3 {
			return nil, fmt.Errorf("row %q", line)
		}
		r := Row{request: strings.TrimSpace(f[0]), entries: strings.TrimSpace(f[1]), Want: strings.TrimSpace(f[2])}
		name, version, _ := strings.Cut(r.request, " v")
		v, err := strconv.ParseInt(version, 10, 16)
		if err != nil {
			return nil, fmt.Errorf("row %q: %w", line, err)
		}
		r.Request, r.Version = name, int16(v)
		if r.Entries, err = parseEntries(r.entries); err != nil {
			return nil, fmt.Errorf("row %q: %w", line, err)
		}
		rows = append(rows, r)
	}
	return rows, nil
}

// Format returns the text with other summaries, by row.
func Format(text string, got []string) string {
	var out strings.Builder
	rows, _ := Parse(text)
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' {
			line = strings.TrimSpace(fmt.Sprintf("%-33s | %-71s | %s", rows[0].request, rows[0].entries, got[0]))
			rows, got = rows[1:], got[1:]
		}
		out.WriteString(line + "\n")
	}
	return out.String()
}

// parseEntries reads entries as "Read topic x-orders, deny Write topic x-orders, Alter cluster".
func parseEntries(text string) (out []Entry, err error) {
	if text == "-" {
		return nil, nil
	}
	types := map[string]kmsg.ACLResourceType{
		"topic": kmsg.ACLResourceTypeTopic, "group": kmsg.ACLResourceTypeGroup,
		"cluster": kmsg.ACLResourceTypeCluster, "txn": kmsg.ACLResourceTypeTransactionalId,
		"token": kmsg.ACLResourceTypeDelegationToken, "user": kmsg.ACLResourceTypeUser,
	}
	for one := range strings.SplitSeq(text, ", ") {
		e := Entry{Name: "kafka-cluster"}
		if rest, ok := strings.CutPrefix(one, "deny "); ok {
			one, e.Deny = rest, true
		}
		words := strings.Fields(one)
		if e.Operation, err = kmsg.ParseACLOperation(words[0]); err != nil {
			return nil, err
		}
		if len(words) > 1 {
			e.Resource = types[words[1]]
		}
		if len(words) > 2 {
			e.Name = words[2]
		}
		if e.Resource == 0 {
			return nil, fmt.Errorf("entry %q", one)
		}
		out = append(out, e)
	}
	return out, nil
}

// Summary lists the error codes of a response, and the names of the test's resources in it.
func Summary(resp kmsg.Response) string {
	if resp == nil {
		return "closed"
	}
	var codes []int
	var names []string
	var walk func(v reflect.Value)
	walk = func(v reflect.Value) {
		switch v.Kind() {
		case reflect.Pointer:
			if !v.IsNil() {
				walk(v.Elem())
			}
		case reflect.Slice:
			for i := range v.Len() {
				walk(v.Index(i))
			}
		case reflect.String:
			if s := v.String(); strings.HasPrefix(s, "x-") {
				names = append(names, s)
			}
		case reflect.Struct:
			for i := range v.NumField() {
				switch f := v.Type().Field(i); {
				case f.Name == "ErrorCode" || f.Name == "ConfigErrorCode":
					codes = append(codes, int(v.Field(i).Int()))
				case f.IsExported() && f.Name != "ErrorMessage" && f.Name != "TokenID": // a random id may begin with x-
					walk(v.Field(i))
				}
			}
		}
	}
	walk(reflect.ValueOf(resp))
	slices.Sort(codes)
	slices.Sort(names)
	out := strings.Trim(fmt.Sprint(slices.Compact(codes)), "[]")
	if len(names) > 0 {
		out += "; " + strings.Join(slices.Compact(names), " ")
	}
	return out
}
