// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// Keys sign requests to AWS.
type Keys struct{ ID, Secret, SessionToken string }

// Login says where the keys for another service of AWS come from. It is in this package because the library of S3 finds them.
type Login struct {
	Keys    Keys   // if the ID is empty, they are looked for
	Profile string // of the credentials file; if it is set, no other place is tried

	// Role is the ARN of a role that is assumed with those keys, or "". The next three fields belong to it.
	Role        string
	SessionName string
	ExternalID  string
	STSRegion   string

	// Client sends every request to the metadata services and to STS.
	Client *http.Client
}

// Retrieve returns the present keys. It caches nothing.
func (l *Login) Retrieve(ctx context.Context) (Keys, error) {
	via := &credentials.CredContext{Client: l.Client, Context: ctx}
	keys, err := l.ownKeys(via)
	if err != nil || l.Role == "" {
		return keys, err
	}

	role := credentials.STSAssumeRole{STSEndpoint: stsEndpoint(l.STSRegion), Options: credentials.STSAssumeRoleOptions{
		AccessKey: keys.ID, SecretKey: keys.Secret, SessionToken: keys.SessionToken, Location: cmp.Or(l.STSRegion, "us-east-1"),
		RoleARN: l.Role, RoleSessionName: cmp.Or(l.SessionName, "gregor"), ExternalID: l.ExternalID,
	}}
	keys, err = retrieve(&role, via)
	if err != nil {
		return keys, fmt.Errorf("assume the role %s: %w", l.Role, err)
	}
	return keys, nil
}

func (l *Login) ownKeys(via *credentials.CredContext) (Keys, error) {
	if l.Keys.ID != "" {
		return l.Keys, nil
	}
	if l.Profile != "" {
		keys, err := retrieve(&credentials.FileAWSCredentials{Profile: l.Profile}, via)
		if err != nil {
			return keys, fmt.Errorf("the AWS profile %s: %w", l.Profile, err)
		}
		return keys, nil
	}

	for _, local := range []credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}} {
		if keys, err := retrieve(local, via); err == nil {
			return keys, nil
		}
	}
	keys, err := retrieve(&credentials.IAM{}, via)
	if err != nil {
		return keys, fmt.Errorf("there are no AWS keys in the environment or in ~/.aws/credentials, and the machine's role gives none: %w", err)
	}
	return keys, nil
}

func retrieve(from credentials.Provider, via *credentials.CredContext) (Keys, error) {
	v, err := from.RetrieveWithCredContext(via)
	if err == nil && (v.AccessKeyID == "" || v.SecretAccessKey == "") {
		err = errors.New("it has no keys")
	}
	return Keys{v.AccessKeyID, v.SecretAccessKey, v.SessionToken}, err
}

func stsEndpoint(region string) string {
	switch {
	case region == "":
		return credentials.DefaultSTSRoleEndpoint
	case strings.HasPrefix(region, "cn-"):
		return "https://sts." + region + ".amazonaws.com.cn"
	}
	return "https://sts." + region + ".amazonaws.com"
}
