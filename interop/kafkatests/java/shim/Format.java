// SPDX-License-Identifier: Apache-2.0

package gregor;

import java.io.*;
import java.util.*;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.common.metadata.UserScramCredentialRecord;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.server.common.*;

/** Replaces what Kafka's formatter wrote to a node's directories. A broker can keep its meta.properties. */
final class Format {
    private static final List<Feature> FEATURES =
        List.of(Feature.GROUP_VERSION, Feature.TRANSACTION_VERSION, Feature.SHARE_VERSION, Feature.STREAMS_VERSION);

    /** Deletes Kafka's files before a node's first start, and returns the arguments of the command that formats it, if it needs one. */
    static List<String> prepare(Node node, Properties settings, String settingsFile) throws IOException {
        if (!node.job.formattedDirs.add(node.config.metadataLogDir())) return List.of();

        Set<String> dirs = new HashSet<>(node.has("broker") ? node.config.logDirs() : List.of());
        dirs.add(node.config.metadataLogDir());
        for (String dir : dirs) {
            Utils.delete(new File(dir, "bootstrap.checkpoint"));
            Utils.delete(new File(dir, "__cluster_metadata-0"));
            if (node.has("controller")) Utils.delete(new File(dir, "meta.properties"));
        }
        if (!node.has("controller")) return List.of();

        List<String> args = new ArrayList<>(List.of("kafka-storage", "format", "--config", settingsFile));
        args.add("--cluster-id=" + node.shared.clusterId());
        args.add("--release-version=" + release(node).version());
        addFeatures(args, node.bootstrap);
        addUsers(args, node.bootstrap);
        if (settings.getProperty("controller.quorum.voters", "").isEmpty()) {
            args.add(node.config.nodeId() % 1000 == 0 ? "--standalone" : "--no-initial-controllers");
        }
        return args;
    }

    /** Most tests ask for a metadata version that is not released yet. */
    private static MetadataVersion release(Node node) {
        MetadataVersion wanted = node.bootstrap.metadataVersion();
        if (!wanted.isProduction() || node.job.options.contains("latest-release")) return MetadataVersion.LATEST_PRODUCTION;
        if (wanted.isLessThan(MetadataVersion.IBP_4_2_IV1)) throw node.job.needs("a metadata version before 4.2");
        return wanted;
    }

    private static void addFeatures(List<String> args, BootstrapMetadata bootstrap) {
        if (bootstrap.records().size() == 1) return; // It has only the metadata version, so the features have their defaults.
        for (Feature feature : FEATURES) {
            int level = Math.min(feature.latestProduction(), bootstrap.featureLevel(feature.featureName()));
            args.add("--feature=" + feature.featureName() + "=" + level);
        }
    }

    /** A record has only the hashes of a password. The first users are those of the brokers, so the JAAS file has their passwords. */
    private static void addUsers(List<String> args, BootstrapMetadata bootstrap) {
        for (ApiMessageAndVersion record : bootstrap.records()) {
            if (record.message() instanceof UserScramCredentialRecord user) {
                String mechanism = ScramMechanism.fromType(user.mechanism()).mechanismName();
                args.add("--add-scram=" + mechanism + "=[name=" + user.name() + ",password=" + JaasFile.password(user.name()) + "]");
            }
        }
    }
}
