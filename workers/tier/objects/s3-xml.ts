/** Reads S3's responses, in which no element contains another one of the same name. */

const ENTITIES: Readonly<Record<string, string>> = {
  amp: '&',
  lt: '<',
  gt: '>',
  quot: '"',
  apos: "'",
}

/** The inner XML of all elements with this name. */
export function elementsOf(xml: string, name: string): string[] {
  const element = new RegExp(`<${name}(?:\\s[^>]*)?>(.*?)</${name}>`, 'gs')
  return Array.from(xml.matchAll(element), ([, inner = '']) => inner)
}

/** The code of an error document; empty if there is none. */
export function errorCodeOf({ body }: { readonly body: Buffer }): string {
  return textOf(body.toString(), 'Code')
}

/** The text of the first element with this name; empty if there is none. */
export function textOf(xml: string, name: string): string {
  const [text = ''] = elementsOf(xml, name)
  return text.replaceAll(/&(#\d{1,6}|#x[\da-f]{1,5}|[a-z]+);/gi, (entity, code: string) =>
    code.startsWith('#')
      ? String.fromCodePoint(Number(`0${code.slice(1)}`))
      : (ENTITIES[code] ?? entity),
  )
}
