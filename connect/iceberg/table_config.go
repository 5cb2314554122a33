// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"cmp"
	"maps"
	"strings"

	"gregor/connect"
)

// This file translates the properties that a REST catalog sends with a table into settings of the store. Vended credentials replace
// the connector's own. Everything else only fills in what the connector leaves open.

func s3Overrides(own, ofTable connect.Config) connect.Config {
	// A connector that reaches the store without the catalog's help keeps doing so.
	endpoint := strings.TrimRight(ofTable["s3.endpoint"], "/")
	needsEndpoint := endpoint != "" && !own.Has("store.url") && !strings.Contains(endpoint, ".amazonaws.com")
	if !own.Bool(vendedSetting) && !needsEndpoint {
		return nil
	}

	overrides := connect.Config{
		"store.url":                    endpoint,
		"s3.region":                    cmp.Or(ofTable["s3.region"], ofTable["client.region"]),
		"s3.path.style.access.enabled": ofTable["s3.path-style-access"],
	}
	if !own.Has("s3.ssea.name") && !own.Has("s3.sse.kms.key.id") && !own.Has("s3.sse.customer.key") {
		maps.Copy(overrides, s3Encryption(ofTable))
	}
	maps.DeleteFunc(overrides, func(name, value string) bool { return value == "" || own.Has(name) })

	if own.Bool(vendedSetting) && ofTable.Has("s3.access-key-id") {
		overrides["aws.access.key.id"] = ofTable["s3.access-key-id"]
		overrides["aws.secret.access.key"] = ofTable["s3.secret-access-key"]
		overrides["aws.session.token"] = ofTable["s3.session-token"]
	}
	return overrides
}

// s3Encryption passes on an unknown kind, so that the store's settings refuse it instead of writing without that encryption.
func s3Encryption(ofTable connect.Config) connect.Config {
	switch kind := strings.ToLower(ofTable["s3.sse.type"]); kind {
	case "", "none":
		return nil
	case "s3":
		return connect.Config{"s3.ssea.name": "AES256"}
	case "kms":
		return connect.Config{"s3.ssea.name": "aws:kms", "s3.sse.kms.key.id": ofTable["s3.sse.key"]}
	case "custom":
		return connect.Config{"s3.sse.customer.key": ofTable["s3.sse.key"]}
	default:
		return connect.Config{"s3.ssea.name": kind}
	}
}

// azureOverrides gets a location such as abfss://container@account.dfs.core.windows.net/path.
func azureOverrides(own, ofTable connect.Config, location string) connect.Config {
	_, rest, _ := strings.Cut(location, "@")
	host, _, _ := strings.Cut(rest, "/")
	account, _, _ := strings.Cut(host, ".")

	token := cmp.Or(ofTable["adls.sas-token."+host], ofTable["adls.sas-token."+account], ofTable["adls.sas-token"])
	if !own.Bool(vendedSetting) || token == "" {
		return nil
	}
	return connect.Config{
		"azure.account.name": account, "azure.sas.token": token,
		"azure.account.key": "", "azure.connection.string": "", "azure.identity": "",
	}
}
