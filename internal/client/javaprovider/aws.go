// SPDX-License-Identifier: Apache-2.0

package javaprovider

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"os"
	"strings"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/cloudstore/s3"
)

// awsQuestion and awsAnswer have the fields of GetSecretValue and GetParameter.
type (
	awsQuestion struct {
		SecretID       string `json:"SecretId,omitempty"`
		Name           string `json:",omitempty"`
		WithDecryption bool   `json:",omitempty"`
	}
	awsAnswer struct {
		SecretString string
		Parameter    struct{ Value string }
	}
)

// awsSecret resolves SECRET:KEY, or SECRET for the whole text.
func (s Stores) awsSecret(ctx context.Context, r request) (string, error) {
	key, _, _ := strings.Cut(r.Key, "?")
	id, err := url.PathUnescape(cmp.Or(r.Path, key))
	if err != nil {
		return "", err
	}

	answer, err := s.askAWS(ctx, r, "secretsmanager", "secretsmanager.GetSecretValue", awsQuestion{SecretID: id})
	switch {
	case err != nil:
		return "", err
	case answer.SecretString == "":
		return "", errors.New("the secret is no text")
	case r.Path == "" && strings.EqualFold(r.param("RawSecretEncoding"), "base64"):
		return base64.StdEncoding.EncodeToString([]byte(answer.SecretString)), nil
	case r.Path == "":
		return answer.SecretString, nil
	}

	var fields map[string]json.RawMessage
	if json.Unmarshal([]byte(answer.SecretString), &fields) != nil || fields[key] == nil {
		return "", errors.New("the secret is no JSON object with this key")
	}
	text := string(fields[key])
	_ = json.Unmarshal(fields[key], &text) // A number stays as it is written.
	return text, nil
}

// awsParameter resolves :NAME.
func (s Stores) awsParameter(ctx context.Context, r request) (string, error) {
	name, _, _ := strings.Cut(r.Key, "?")
	answer, err := s.askAWS(ctx, r, "ssm", "AmazonSSM.GetParameter", awsQuestion{Name: name, WithDecryption: true})
	return answer.Parameter.Value, err
}

var regionName = lazyregexp.New(`^[a-z0-9-]+$`)

func (s Stores) askAWS(ctx context.Context, r request, service, action string, question awsQuestion) (awsAnswer, error) {
	region := cmp.Or(r.param("region"), os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"))
	if !regionName().MatchString(region) {
		return awsAnswer{}, errors.New("its param.region or AWS_REGION must be a region, such as eu-west-1")
	}
	endpoint := "https://" + service + "." + region + ".amazonaws.com"
	if strings.HasPrefix(region, "cn-") {
		endpoint += ".cn"
	}
	endpoint = strings.TrimSuffix(cmp.Or(r.param("endpoint"), endpoint), "/") + "/"

	keys, err := (&s3.Login{Client: s.AWS}).Retrieve(ctx)
	if err != nil {
		return awsAnswer{}, err
	}
	body, err := json.Marshal(question)
	if err != nil {
		return awsAnswer{}, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, bytes.NewReader(body))
	if err != nil {
		return awsAnswer{}, err
	}
	req.Header.Set("Content-Type", "application/x-amz-json-1.1")
	req.Header.Set("X-Amz-Target", action)
	return askJSON[awsAnswer](s.AWS, keys.Sign(req, body, region, service))
}
