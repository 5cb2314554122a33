// SPDX-License-Identifier: Apache-2.0
package gregor.kafka.spring;

import java.util.HashMap;
import java.util.List;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.io.ClassPathResource;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.context.BootstrapUtils;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.util.Assert;

/** Adds a broker to the application context of a test with {@link EmbeddedGregor}. Spring finds this class in spring.factories. */
final class GregorContextCustomizerFactory implements ContextCustomizerFactory {
    static final String GREGOR_BEAN = "embeddedGregor";

    @Override
    public ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
        EmbeddedGregor annotation = TestContextAnnotationUtils.findMergedAnnotation(testClass, EmbeddedGregor.class);
        if (annotation == null) {
            return null;
        }
        requireSupportedSpring();
        Assert.state(!TestContextAnnotationUtils.hasAnnotation(testClass, EmbeddedKafka.class),
                testClass.getName() + " has both @EmbeddedGregor and @EmbeddedKafka; remove one of them");

        // Without the listener, a test would pass although its fault has hit no request.
        boolean hasListener = BootstrapUtils.resolveTestContextBootstrapper(testClass).getTestExecutionListeners().stream()
                .anyMatch(GregorTestExecutionListener.class::isInstance);
        Assert.state(hasListener, "@EmbeddedGregor needs its listener; add GregorTestExecutionListener.class or "
                + "mergeMode = MERGE_WITH_DEFAULTS to the @TestExecutionListeners of " + testClass.getName());
        return new Customizer(annotation);
    }

    /** An older EmbeddedKafkaBroker is a class that contains Kafka's server, and may not even load. So this looks for a newer class. */
    static void requireSupportedSpring() {
        Assert.state(new ClassPathResource("org/springframework/kafka/test/EmbeddedKafkaKraftBroker.class").exists(),
                "@EmbeddedGregor needs the spring-kafka-test of Spring Boot 3.5 or later");
    }

    /** Spring's cache compares customizers, so test classes with equal annotations can share a context. */
    private record Customizer(EmbeddedGregor annotation) implements ContextCustomizer {
        @Override
        public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
            ConfigurableEnvironment environment = context.getEnvironment();
            GregorKafkaBroker broker = new GregorKafkaBroker(annotation, environment::resolvePlaceholders);

            // Spring destroys beans in reverse order, even if the context fails to start. So the broker outlives all its clients.
            DefaultSingletonBeanRegistry beans = (DefaultSingletonBeanRegistry) context.getBeanFactory();
            beans.registerDisposableBean(EmbeddedKafkaBroker.BEAN_NAME, broker);
            beans.registerSingleton(EmbeddedKafkaBroker.BEAN_NAME, broker);
            beans.registerSingleton(GREGOR_BEAN, broker.gregor());

            // The system properties name the broker that has started last, but a cached context must keep its own broker.
            environment.getPropertySources().addBefore(StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME,
                    new MapPropertySource(GREGOR_BEAN, new HashMap<>(broker.addressProperties())));
        }
    }
}
