/** Of the request scanner, which works in the same memory. */
export declare function scanRequest(at: usize, end: usize, request: usize): bool
