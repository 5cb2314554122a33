// SPDX-License-Identifier: Apache-2.0

package task

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/base/release"
	"gregor/internal/service/connect/convert"
	"gregor/internal/service/connect/convert/jsondata"
	"gregor/internal/testing/assert"
)

func TestNullStaysInValuesAndKeysGetTheDefault(t *testing.T) {
	const replace, null, filled = "replace.null.with.default", `{"tier":null}`, `{"tier":"basic"}`
	const schema = `{"schema":{"type":"struct","fields":[{"field":"tier","type":"string","optional":true,"default":"basic"}]},`
	data := []byte(schema + `"payload":{"tier":null}}`)
	through := func(class, name, value string) connect.Config {
		return connect.Config{"transforms": "t", "transforms.t.type": class, "transforms.t." + name: value}
	}
	cast, keyKeeps := through("Cast$Value", "spec", "tier:string"), connect.Config{"key.converter." + replace: "false"}

	for name, c := range map[string]struct {
		worker, connector connect.Config
		key, value        string
	}{
		"no setting":                     {nil, nil, filled, null},
		"the oldest behaviour":           {nil, connect.Config{}.WithBehaviour(release.Behaviour03), filled, null},
		"the value converter":            {nil, connect.Config{"value.converter." + replace: "true"}, filled, filled},
		"the worker's value converter":   {connect.Config{"value.converter." + replace: "true"}, nil, filled, filled},
		"the worker's key converter":     {keyKeeps, nil, null, null},
		"another converter's setting":    {nil, connect.Config{"value.converter.ignore.default.for.nullables": "false"}, filled, null},
		"a transform":                    {nil, cast, filled, null},
		"a transform that replaces null": {nil, cast.With("transforms.t."+replace, "true"), filled, filled},
		"a transform of the key":         {keyKeeps, through("Cast$Key", "spec", "tier:string"), filled, null},
		"a key from the value":           {keyKeeps, through("ValueToKey", "fields", "tier"), filled, null},
		"a flattened value":              {nil, through("Flatten$Value", "delimiter", "_"), filled, null},
		"a flattened value with default": {nil, through("Flatten$Value", replace, "true"), filled, filled},
		"a flattened key":                {keyKeeps, through("Flatten$Key", "delimiter", "_"), filled, null},
		"an expression":                  {nil, through("gregor.transforms.Expr", "set.tier", "value.tier"), filled, null},
	} {
		worker := c.worker.With("key.converter", "JsonConverter").With("value.converter", "JsonConverter")
		rt := assert.Must(NewRuntime(Options{Worker: worker}))
		ch := assert.Must(rt.newChain(t.Context(), c.connector, true))

		var r connect.Record
		assert.Must(ch.decode(&kgo.Record{Key: data, Value: data}, &r))
		assert.Equal(t, name+": a sink's key", string(assert.Must(convert.AppendJSON(nil, r.Key))), c.key)
		assert.Equal(t, name+": a sink's value", string(assert.Must(convert.AppendJSON(nil, r.Value))), c.value)

		row := assert.Must((&jsondata.Envelope{Format: jsondata.Format{KeepNull: true}}).Decode(string(data)))
		var sent kgo.Record
		assert.Must(ch.encode(&connect.Record{Key: row, Value: row}, &sent))
		_, key, _ := strings.Cut(string(sent.Key), `"payload":`)
		_, value, _ := strings.Cut(string(sent.Value), `"payload":`)
		assert.Equal(t, name+": a source's key and value", key+value, c.key+"}"+c.value+"}")
	}
}

func TestSinksLearnWhetherAPropertyKeepsNull(t *testing.T) {
	const row = `{"payload":{"n":null},"schema":{"type":"struct","fields":[{"field":"n","type":"int32","optional":true,"default":5}]}}`
	rt := assert.Must(NewRuntime(Options{}))
	for value, want := range map[string]any{"": int32(5), "true": int32(5), "false": nil} {
		c := connect.Config{"value.converter": "JsonConverter", "value.converter.replace.null.with.default": value}
		a := &attempt{chain: assert.Must(rt.newChain(t.Context(), c, true))}
		var r connect.Record
		assert.Must(a.chain.decode(&kgo.Record{Value: []byte(row)}, &r))
		assert.Equal(t, "the field for a name with the value "+value, r.ValueForNames().Value.(connect.Struct).Get("n"), want)
		assert.Equal(t, "null is replaced with the value "+value, a.ReplacesNull(), value == "true")
	}
}
