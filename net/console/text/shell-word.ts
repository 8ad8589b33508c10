const PLAIN = /^[\w%+,./:@-][\w%+,./:=@-]*$/
/** A terminal acts on them while the command is pasted, whatever the quotes around them. */
const CONTROL = /(?!\n)\p{Cc}/gu

/** A text as one word of a command for bash or zsh. */
export function shellWord(text: string): string {
  if (PLAIN.test(text)) return text
  return `'${text.replaceAll("'", `'\\''`).replaceAll(CONTROL, (code) => `'$'${bytesOf(code)}''`)}'`
}

function bytesOf(character: string): string {
  return encodeURIComponent(character).replaceAll('%', '\\x')
}
