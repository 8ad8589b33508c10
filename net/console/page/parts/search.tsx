import { useEffect, useRef, useState } from 'preact/hooks'
import type { Hit } from '../../search-answers.ts'
import { t } from '../../text/translate.ts'
import { go } from '../address.ts'
import { get } from '../request.ts'

const TYPING_MS = 120

interface Found {
  readonly text: string
  readonly hits: readonly Hit[]
}

/** One field for everything: the text itself says what it is. */
export function Search() {
  const [text, setText] = useState('')
  const [found, setFound] = useState<Found | undefined>(undefined)
  const [chosen, setChosen] = useState(0)
  /** The text for which Enter was pressed before its hits came. */
  const entered = useRef<string | undefined>(undefined)
  const field = useRef<HTMLInputElement>(null)
  const leave = (): void => {
    setText('')
    field.current?.blur()
  }
  const open = (hit: Hit | undefined): void => {
    if (hit === undefined) return
    go(hit.to)
    leave()
  }
  useFound(text, (next) => {
    setFound(next)
    setChosen(0)
    if (next === undefined || entered.current !== next.text) return
    entered.current = undefined
    if (next.hits[0]?.kind !== 'problem') open(next.hits[0])
  })
  const isCurrent = found?.text === text
  const onKeyDown = (event: KeyboardEvent): void => {
    // An input method, as for Chinese, needs these keys until its text is complete.
    if (event.isComposing) return
    const last = (found?.hits.length ?? 0) - 1
    const typed = field.current?.value ?? ''
    if (event.key === 'Escape') leave()
    else if (event.key === 'ArrowDown') setChosen(Math.min(chosen + 1, last))
    else if (event.key === 'ArrowUp') setChosen(Math.max(chosen - 1, 0))
    else if (event.key !== 'Enter') return
    else if (found?.text === typed) open(found.hits[chosen])
    else entered.current = typed
    event.preventDefault()
  }
  const isOpen = text.trim() !== ''
  return (
    <search class="search">
      <input
        id="search"
        ref={field}
        type="text"
        autocomplete="off"
        spellcheck={false}
        placeholder={t('Search for a topic, group, client, key or message id')}
        aria-label={t('Search')}
        role="combobox"
        aria-expanded={isOpen}
        aria-controls="hits"
        aria-activedescendant={isCurrent && found.hits.length > 0 ? `hit-${chosen}` : undefined}
        value={text}
        onInput={({ currentTarget }) => {
          entered.current = undefined
          setText(currentTarget.value)
        }}
        onKeyDown={onKeyDown}
      />
      <kbd>/</kbd>
      {isOpen && <Hits hits={found?.hits ?? []} {...{ chosen, isCurrent, leave }} />}
    </search>
  )
}

/** Searches when the typing pauses. @param onFound gets undefined for an empty text */
function useFound(text: string, onFound: (found: Found | undefined) => void): void {
  useEffect(() => {
    if (text.trim() === '') {
      onFound(undefined)
      return undefined
    }
    const abort = new AbortController()
    const timer = setTimeout(async () => {
      const hits = await find(text, abort.signal)
      if (!abort.signal.aborted) onFound({ text, hits })
    }, TYPING_MS)
    return () => {
      abort.abort()
      clearTimeout(timer)
    }
  }, [text])
}

interface HitsProps {
  /** False while they are those of an earlier text. */
  readonly isCurrent: boolean
  readonly hits: readonly Hit[]
  readonly chosen: number
  readonly leave: () => void
}

function Hits({ chosen, hits, isCurrent, leave }: HitsProps) {
  return (
    <ul id="hits" role="listbox" aria-busy={!isCurrent}>
      {hits.map(({ detail, kind, text, to }, index) => (
        <li
          key={`${kind} ${to}`}
          id={`hit-${index}`}
          role="option"
          aria-selected={isCurrent && index === chosen}
        >
          <a href={`#${to}`} tabIndex={-1} onClick={leave}>
            <span class="kind">{t(kind)}</span>
            <span class="name">{text}</span>
            <span class="faint">{detail}</span>
          </a>
        </li>
      ))}
      {hits.length === 0 && (
        <li class="faint">{isCurrent ? t('No matches.') : t('Searching …')}</li>
      )}
    </ul>
  )
}

async function find(text: string, signal: AbortSignal): Promise<readonly Hit[]> {
  try {
    return await get<readonly Hit[]>(`/api/search?text=${encodeURIComponent(text)}`, signal)
  } catch (error) {
    if (signal.aborted) return []
    return [
      { kind: 'problem', text: (error as Error).message, detail: '', to: location.hash.slice(1) },
    ]
  }
}
