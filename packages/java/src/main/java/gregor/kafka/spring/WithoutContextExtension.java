// SPDX-License-Identifier: Apache-2.0
package gregor.kafka.spring;

import gregor.kafka.Gregor;
import gregor.kafka.GregorExtension;
import java.util.Arrays;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.platform.commons.support.AnnotationSupport;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.context.junit.jupiter.SpringExtension;

/** Runs the broker of {@link EmbeddedGregor} for a test class that has no application context, and for its nested classes. */
final class WithoutContextExtension implements ParameterResolver, BeforeAllCallback, AfterEachCallback, AfterAllCallback {
    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        Class<?> type = parameter.getParameter().getType();
        return (type == Gregor.class || type == EmbeddedKafkaBroker.class) && !usesSpring(context);
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        GregorKafkaBroker broker = brokerOf(context);
        return parameter.getParameter().getType() == Gregor.class ? broker.gregor() : broker;
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        if (!usesSpring(context)) {
            GregorContextCustomizerFactory.requireSupportedSpring();
            brokerOf(context);
        }
    }

    @Override
    public void afterEach(ExtensionContext context) {
        if (!usesSpring(context)) {
            GregorExtension.endTest(brokerOf(context).gregor(), context.getExecutionException().orElse(null));
        }
    }

    @Override
    public void afterAll(ExtensionContext context) {
        GregorKafkaBroker own = storeOf(context).remove(GregorKafkaBroker.class, GregorKafkaBroker.class);
        if (own != null) {
            try (Gregor gregor = own.gregor()) {
                GregorExtension.endTest(gregor, context.getExecutionException().orElse(null));
            }
        }
    }

    /** Starts the broker of the nearest annotated class at the first call, which can come from a constructor before beforeAll. */
    private static GregorKafkaBroker brokerOf(ExtensionContext context) {
        EmbeddedGregor annotation = annotationOf(context);
        if (annotation == null) {
            return brokerOf(context.getParent().orElseThrow());
        }
        ExtensionContext.Store store = storeOf(context);
        if (store.get(GregorKafkaBroker.class) == null) {
            store.put(GregorKafkaBroker.class, new GregorKafkaBroker(annotation, UnaryOperator.identity()));
        }
        return store.get(GregorKafkaBroker.class, GregorKafkaBroker.class);
    }

    private static EmbeddedGregor annotationOf(ExtensionContext context) {
        return context.getElement().map(element -> AnnotatedElementUtils.findMergedAnnotation(element, EmbeddedGregor.class)).orElse(null);
    }

    /** The id keeps a store from finding the values of the enclosing contexts. */
    private static ExtensionContext.Store storeOf(ExtensionContext context) {
        return context.getStore(ExtensionContext.Namespace.create(WithoutContextExtension.class, context.getUniqueId()));
    }

    private static boolean usesSpring(ExtensionContext context) {
        return AnnotationSupport.findRepeatableAnnotations(context.getElement(), ExtendWith.class).stream()
                .flatMap(extensions -> Arrays.stream(extensions.value())).anyMatch(SpringExtension.class::isAssignableFrom)
                || context.getParent().filter(WithoutContextExtension::usesSpring).isPresent();
    }
}
