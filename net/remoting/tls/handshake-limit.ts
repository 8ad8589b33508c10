/**
 * Longest time for a TLS handshake, in ms. In a storm each one waits for all the others, and to
 * drop it only adds another.
 */
export const REMOTING_HANDSHAKE_MS = 30_000
