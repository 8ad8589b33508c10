/** Names from clients stay text in a terminal. */
import process from 'node:process'
import { expect, onTestFinished, test, vi } from 'vitest'
import { joinRows, printNote, printText } from '../../../net/cli/terminal.ts'

const NAME = 'one\u001b[31m\u009b\nforged'

/** What the code writes to the standard streams. */
function written(isTTY: boolean, print: () => void): string {
  let text = ''
  const stream = { isTTY, write: (more: string) => (text += more) } as never
  const spies = (['stdout', 'stderr'] as const).map((name) =>
    vi.spyOn(process, name, 'get').mockReturnValue(stream),
  )
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore()
  })
  print()
  return text
}

test('a note is one line of text', () => {
  expect(written(false, () => printNote(NAME))).toBe('one\\u001b[31m\\u009b\\nforged\n')
})

test('a name cannot add a row in a terminal, and a pipe gets it unchanged', () => {
  const table = () => printText(joinRows(['#Id\t#Host', `${NAME}\th`]))
  expect(written(true, table)).toBe('#Id\t#Host\none\\u001b[31m\\u009b\\nforged\th')
  expect(written(false, table)).toBe(`#Id\t#Host\n${NAME}\th`)
})

test('JSON stays valid in a terminal', () => {
  const shown = written(true, () => printText(JSON.stringify(NAME)))
  expect(shown).not.toContain('\u009b')
  expect(JSON.parse(shown)).toBe(NAME)
})
