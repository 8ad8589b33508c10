/**
 * Indents JSON without changing a token. `JSON.parse` would round 64-bit ids, drop duplicate keys
 * and reorder numeric ones.
 */

/** A string, an empty array or object, a punctuation mark, or a literal. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\[\s*\]|\{\s*\}|[[\]{},:]|[^\s"[\]{},:]+/g
/** The output grows with the square of the depth. */
const DEPTH_MAX = 64

/** Undefined unless the text is a JSON object or array. */
export function indentJson(text: string): string | undefined {
  if (!isJsonStructure(text)) return undefined
  let depth = 0
  let output = ''
  const newLine = (): string => `\n${'  '.repeat(depth)}`
  for (const [token] of text.matchAll(TOKEN)) {
    if (token === '{' || token === '[') {
      depth += 1
      if (depth > DEPTH_MAX) return undefined
      output += token + newLine()
    } else if (token === '}' || token === ']') {
      depth -= 1
      output += newLine() + token
    } else if (token === ',') output += token + newLine()
    else if (token === ':') output += ': '
    else output += token.startsWith('"') ? token : token.replace(/\s/g, '')
  }
  return output
}

function isJsonStructure(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false
  try {
    JSON.parse(text)
    return true
  } catch {
    // It is shown as plain text.
    return false
  }
}
