/** From long pieces to short ones: a key has no space, but may have any other character. */
const WORDS = [
  /\S+/g,
  /[^\s"'`=,;()[\]{}<>|，。：；（）【】]*[^\s"'`=,;()[\]{}<>|，。：；（）【】.:!?]/g,
  /\w+(?:[.:/-]\w+)*/g,
  /\w+(?:[.-]\w+)*/g,
  /(?<=:)\w+(?:[.:/-]\w+)*/g,
]
const TIME = /\d{4}-\d\d-\d\d|\d\d:\d\d:\d\d/
/** A unique id, also of a gRPC client, or an offset message id, also with an IPv6 address. */
const MESSAGE_ID = /(?<![\dA-Z])(?:[\dA-F]{32}|[\dA-F]{34}|[\dA-F]{56})(?![\dA-Z])/gi

/** The parts of a log line that may be a key, a name or an id: the likely ones first. */
export function wordsIn(line: string): readonly string[] {
  const words = [MESSAGE_ID, ...WORDS].flatMap((pattern) => line.match(pattern) ?? [])
  return [...new Set(words)].sort((left, right) => rankOf(left) - rankOf(right))
}

export function isMessageId(word: string): boolean {
  return word.match(MESSAGE_ID)?.[0] === word
}

function rankOf(word: string): number {
  if (isMessageId(word)) return 0
  if (TIME.test(word) || /^\d{1,3}$/.test(word)) return 4
  if (/["=[\]{}()]/.test(word)) return 3
  // The words of a sentence have only letters.
  return /^\p{L}+\p{P}?$/u.test(word) ? 2 : 1
}
