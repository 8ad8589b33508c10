/** Imported from `RequestScanner`, `FrameGuard`, `FastLite` and `FastSends`. */

export declare function scanRequest(at: usize, end: usize, request: usize): bool

/** @returns how many of the first `count` requests pass access control */
export declare function checkRequests(
  requests: usize,
  count: i32,
  host: usize,
  hostBytes: usize,
): i32

/** @returns false when the request is left to the slow path. See `ScannedEnd`. */
export declare function endTransaction(
  request: usize,
  queueOffset: f64,
  physicalOffset: f64,
  decision: i32,
  group: usize,
  groupLength: usize,
  user: usize,
  userLength: usize,
): bool

/** @returns the end of the properties that it has added at `to`; 0 for the slow path */
export declare function writeLiteProperties(
  to: usize,
  topic: usize,
  topicLength: usize,
  name: usize,
  nameLength: usize,
): usize

/** The message that got the last of those properties is stored. */
export declare function commitLite(): void
