// SPDX-License-Identifier: Apache-2.0

package javalogin

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	bearer "github.com/twmb/franz-go/pkg/sasl/oauth"

	"gregor/internal/client"
	"gregor/internal/config/jaas"
)

const (
	unsecuredHandler = kafkaClasses + "internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler"
	stringClaim      = "unsecuredLoginStringClaim_"
)

func isUnsecured(p client.Properties, login jaas.Login) bool {
	byDefault := is(p, handlerClass, "") && is(p, "sasl.oauthbearer.token.endpoint.url", "")
	return (byDefault || is(p, handlerClass, unsecuredHandler)) && len(login.Prefixed(stringClaim)) > 0
}

// unsecured logs in with the unsigned tokens that are Kafka's default for OAUTHBEARER (KIP-255).
func unsecured(login jaas.Login) (sasl.Mechanism, error) {
	lifetime, err := strconv.ParseInt(cmp.Or(login.Text("unsecuredLoginLifetimeSeconds"), "3600"), 10, 64)
	if err != nil {
		return nil, errors.New("sasl.jaas.config: unsecuredLoginLifetimeSeconds must be a whole number")
	}

	fixed := map[string]any{}
	for name, value := range login.Prefixed(stringClaim) {
		fixed[name] = value
	}
	for name, value := range login.Prefixed("unsecuredLoginNumberClaim_") {
		fixed[name], err = strconv.ParseFloat(value, 64)
		if err != nil {
			return nil, fmt.Errorf("sasl.jaas.config: the claim %s must be a number", name)
		}
	}
	for name, value := range login.Prefixed("unsecuredLoginListClaim_") {
		fixed[name] = []string{}
		if len(value) > 1 {
			fixed[name] = strings.Split(value[1:], value[:1]) // The first character is the separator.
		}
	}

	return bearer.Oauth(func(context.Context) (bearer.Auth, error) {
		claims, now := maps.Clone(fixed), time.Now().Unix()
		claims["iat"], claims["exp"] = now, now+lifetime
		payload, err := json.Marshal(claims)
		if err != nil {
			return bearer.Auth{}, err
		}

		encode := base64.RawURLEncoding.EncodeToString
		token := encode([]byte(`{"alg":"none"}`)) + "." + encode(payload) + "."
		return bearer.Auth{Token: token, Extensions: login.Prefixed("unsecuredLoginExtension_")}, nil
	}), nil
}
