// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestParseStore(t *testing.T) {
	t.Parallel()
	const azure, hmac = "url=azure://box/p azure.account.name=acme ", " aws.access.key.id=id aws.secret.access.key=hunter2"
	for settings, want := range map[string]string{
		azure + "azure.account.key=hunter2":                          "azure box p/ https://acme.blob.core.windows.net",
		azure + "azure.sas.token=hunter2 store.url=http://host/acme": "azure box p/ http://host/acme",
		"url=gs://b/p" + hmac:                                        "gs b p/ https://storage.googleapis.com",

		"":                                      "error: x.url must name a store",
		"url=s3://b s3.regoin=a":                "error: did you mean x.s3.region",
		"url=s3://b s3.part.size=1":             "error: x.s3.part.size",
		"url=gs://b":                            "error: needs an HMAC key in x.aws.access.key.id",
		"url=gs://b s3.ssea.name=AES256" + hmac: "error: apply only to s3://",
		"url=azure://box?sig=hunter2":           "error: must have no credentials",
		"url=azure://acme.example/box":          "error: the account belongs in x.azure.account.name",
		"url=azure://box azure.identity=true":   "error: must be the name of a storage account",

		azure: "error: exactly one of",
		azure + "azure.identity=true azure.sas.token=hunter2": "error: exactly one of",
		azure + "azure.connection.string=hunter2":             "error: remove x.azure.account.name",
		azure + "azure.identity=true store.url=http://host":   "error: only with TLS",
		azure + "store.url=https://host?sig=hunter2":          "error: without credentials",
	} {
		values := map[string]string{}
		for pair := range strings.FieldsSeq(settings) {
			name, value, _ := strings.Cut(pair, "=")
			values["x."+name] = value
		}

		s, err := ParseStore("x.", values)
		assert.Result(t, settings, fmt.Sprintf("%s %s %s %s", s.Service, s.Bucket, s.Prefix, s.Endpoint), err, want)
		assert.Equal(t, settings+": the secret is quoted", strings.Contains(fmt.Sprint(err), "hunter2"), false)
	}
}

func TestCredentialsOfAivensPlugin(t *testing.T) {
	t.Parallel()
	const azure = "backend.class=" + aivenAzure + " azure.container.name=box "
	for settings, want := range map[string]string{
		"": "s3://b/ true",
		"aws.credentials.provider.class=a.DefaultCredentialsProvider": "s3://b/ true",
		"aws.credentials.provider.class=a.ProfileCredentialsProvider": "s3://b/ false",
		azure + "azure.account.name=acme":                             "azure://box/ true",
		azure + "azure.account.name=acme azure.account.key=k":         "azure://box/ false",
		azure + "azure.connection.string=c":                           "azure://box/ false",
		"backend.class=" + aivenGoogle + " gcs.bucket.name=g":         "error: needs an HMAC key",
	} {
		file := aivenSettings
		for pair := range strings.FieldsSeq(settings) {
			file += "rsm.config.storage." + pair + "\n"
		}

		var got string
		loaded, err := load(t, file, Options{SingleNode: true})
		if err == nil {
			s := loaded.Broker().Tier.Store
			got = fmt.Sprint(s.URL, " ", s.RoleAsLastResort || s.Azure.Identity)
		}
		assert.Result(t, settings+": the URL, and whether the machine's identity may be used", got, err, want)
	}
}
