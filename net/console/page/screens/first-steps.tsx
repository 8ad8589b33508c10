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
      <Command text={`echo 'hello' | npx agena produce ${names} -t Greetings`} />
      <Command text={`npx agena consume ${names} -t Greetings -g readers --from first`} />
    </section>
  )
}
