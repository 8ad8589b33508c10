import { blocksIn } from '../../docs/snippets.ts'

/** The sections of docs/migration.md whose commands need RocketMQ's servers. */
export const WITH_ROCKETMQ = [
  'Checking a broker',
  'Users of 4.9',
  'Users of 5',
  'Rolling migration',
  'Name servers',
  'Retiring a broker',
  'Back to 5',
  'Back to 4.9',
  'Back to the controller of RocketMQ',
] as const

export function commandsOf(section: (typeof WITH_ROCKETMQ)[number]): string[] {
  const blocks = blocksIn('sh').filter(({ page }) => page === 'docs/migration.md')
  return blocks
    .find(({ heading }) => heading === section)!
    .code.trim()
    .split('\n')
}
