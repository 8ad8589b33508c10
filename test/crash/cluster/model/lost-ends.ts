import { existsSync, readFileSync } from 'node:fs'
import type { Member } from '../servers/member.ts'

/** When masters have begun to check consumers' offsets, which may move consumers back. Sorted. */
export function timesOfLostEnds(members: readonly Member[]): number[] {
  const logs = members.map(({ logPath }) => logPath).filter((path) => existsSync(path))
  const text = logs.map((path) => readFileSync(path, 'utf8')).join('\n')
  const times = text.match(/^\S+(?= INFO the log may have lost its end)/gm) ?? []
  return times.map((time) => Date.parse(time)).sort((left, right) => left - right)
}
