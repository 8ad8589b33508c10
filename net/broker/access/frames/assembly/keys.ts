/** Imported from `KeyedHashes`. */

/** Writes the HMAC of `[text, textEnd)` and `[body, bodyEnd)` with the password of a user. */
export declare function writeLongHash(
  user: i32,
  text: usize,
  textEnd: usize,
  body: usize,
  bodyEnd: usize,
  to: usize,
): void
