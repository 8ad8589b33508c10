const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  "'": '&#39;',
}

/** Escapes text for HTML or XML, including attributes in single quotes. */
export function escaped(text: string): string {
  return text.replace(/[&<>']/g, (character) => ENTITIES[character]!)
}
