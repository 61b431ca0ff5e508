package hopwire;

/** Thrown when a test needs a Java object of the broker, which no outside broker can provide. */
final class Inside extends Error {
  /** What the current method first asked for, or null. A test may catch the error itself. */
  static volatile String first;

  Inside(String what) {
    super(what);
    if (first == null) {
      first = what;
    }
  }
}
