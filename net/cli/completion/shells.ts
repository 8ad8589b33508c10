/** Programs with which shells complete command lines, and their forms of a word. */
import type { Candidate } from './candidate.ts'

export const SHELLS = ['bash', 'zsh', 'fish'] as const
export type Shell = (typeof SHELLS)[number]

/** Programs for the start-up files of the shells. */
export const SCRIPTS: Readonly<Record<Shell, string>> = {
  bash: `_agena() {
  local words line="\${COMP_LINE:0:COMP_POINT}"
  read -ra words <<< "$line"
  [[ $line == *' ' ]] && words+=('')
  mapfile -t COMPREPLY < <(agena completion bash -- "\${words[@]:1}" 2> /dev/null)
}
complete -o default -o nosort -F _agena agena
`,
  zsh: `#compdef agena
_agena() {
  local -a found
  found=("\${(@f)$(agena completion zsh -- "\${(@)words[2,CURRENT]}" 2> /dev/null)}")
  if [[ -n "\${found[1]}" ]]; then _describe -V agena found; else _files; fi
}
if [[ "\${funcstack[1]}" = _agena ]]; then _agena; else compdef _agena agena; fi
`,
  fish: `function __agena_complete
    set -l words (commandline -opc)
    set -l last (commandline -ct)
    set -e words[1]
    set -l found (agena completion fish -- $words "$last" 2> /dev/null)
    if set -q found[1]
        printf '%s\\n' $found
    else
        __fish_complete_path "$last"
    end
end
complete -c agena -f -a '(__agena_complete)'
`,
}

/** The text of a word as it was typed so far, without its quotes and backslashes. */
export function unquoted(word: string): string {
  return word.replaceAll(/\\(.?)|['"]/g, '$1')
}

/**
 * A line for a shell. Zsh and fish quote what they insert, and bash does not.
 * @param word the word that it replaces
 */
export function shownIn(shell: Shell, { about, value }: Candidate, word: string): string {
  switch (shell) {
    case 'bash':
      return shownInBash(value, word)
    case 'zsh':
      return `${value.replaceAll(/[:\\]/g, '\\$&')}:${about}`
    case 'fish':
      return `${value}\t${about}`
  }
}

/** Bash replaces only the part after an opening quote, a colon or an equals sign. */
function shownInBash(value: string, word: string): string {
  if (word.startsWith("'")) return value.replaceAll("'", `'\\''`)
  if (word.startsWith('"')) return value.replaceAll(/["$`\\]/g, '\\$&').replaceAll('!', '"\\!"')
  const typed = unquoted(word)
  const rest = value.slice(Math.max(typed.lastIndexOf(':'), typed.lastIndexOf('=')) + 1)
  return rest.replaceAll(/[^\w%+,./:=@\P{ASCII}-]/gu, '\\$&')
}
