// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"errors"
	"fmt"
	"strings"

	"gregor/connect"
	"gregor/connect/iceberg/internal/catalog"
	"gregor/connect/iceberg/internal/metadata"
	"gregor/connect/iceberg/internal/warehouse"
	"gregor/connect/internal/remote"
	"gregor/internal/config"
)

// storeSettings returns those of tiered storage, without their prefix.
func storeSettings() []connect.Setting {
	const password = connect.SettingPassword
	return inGroup("Store", []connect.Setting{
		{Name: "store.url", Doc: "The address of a store other than Amazon's, Google's or Azure's, as https://host:port."},
		{Name: "store.timeout.ms", Type: connect.SettingInt, Default: "30000", Check: connect.AtLeast(1), Doc: "How long a request to the store may make no progress."},
		{Name: "aws.access.key.id", Doc: "The access key for S3, or the HMAC key for Google Cloud Storage. That for S3 comes by default from the environment or from ~/.aws/credentials."},
		{Name: "aws.secret.access.key", Type: password, Doc: "The access key's secret."},
		{Name: "aws.session.token", Type: password, Doc: "The token of temporary credentials."},
		{Name: "aws.role", Type: connect.SettingBoolean, Default: "false", Doc: "Use the role of the service account, container or instance. A link-local metadata service must be listed in the worker's gregor.connect.link.local."},
		{Name: "s3.region", Doc: "The bucket's region. The default is AWS_REGION, or else what the server reports."},
		{Name: "s3.path.style.access.enabled", Type: connect.SettingBoolean, Doc: "Whether the bucket is in the path, not in the host name. The default depends on the store."},
		{Name: "s3.part.size", Type: connect.SettingInt, Default: "8388608", Check: connect.Between(5<<20, 1<<30), Importance: "LOW", Doc: "Larger files are uploaded in parts of this size, also to Azure and Google."},
		{Name: "s3.acl.canned", Importance: "LOW", Doc: "The canned ACL of new objects."},
		{Name: "s3.ssea.name", OneOf: []string{"AES256", "aws:kms"}, Importance: "LOW", Doc: "The kind of server-side encryption."},
		{Name: "s3.sse.kms.key.id", Importance: "LOW", Doc: "The KMS key for server-side encryption."},
		{Name: "s3.sse.customer.key", Type: password, Importance: "LOW", Doc: "Your own key for server-side encryption: 32 bytes in base64."},
		{Name: "s3.proxy.url", Importance: "LOW", Doc: "An HTTP proxy for the store, also for Azure and Google."},
		{Name: "s3.proxy.user", Importance: "LOW", Doc: "The user at the proxy."},
		{Name: "s3.proxy.password", Type: password, Importance: "LOW", Doc: "The password of that user."},
		{Name: "azure.account.name", Doc: "The name of the Azure storage account."},
		{Name: "azure.account.key", Type: password, Doc: "The key of that account."},
		{Name: "azure.sas.token", Type: password, Doc: "A shared access signature for the container."},
		{Name: "azure.connection.string", Type: password, Doc: "The account's connection string, in place of its name, address and credentials."},
		{Name: "azure.identity", Type: connect.SettingBoolean, Default: "false", Doc: "Use the service principal or workload identity that the environment names, or else the managed identity."},
		{Name: "ssl.truststore.location", Importance: "LOW", Doc: "A PEM file with the authorities of the store's certificate. Default: those of the system."},
	})
}

// parseStore returns the store at a URL, with the connector's settings.
func parseStore(c connect.Config, url string) (config.ObjectStore, error) {
	values := map[string]string{"url": url}
	for _, s := range storeSettings() {
		if c.Has(s.Name) {
			values[s.Name] = c.String(s.Name)
		}
	}

	store, err := config.ParseStore("", values)
	wrong, isOfValue := errors.AsType[*config.ValueError](err)
	switch {
	case isOfValue && wrong.Name != "url":
		return store, connect.InvalidSetting(wrong.Name, "%s", wrong.Reason)
	case isOfValue:
		return store, connect.InvalidSetting(warehouseSetting, "%s", wrong.Reason)
	case err != nil:
		return store, connect.InvalidSetting(warehouseSetting, "%v", err)
	}
	return store, nil
}

func validateStore(c connect.Config) error {
	if c.Has(warehouseSetting) {
		_, err := parseStore(c, c.String(warehouseSetting))
		return err
	}
	if !c.Has(catalogSetting) {
		return connect.InvalidSetting(warehouseSetting, "it is required unless %s is set", catalogSetting)
	}
	return nil
}

// openStore applies the worker's rules for paths, addresses and its own credentials. It sends no request.
func openStore(c connect.Config, access connect.Access, url string) (catalog.Storage, error) {
	store, err := parseStore(c, url)
	if err != nil {
		return catalog.Storage{}, err
	}

	switch {
	case store.Directory != "":
		err = access.CheckWrite(store.Directory)
	case store.Service == config.ServiceAzure && store.Azure.Identity:
		err = checkInherited(access, "azure.account.key", "Azure identity")
	case store.Service == config.ServiceS3 && store.AccessKey == "":
		err = checkInherited(access, "aws.access.key.id", "AWS credentials")
	}
	if err != nil {
		return catalog.Storage{}, err
	}
	if err := remote.CheckCredentials(access, store.Truststore); err != nil {
		return catalog.Storage{}, err
	}

	storage, err := warehouse.Open(store, access.CheckWrite, access.DialContext)
	return storage, connect.Permanent(err)
}

func checkInherited(access connect.Access, instead, what string) error {
	if err := access.CheckInherited(what); err != nil {
		return connect.InvalidSetting(instead, "it is required, because %v", err)
	}
	return nil
}

// storeURLOf returns the URL of a store that holds a location which a catalog has chosen.
func storeURLOf(location string) (string, error) {
	scheme, rest, hasScheme := strings.Cut(location, ":")
	bucket, _, _ := strings.Cut(strings.TrimPrefix(rest, "//"), "/")
	switch {
	case strings.HasPrefix(location, "/"):
		return location, nil
	case !hasScheme:
	case scheme == "file" && strings.HasPrefix(rest, "/") && bucket == "":
		return "/" + strings.TrimLeft(rest, "/"), nil
	case scheme == "s3" || scheme == "s3a" || scheme == "s3n":
		return "s3://" + bucket, nil
	case scheme == "gs" || scheme == "gcs":
		return "gs://" + bucket, nil
	case scheme == "abfs" || scheme == "abfss":
		container, _, _ := strings.Cut(bucket, "@")
		return "azure://" + container, nil
	}
	return "", fmt.Errorf("%w: its location %.300q is not in a directory, S3, Google Cloud Storage or Azure; set %s for a new table",
		metadata.ErrUnsupported, location, warehouseSetting)
}
