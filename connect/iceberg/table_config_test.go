// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"maps"
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

func TestWhatATablesConfigurationChanges(t *testing.T) {
	const vended, keys = "catalog.vended.credentials=true ", " s3.access-key-id=a s3.secret-access-key=b"
	for _, c := range [][3]string{
		{"", "client.region=r" + keys, ""},
		{"", "s3.endpoint=https://s3.r.amazonaws.com", ""},
		{"store.url=http://own", "s3.endpoint=http://s client.region=r", ""},
		{"s3.region=own", "s3.endpoint=http://s/ s3.region=r s3.path-style-access=true" + keys, "store.url=http://s s3.path.style.access.enabled=true"},
		{vended + "store.url=http://own aws.session.token=own", "s3.endpoint=http://s" + keys, "aws.access.key.id=a aws.secret.access.key=b aws.session.token="},
		{vended, "client.region=r s3.sse.type=kms s3.sse.key=k", "s3.region=r s3.ssea.name=aws:kms s3.sse.kms.key.id=k"},
	} {
		if got := s3Overrides(configOf(c[0]), configOf(c[1])); !maps.Equal(got, configOf(c[2])) {
			t.Errorf("%q with the table's %q gives %v, want %q", c[0], c[1], got, c[2])
		}
	}
}

func TestVendedCredentialsOpenAStore(t *testing.T) {
	c := configOf("topics=t catalog.uri=http://c.invalid catalog.vended.credentials=true warehouse=s3://lake")
	l := assert.Must(openLake(assert.Must(Plugins()[0].Configure(c)), connect.Access{Confined: true}))
	defer l.close()

	const azure = "abfss://lake@abc.dfs.core.windows.net/"
	for _, c := range [][3]string{
		{"s3://lake/t", "s3.access-key-id=a s3.secret-access-key=b", "s3://lake/"},
		{"s3://lake/t", "s3.access-key-id=renewed s3.secret-access-key=b", "s3://lake/"},
		{"s3://lake/other", "", "error: server's AWS credentials"},
		{azure + "t", "adls.sas-token.abc.dfs.core.windows.net=sv=1&sig=s", azure},
	} {
		storage, err := l.tableStore(c[0], configOf(c[1]))
		assert.Result(t, c[0]+" with "+c[1], storage.Root, err, c[2])
	}
	assert.Equal(t, "open stores", len(l.stores), 2)
}
