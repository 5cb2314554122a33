// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"fmt"
	"net/http"
	"os"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"gregor/internal/cloudstore/storehttp"
	"gregor/internal/config"
)

// brokerCredentials asks a metadata service only if a setting says so.
func brokerCredentials(c config.ObjectStore, transport *http.Transport) (*credentials.Credentials, error) {
	if c.AccessKey != "" {
		return credentials.NewStaticV4(c.AccessKey, c.SecretKey.Reveal(), c.SessionToken.Reveal()), nil
	}
	if c.Role {
		return RoleCredentials(transport), nil
	}
	if inherited, ok := InheritedCredentials(); ok {
		return inherited, nil
	}
	if c.RoleAsLastResort {
		return RoleCredentials(transport), nil
	}
	return nil, fmt.Errorf("no credentials for S3 in %s, in AWS_ACCESS_KEY_ID or in ~/.aws/credentials; "+
		"for the role of an instance, a container or a service account, set %s=true", c.Setting("aws.access.key.id"), c.Setting("aws.role"))
}

// InheritedCredentials returns those of the environment or of ~/.aws/credentials, if there are any.
func InheritedCredentials() (*credentials.Credentials, bool) {
	chain := credentials.NewChainCredentials([]credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}})
	found, err := chain.GetWithContext(nil)
	return chain, err == nil && found.AccessKeyID != ""
}

// RoleCredentials returns those of the service account, container or instance. transport is that of the store, and must have
// a DialContext.
func RoleCredentials(transport *http.Transport) *credentials.Credentials {
	provider := &credentials.IAM{Client: storehttp.CredentialsClient(transport)}
	if os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "" {
		provider.Endpoint = os.Getenv("AWS_ENDPOINT_URL_STS")
	}
	return credentials.New(role{provider})
}

// role tells a failure to get credentials from one of the store.
type role struct{ *credentials.IAM }

func (r role) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	value, err := r.IAM.RetrieveWithCredContext(cc)
	if err != nil {
		return value, storehttp.NoCredentials(err)
	}
	return value, nil
}
