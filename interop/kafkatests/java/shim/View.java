// SPDX-License-Identifier: Apache-2.0

package gregor;

import static net.bytebuddy.matcher.ElementMatchers.*;

import java.lang.reflect.*;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.dynamic.scaffold.subclass.ConstructorStrategy;
import net.bytebuddy.implementation.InvocationHandlerAdapter;
import org.objenesis.ObjenesisHelper;

/** Makes views. A view looks like an inner object of Kafka's broker, such as its metadata cache, and gets its answers from Gregor. */
final class View {
    private static final Map<Class<?>, Class<?>> SUBCLASSES = new ConcurrentHashMap<>();

    /** The function gets the name and the arguments of each call. It returns null for a call that only Kafka's object can answer. */
    static <T> T of(Node node, Class<T> type, BiFunction<String, Object[], Object> answers) {
        InvocationHandler handler = (self, method, args) -> {
            String name = method.getName();
            if (name.equals("toString")) return type.getSimpleName();
            if (name.contains("$default$")) return false; // Scala's default of an argument.

            Object answer = answers.apply(name, args);
            if (answer == null) throw node.job.needs(type.getSimpleName() + "." + name);
            return answer;
        };

        Class<?> subclass = SUBCLASSES.computeIfAbsent(type, View::subclass);
        try {
            Object view = ObjenesisHelper.newInstance(subclass);
            subclass.getField("handler").set(view, handler);
            return type.cast(view);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    private static Class<?> subclass(Class<?> type) {
        return new ByteBuddy().subclass(type, ConstructorStrategy.Default.NO_CONSTRUCTORS)
            .defineField("handler", InvocationHandler.class, Modifier.PUBLIC)
            .method(isPublic().and(not(isDeclaredBy(Object.class))))
            .intercept(InvocationHandlerAdapter.toField("handler").withoutMethodCache())
            .make().load(View.class.getClassLoader()).getLoaded();
    }
}
