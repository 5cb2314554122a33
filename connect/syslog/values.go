// SPDX-License-Identifier: Apache-2.0

package syslog

import (
	"cmp"
	"strings"
	"sync"

	"gregor/connect"
	"gregor/connect/internal/listener"
	"gregor/internal/service/connect/logevent"
)

var (
	severities = [8]string{"emerg", "alert", "crit", "err", "warning", "notice", "info", "debug"}
	facilities = [24]string{
		"kern", "user", "mail", "daemon", "auth", "syslog", "lpr", "news", "uucp", "cron", "authpriv", "ftp",
		"ntp", "audit", "alert", "clock", "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7",
	}
	stringSchema = &connect.Schema{Kind: connect.KindString}
)

func eventValue(m message, in listener.Message) connect.Data {
	attributes := map[string]any{"sender": in.Sender}
	e := logevent.Event{
		Message: m.text, Time: cmp.Or(m.time, in.Received), Host: cmp.Or(m.host, in.Sender), App: m.app, Attributes: attributes,
	}
	if m.form != unknownForm {
		e.Severity, attributes["facility"] = severities[m.priority%8], facilities[m.priority/8]
	}
	if m.process != "" {
		attributes["pid"] = m.process
	}
	if m.id != "" {
		attributes["msgid"] = m.id
	}
	for _, element := range m.elements {
		element.addParams(attributes, element.id+".")
	}
	return e.Data()
}

// addParams joins the values of a repeated name with commas.
func (e element) addParams(to map[string]any, prefix string) {
	lists := map[string][]string{}
	for _, p := range e.params {
		lists[p.name] = append(lists[p.name], p.value)
	}
	for name, list := range lists {
		to[prefix+name] = strings.Join(list, ",")
	}
}

var javaSchema = sync.OnceValue(func() *connect.Schema {
	text, number := stringSchema.AsOptional(), &connect.Schema{Kind: connect.KindInt32, Optional: true}
	pairs := &connect.Schema{Kind: connect.KindMap, Optional: true, Key: stringSchema, Elem: stringSchema}
	element := &connect.Schema{Kind: connect.KindStruct, Name: "io.confluent.connect.syslog.StructuredData", Fields: []connect.Field{
		{Name: "id", Schema: text}, {Name: "structuredDataElements", Schema: pairs},
	}}
	notText := map[string]*connect.Schema{
		"type": stringSchema, "version": number, "level": number, "facility": number, "extension": pairs,
		"date": connect.TimestampSchema(), "structuredData": {Kind: connect.KindArray, Optional: true, Elem: element},
	}
	s := &connect.Schema{Kind: connect.KindStruct, Name: "io.confluent.connect.syslog.Message"}
	for name := range strings.FieldsSeq(`name type message host version level tag extension severity appName facility remoteAddress
		rawMessage processId messageId structuredData deviceVendor deviceProduct deviceVersion deviceEventClassId date`) {
		s.Fields = append(s.Fields, connect.Field{Name: name, Schema: cmp.Or(notText[name], text)})
	}
	return s
})

// javaValue leaves the fields of the Common Event Format null.
func javaValue(m message, in listener.Message) connect.Data {
	v := connect.NewStruct(javaSchema())
	set := func(name string, value any) {
		if value != "" {
			v.Values[v.Schema.Index(name)] = value
		}
	}
	set("type", m.form)
	set("message", m.text)
	set("host", m.host)
	set("remoteAddress", in.Sender)
	set("rawMessage", in.Text)
	set("processId", m.process)
	set("messageId", m.id)
	set("date", cmp.Or(m.time, in.Received))
	if m.form != unknownForm {
		set("level", int32(m.priority%8))
		set("facility", int32(m.priority/8))
	}
	if m.form == rfc5424 {
		set("version", int32(1))
		set("appName", m.app)
	} else {
		set("tag", m.app)
	}
	var elements []any
	for _, e := range m.elements {
		params := map[string]any{}
		e.addParams(params, "")
		elements = append(elements, connect.Struct{
			Schema: v.Schema.Fields[v.Schema.Index("structuredData")].Schema.Elem, Values: []any{e.id, params},
		})
	}
	if elements != nil {
		set("structuredData", elements)
	}
	return connect.Data{Schema: v.Schema, Value: v}
}
