import { shellWord } from '../../text/shell-word.ts'
import { Command } from '../parts/command.tsx'
import { type About, useAnswer } from '../request.ts'

/** What to do with a cluster that nobody uses yet. */
export function FirstSteps() {
  const { value } = useAnswer<About>('/api/about')
  if (value === undefined) return null
  const names = `-n ${shellWord(value.nameServers)}`
  return (
    <section class="first-steps">
      <h2>Getting started</h2>
      <p>Send a message, and consume it:</p>
      <Command text={`echo 'hello' | agena produce ${names} -t Greetings`} />
      <Command text={`agena consume ${names} -t Greetings -g readers --from first`} />
      <p>
        In a clone or a project, run <code>npx --no-install agena</code> instead of{' '}
        <code>agena</code>.
      </p>
    </section>
  )
}
