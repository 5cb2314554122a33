// SPDX-License-Identifier: Apache-2.0
package gregor.kafka.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.core.annotation.AliasFor;
import org.springframework.test.context.aot.DisabledInAotMode;

/**
 * Replaces Spring's {@code @EmbeddedKafka}, with the same attributes and defaults.
 *
 * <p>The broker lives as long as the test's application context, which gets the beans {@code EmbeddedKafkaBroker} and
 * {@link gregor.kafka.Gregor}. Without an application context, the broker lives as long as the test class, and methods and constructors
 * can take both as parameters. A failed test shows the broker's report, and a test fails if its fault has hit no request.
 */
@Documented
@Inherited
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@ExtendWith(WithoutContextExtension.class)
@DisabledInAotMode
public @interface EmbeddedGregor {
    /** The number of brokers. */
    @AliasFor("count")
    int value() default 1;

    /** The number of brokers. */
    @AliasFor("value")
    int count() default 1;

    /** The topics to create, each with a replica on every broker. An application context resolves placeholders in the names. */
    String[] topics() default {};

    /** The number of partitions of {@link #topics}, and of topics that are created automatically. */
    int partitions() default 2;

    /** Broker settings of the form {@code name=value}. An application context resolves placeholders in them. */
    String[] brokerProperties() default {};

    /** A resource with broker settings, such as {@code classpath:broker.properties}. {@link #brokerProperties} overrides them. */
    String brokerPropertiesLocation() default "";

    /** The property that gets the brokers' addresses, besides {@code spring.embedded.kafka.brokers}. */
    String bootstrapServersProperty() default "spring.kafka.bootstrap-servers";

    /** A port for each broker. The ports must be consecutive, or all 0 for free ports. */
    int[] ports() default {0};

    /** How many seconds the creation of topics may take. */
    int adminTimeout() default 10;

    /** Has no effect, because the brokers end with their data. */
    boolean controlledShutdown() default false;

    /** Has no effect, because Gregor has no ZooKeeper mode. */
    boolean kraft() default true;
}
