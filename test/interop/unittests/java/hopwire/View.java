package hopwire;

import java.lang.reflect.Method;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import javassist.util.proxy.Proxy;
import javassist.util.proxy.ProxyFactory;
import sun.misc.Unsafe;

/** Builds an object of a class or an interface that answers some methods, and no others. */
final class View<T> {
  /** Computes a method's result from its arguments. */
  interface Answer {
    Object to(Object[] arguments) throws Throwable;
  }

  private static final Unsafe allocator = (Unsafe) Fields.get(Unsafe.class, null, "theUnsafe");
  private static final Map<Class<?>, Class<?>> subclasses = new ConcurrentHashMap<>();

  private final Class<T> type;
  private final Map<String, Answer> answers = new HashMap<>();

  private View(Class<T> type) {
    this.type = type;
    answers.put("toString", a -> "a view of " + type.getSimpleName());
  }

  static <T> View<T> of(Class<T> type) {
    return new View<>(type);
  }

  View<T> with(String method, Answer answer) {
    answers.put(method, answer);
    return this;
  }

  /** Returns the object. No constructor runs, because ActiveMQ's need a running broker. */
  T build() {
    if (type.isInterface()) {
      return type.cast(
          java.lang.reflect.Proxy.newProxyInstance(
              View.class.getClassLoader(),
              new Class<?>[] {type},
              (self, method, arguments) ->
                  method.getDeclaringClass() == Object.class
                      ? method.invoke(this, arguments)
                      : answer(method).to(arguments)));
    }
    try {
      Class<?> subclass = subclasses.computeIfAbsent(type, View::subclass);
      Proxy view = (Proxy) allocator.allocateInstance(subclass);
      view.setHandler((self, method, original, arguments) -> answer(method).to(arguments));
      return type.cast(view);
    } catch (InstantiationException e) {
      throw new IllegalStateException(e);
    }
  }

  private static Class<?> subclass(Class<?> type) {
    ProxyFactory factory = new ProxyFactory();
    factory.setSuperclass(type);
    factory.setFilter(m -> m.getDeclaringClass() != Object.class);
    return factory.createClass();
  }

  private Answer answer(Method method) {
    Answer answer = answers.get(method.getName());
    if (answer == null) {
      throw new Inside(type.getSimpleName() + "." + method.getName());
    }
    return answer;
  }
}
