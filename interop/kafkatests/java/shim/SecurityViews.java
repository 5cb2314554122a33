// SPDX-License-Identifier: Apache-2.0

package gregor;

import static java.util.concurrent.CompletableFuture.completedFuture;

import java.util.*;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.metrics.Quota;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.authenticator.CredentialCache;
import org.apache.kafka.common.security.scram.ScramCredential;
import org.apache.kafka.common.security.token.delegation.DelegationToken;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.authorizer.*;
import org.apache.kafka.server.quota.*;
import scala.Option;

/** The views of a node's ACLs, users, delegation tokens and quotas. Tests use them to wait until a change has reached the node. */
public final class SecurityViews {
    @SuppressWarnings("unchecked")
    public static Option<Plugin<Authorizer>> authorizer(Node node) {
        if (!node.authorizes()) return Option.empty();
        Authorizer authorizer = View.of(node, Authorizer.class, (method, args) -> switch (method) {
            case "acls" -> acls(node.anyBroker(), (AclBindingFilter) args[0]);
            case "createAcls" -> createAcls(node.anyBroker(), (List<AclBinding>) args[1]);
            case "deleteAcls" -> deleteAcls(node.anyBroker(), (List<AclBindingFilter>) args[1]);
            default -> null;
        });
        return Option.apply(Plugin.wrapInstance(authorizer, null, "authorizer.class.name"));
    }

    private static List<AclBinding> acls(Node broker, AclBindingFilter filter) {
        DescribeAclsResponseData response = broker.call(new DescribeAclsRequest.Builder(filter).build().data());
        return DescribeAclsResponse.aclBindings(response.resources());
    }

    private static List<CompletableFuture<AclCreateResult>> createAcls(Node broker, List<AclBinding> acls) {
        var request = new CreateAclsRequestData().setCreations(acls.stream().map(CreateAclsRequest::aclCreation).toList());
        return broker.<CreateAclsResponseData>call(request).results().stream().map(r -> new ApiError(r.errorCode(), r.errorMessage()))
            .map(error -> completedFuture(error.isSuccess() ? AclCreateResult.SUCCESS : new AclCreateResult(error.exception()))).toList();
    }

    private static List<CompletableFuture<AclDeleteResult>> deleteAcls(Node broker, List<AclBindingFilter> filters) {
        var request = new DeleteAclsRequestData().setFilters(filters.stream().map(DeleteAclsRequest::deleteAclsFilter).toList());
        return broker.<DeleteAclsResponseData>call(request).filterResults().stream()
            .map(r -> r.matchingAcls().stream().map(DeleteAclsResponse::aclBinding).map(AclDeleteResult.AclBindingDeleteResult::new))
            .map(deleted -> completedFuture(new AclDeleteResult(deleted.toList()))).toList();
    }

    public static DelegationTokenCache tokenCache(Node node) {
        return View.of(node, DelegationTokenCache.class, (method, args) -> {
            if (!method.equals("tokens")) return null;
            var response = new DescribeDelegationTokenResponse(node.call(new DescribeDelegationTokenRequestData().setOwners(null)));
            return response.tokens().stream().map(DelegationToken::tokenInfo).toList();
        });
    }

    /** The credentials say that a user exists. They have no keys, because no request returns those. */
    public static CredentialProvider credentials(Node node) {
        CredentialCache cache = new CredentialCache() {
            @Override
            public <C> Cache<C> cache(String mechanism, Class<C> type) {
                return new Cache<>(type) {
                    @Override
                    public C get(String user) { return type.cast(credential(node, mechanism, user)); }
                };
            }
        };

        try {
            CredentialProvider provider = new CredentialProvider(List.of(), null);
            var field = CredentialProvider.class.getField("credentialCache");
            field.setAccessible(true);
            field.set(provider, cache);
            return provider;
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    private static ScramCredential credential(Node node, String mechanism, String user) {
        DescribeUserScramCredentialsResponseData response = node.call(new DescribeUserScramCredentialsRequestData().setUsers(null));
        return response.results().stream().filter(r -> r.user().equals(user)).flatMap(r -> r.credentialInfos().stream())
            .filter(c -> c.mechanism() == ScramMechanism.fromMechanismName(mechanism).type())
            .map(c -> new ScramCredential(null, null, null, c.iterations())).findFirst().orElse(null);
    }

    public static QuotaFactory.QuotaManagers quotas(Node node) {
        return new QuotaFactory.QuotaManagers(
            quotas(node, ClientQuotaManager.class, "consumer_byte_rate"),
            quotas(node, ClientQuotaManager.class, "producer_byte_rate"),
            quotas(node, ClientRequestQuotaManager.class, "request_percentage"),
            quotas(node, ControllerMutationQuotaManager.class, "controller_mutation_rate"),
            View.of(node, ReplicationQuotaManager.class, (method, args) -> null),
            View.of(node, ReplicationQuotaManager.class, (method, args) -> null),
            View.of(node, ReplicationQuotaManager.class, (method, args) -> null),
            Optional.empty());
    }

    private static <T> T quotas(Node node, Class<T> type, String key) {
        return View.of(node, type, (method, args) -> {
            if (!method.equals("quota")) return null;
            String user = args[0] instanceof KafkaPrincipal principal ? principal.getName() : (String) args[0];
            return Quota.upperBound(quota(node.anyBroker(), key, user, (String) args[1]));
        });
    }

    /** Finds the stored quota that Kafka's order of precedence gives a client. Whether Gregor applies it shows in the throttling. */
    private static double quota(Node broker, String key, String user, String clientId) {
        final String byDefault = "<default>", absent = "<absent>";
        Map<List<String>, Double> stored = new HashMap<>();
        for (var entry : broker.<DescribeClientQuotasResponseData>call(new DescribeClientQuotasRequestData()).entries()) {
            Map<String, String> names = new HashMap<>();
            entry.entity().forEach(part -> names.put(part.entityType(), Objects.requireNonNullElse(part.entityName(), byDefault)));
            List<String> entity = List.of(names.getOrDefault("user", absent), names.getOrDefault("client-id", absent));
            entry.values().stream().filter(value -> value.key().equals(key)).forEach(value -> stored.put(entity, value.value()));
        }

        for (String userName : List.of(user, byDefault, absent)) {
            for (String clientName : List.of(clientId, byDefault, absent)) {
                Double quota = stored.get(List.of(userName, clientName));
                if (quota != null) return quota;
            }
        }
        return Long.MAX_VALUE;
    }
}
