// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"path/filepath"
	"strconv"
	"strings"
)

// Kafka reaches its store through a plugin. The settings of two plugins are translated, so that their
// server.properties work. The objects that a plugin has written are not read.
const (
	localPlugin = "org.apache.kafka.server.log.remote.storage.LocalTieredStorage"
	aivenPlugin = "io.aiven.kafka.tieredstorage.RemoteStorageManager"

	aivenS3         = "io.aiven.kafka.tieredstorage.storage.s3.S3Storage"
	aivenAzure      = "io.aiven.kafka.tieredstorage.storage.azure.AzureBlobStorage"
	aivenGoogle     = "io.aiven.kafka.tieredstorage.storage.gcs.GcsStorage"
	aivenFileSystem = "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage"
)

// ofTierPlugin tells whether a name is a setting of the plugin, or of Kafka's metadata manager.
func (s *Settings) ofTierPlugin(name string) bool {
	return strings.HasPrefix(name, s.text("remote.log.storage.manager.impl.prefix")) ||
		strings.HasPrefix(name, s.text("remote.log.metadata.manager.impl.prefix"))
}

func isPluginSecret(name string) bool {
	p := Declaration(name)
	return p != nil && p.Sensitive() && strings.HasPrefix(p.Name, "storage.")
}

// pluginSetting returns the full name of a plugin's setting, and its value.
func (s *Settings) pluginSetting(short string) (name, value string) {
	name = s.text("remote.log.storage.manager.impl.prefix") + short
	value, _, _ = s.Written(name)
	return name, strings.TrimSpace(value)
}

func (s *Settings) pluginText(short string) string {
	_, value := s.pluginSetting(short)
	return value
}

// translatePlugin fills in what Gregor's own settings leave open.
func (s *Settings) translatePlugin(t *Tier) error {
	const name = "remote.log.storage.manager.class.name"
	class := s.text(name)
	switch class {
	case "":
		return nil
	case localPlugin:
		if dir := s.pluginText("dir"); dir != "" {
			t.Store.URL = cmp.Or(t.Store.URL, filepath.Join(dir, "kafka-tiered-storage"))
		}
		return nil
	case aivenPlugin:
		return s.translateAiven(t)
	}
	return &ValueError{name, class, "Gregor cannot run Java classes, and translates only the settings of LocalTieredStorage and of Aiven's plugin; " +
		"remove the setting, and name the store in gregor.tier.url"}
}

func (s *Settings) translateAiven(t *Tier) error {
	if name, value := s.pluginSetting("encryption.enabled"); strings.EqualFold(value, "true") {
		return &ValueError{name, value, "the broker does not encrypt objects; remove the setting, and let the store do it with gregor.tier.s3.ssea.name"}
	}
	if name, value := s.pluginSetting("segment.format"); value != "" && value != "kafka" {
		return &ValueError{name, value, "objects have Gregor's own format; remove the setting"}
	}
	if name, value := s.pluginSetting("upload.rate.limit.bytes.per.second"); value != "" {
		rate, err := strconv.ParseInt(value, 10, 64)
		if err != nil || rate < 1 {
			return &ValueError{name, value, "must be a number of at least 1"}
		}
		t.CopyBytesPerSecond = min(t.CopyBytesPerSecond, rate)
	}
	name, backend := s.pluginSetting("storage.backend.class")
	switch backend {
	case aivenS3:
		return s.translateAivenS3(&t.Store)
	case aivenAzure:
		return s.translateAivenAzure(&t.Store)
	case aivenGoogle:
		t.Store.Endpoint = cmp.Or(t.Store.Endpoint, s.pluginText("storage.gcs.endpoint.url"))
		return s.translateAivenBucket(&t.Store, ServiceGoogle, "storage.gcs.bucket.name")
	case aivenFileSystem:
		if root := s.pluginText("storage.root"); root != "" {
			t.Store.URL = cmp.Or(t.Store.URL, filepath.Join(root, s.pluginText("key.prefix")))
		}
		return nil
	}
	known := strings.Join([]string{aivenS3, aivenAzure, aivenGoogle, aivenFileSystem}, ", ")
	return &ValueError{name, backend, "must be one of " + known + "; other stores are reached by their S3 interface"}
}

func (s *Settings) translateAivenBucket(store *ObjectStore, service StoreService, setting string) error {
	name, bucket := s.pluginSetting(setting)
	if bucket == "" && store.URL == "" {
		return &ValueError{name, bucket, "must be the name of a bucket or container"}
	}

	store.URL = cmp.Or(store.URL, string(service)+"://"+bucket+"/"+s.pluginText("key.prefix"))
	return nil
}

func (s *Settings) translateAivenAzure(store *ObjectStore) error {
	account := &store.Azure
	if account.ConnectionString.Empty() {
		account.Name = cmp.Or(account.Name, s.pluginText("storage.azure.account.name"))
		store.Endpoint = cmp.Or(store.Endpoint, s.pluginText("storage.azure.endpoint.url"))
	}

	if account.credentials() == 0 {
		account.ConnectionString = NewSecret(s.pluginText("storage.azure.connection.string"))
		account.Key = NewSecret(s.pluginText("storage.azure.account.key"))
		if account.Key.Empty() {
			account.SASToken = NewSecret(s.pluginText("storage.azure.sas.token"))
		}
		account.Identity = account.credentials() == 0
	}

	return s.translateAivenBucket(store, ServiceAzure, "storage.azure.container.name")
}

func (s *Settings) translateAivenS3(store *ObjectStore) error {
	if err := s.translateAivenBucket(store, ServiceS3, "storage.s3.bucket.name"); err != nil {
		return err
	}

	store.Region = cmp.Or(store.Region, s.pluginText("storage.s3.region"))
	store.Endpoint = cmp.Or(store.Endpoint, s.pluginText("storage.s3.endpoint.url"))
	if style := s.pluginText("storage.s3.path.style.access.enabled"); store.PathStyle == nil && style != "" {
		store.PathStyle = new(strings.EqualFold(style, "true"))
	}
	if store.AccessKey == "" {
		store.AccessKey = s.pluginText("storage.aws.access.key.id")
		store.SecretKey = NewSecret(s.pluginText("storage.aws.secret.access.key"))
		store.SessionToken = NewSecret(s.pluginText("storage.aws.session.token"))
	}
	if name, file := s.pluginSetting("storage.aws.credentials.file"); file != "" {
		return &ValueError{name, file, "the file is not read; set gregor.tier.aws.access.key.id and gregor.tier.aws.secret.access.key, " +
			"perhaps through a config provider"}
	}
	name, provider := s.pluginSetting("storage.aws.credentials.provider.class")
	switch provider[strings.LastIndexByte(provider, '.')+1:] {
	case "", "DefaultCredentialsProvider":
		store.RoleAsLastResort = true
	case "EnvironmentVariableCredentialsProvider", "ProfileCredentialsProvider":
	case "InstanceProfileCredentialsProvider", "ContainerCredentialsProvider", "WebIdentityTokenFileCredentialsProvider":
		store.Role = true
	default:
		return &ValueError{name, provider, "Gregor cannot run Java classes; remove the setting, and set an access key or gregor.tier.aws.role"}
	}
	return nil
}
