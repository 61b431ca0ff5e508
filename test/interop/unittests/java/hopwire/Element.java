package hopwire;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** An element of an activemq.xml. Each child element is a property that contains further ones. */
final class Element {
  final String name;
  final Map<String, Object> attributes = new TreeMap<>();
  final Map<String, List<Element>> children = new TreeMap<>();

  Element(String name) {
    this.name = name;
  }

  Element with(String attribute, Object value) {
    attributes.put(attribute, value);
    return this;
  }

  /** Whether all of the element's settings are the defaults. */
  boolean isBare() {
    return attributes.isEmpty() && children.isEmpty();
  }

  @Override
  public String toString() {
    StringBuilder xml = new StringBuilder("<" + name);
    attributes.forEach((key, value) -> xml.append(" " + key + "=\"" + escape(value) + "\""));
    xml.append(">");
    children.forEach(
        (property, elements) -> {
          if (!elements.isEmpty()) {
            xml.append("\n<" + property + ">");
            elements.forEach(xml::append);
            xml.append("</" + property + ">");
          }
        });
    return xml + "</" + name + ">";
  }

  private static String escape(Object value) {
    return value.toString().replace("&", "&amp;").replace("<", "&lt;").replace("\"", "&quot;");
  }
}
