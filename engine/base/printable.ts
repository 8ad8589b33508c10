/**
 * Makes text from clients safe for logs and terminals. Control characters could forge a line, move
 * the cursor or set the clipboard, and directional overrides could reorder what is shown. They are
 * written as JSON's escapes, so JSON stays valid.
 */
const UNPRINTABLE = /[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu
const UNPRINTABLE_IN_LINES = new RegExp(`(?!\\t|\\r?\\n)${UNPRINTABLE.source}`, 'gu')
const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

/** The text as one line. */
export function printableLine(text: string): string {
  return text.replaceAll(UNPRINTABLE, escapeOf)
}

/** The text with its line breaks and tabs. */
export function printableLines(text: string): string {
  return text.replaceAll(UNPRINTABLE_IN_LINES, escapeOf)
}

function escapeOf(character: string): string {
  return SHORT_ESCAPES[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}

/** `1 message`, `2 messages`. */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}
