package hopwire;

import java.lang.reflect.Field;

/** Reaches private fields. Many of ActiveMQ's getters would create the parts of a broker. */
final class Fields {
  private Fields() {}

  /** Returns the field of a class or of its superclasses, or null. */
  static Field find(Class<?> type, String name) {
    for (; type != null; type = type.getSuperclass()) {
      for (Field field : type.getDeclaredFields()) {
        if (field.getName().equals(name)) {
          field.setAccessible(true);
          return field;
        }
      }
    }
    return null;
  }

  static void set(Object owner, String name, Object value) {
    try {
      find(owner.getClass(), name).set(owner, value);
    } catch (IllegalAccessException e) {
      throw new IllegalStateException(e);
    }
  }

  static Object get(Object owner, String name) {
    return get(owner.getClass(), owner, name);
  }

  static Object get(Class<?> type, Object owner, String name) {
    try {
      return find(type, name).get(owner);
    } catch (IllegalAccessException e) {
      throw new IllegalStateException(e);
    }
  }
}
