import type { MoveEffect, MoveOutcome, QueueMove } from '../../action-answers.ts'
import { counted, wholeNumber } from '../../text/duration.ts'
import { t } from '../../text/translate.ts'
import { type Column, Head } from './head.tsx'

const COLUMNS: readonly Column[] = [
  { text: t('Queue') },
  { text: t('From'), isNumber: true },
  { text: t('To'), isNumber: true },
  { text: '' },
]

/** What a reset or its undo would do. */
export function MoveEffects({ effect }: { readonly effect: MoveEffect }) {
  const { againCount, isExact, moves, skippedCount } = effect
  const again = { messages: counted(againCount, 'message') }
  const skipped = { messages: counted(skippedCount, 'message') }
  const isMoved = moves.some(({ from, to }) => from !== to)
  return (
    <>
      <p class="lead">
        {againCount > 0 && (
          <strong>
            {isExact
              ? t('{messages} will be redelivered.', again)
              : t('Up to {messages} will be redelivered.', again)}{' '}
          </strong>
        )}
        {skippedCount > 0 && (
          <strong class="alarm">
            {isExact
              ? t('{messages} will be skipped.', skipped)
              : t('Up to {messages} will be skipped.', skipped)}{' '}
          </strong>
        )}
        {isMoved ? filterText(effect) : t('The offsets would not change.')}
      </p>
      <details>
        <summary>{counted(moves.length, 'queue')}</summary>
        <MoveTable moves={moves} />
      </details>
    </>
  )
}

function filterText({ againCount, filter, isExact, skippedCount }: MoveEffect): string {
  if (filter === null) return isExact ? '' : t('The filter of the group is unknown.')
  if (!isExact) return t('The group gets only those that match {filter}.', { filter })
  return againCount + skippedCount === 0
    ? t('None of the messages in between matches the filter {filter}.', { filter })
    : t('This counts only the messages that match the filter {filter}.', { filter })
}

export function MoveTable({ moves }: { readonly moves: readonly (QueueMove | MoveOutcome)[] }) {
  return (
    <table class="list">
      <Head columns={COLUMNS} />
      <tbody>
        {moves.map((move) => (
          <tr key={`${move.brokerName} ${move.queueId}`}>
            <th scope="row">{`${move.brokerName}:${move.queueId}`}</th>
            <td class="number">{wholeNumber(move.from)}</td>
            <td class="number">{wholeNumber(move.to)}</td>
            <td class="alarm">{'error' in move ? move.error : ''}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}
