// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"gregor/connect"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/connect/convert/avrodata"
)

func scrubSetting() connect.Setting {
	return flag("scrub.invalid.names", false, "Whether characters that the format does not allow in names become _. If not, they are an error.")
}

func (o Options) avroPlugin() connect.Plugin {
	return o.registryPlugin("io.confluent.connect.avro.AvroConverter", "Reads and writes Avro, with schemas in a registry.", avroMapping,
		flag("enhanced.avro.schema.support", false, "Whether enums are written as enums, and the members of unions have their full names."),
		flag("connect.meta.data", true, "Whether schemas carry Connect's names, versions and parameters."),
		scrubSetting(), ignored("schemas.cache.config"))
}

func avroMapping(c connect.Config) mapping {
	o := avrodata.Options{
		Enhanced: c.Bool("enhanced.avro.schema.support"), NoMetadata: !c.Bool("connect.meta.data"),
		Scrub: c.Bool("scrub.invalid.names"), KeepNull: c.Bool(keepNullSetting),
	}
	return mapping{schema.Avro, o.Describe, func(r registryclient.Registered, _ []int) (codec, error) {
		avro := o.New(r.Avro(), int32(r.Version))
		encode := func(dst []byte, d connect.Data) ([]byte, error) { return avro.AppendPayload(dst, d.Value) }
		return codec{avro.DecodePayload, encode}, nil
	}}
}
