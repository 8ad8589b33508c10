/** Goal: brokers that ask each other about a topic come to an end. */
import { expect, test } from 'vitest'
import { nextTurn } from '../../../../engine/base/real-timers.ts'
import type { GatewayParts } from '../../../../net/broker/grpc/gateway-parts.ts'
import { LayoutReviews } from '../../../../net/broker/grpc/layout-reviews.ts'
import type { TopicLayouts } from '../../../../net/broker/grpc/topic-layouts.ts'
import { GROUP_ROUTING } from '../../../../net/broker/topics/topic-attributes.ts'
import { NO_LAYOUT } from '../../../../net/protocol/group-homes.ts'

const attributes = new Map([
  ['message.type', 'FIFO'],
  [GROUP_ROUTING, 'server'],
])
const topic = { name: 'T', config: { attributes } }
const parts = { topics: { values: () => [topic], find: () => topic } } as unknown as GatewayParts
const layouts = { of: () => NO_LAYOUT } as unknown as TopicLayouts

test('a lookup is an echo only if a request is its only reason', async () => {
  const echoes: boolean[] = []
  const lookUp = async (name: string): Promise<number> => echoes.push(reviews.isEcho(name))
  const reviews = new LayoutReviews(parts, layouts, lookUp)
  const round = async () => {
    reviews.everySecond(0)
    await nextTurn()
    return echoes.splice(0)
  }
  expect(await round()).toEqual([false])
  reviews.onAsked('T')
  expect(await round()).toEqual([true])
  expect(reviews.isEcho('T')).toBe(false)
  reviews.onAsked('T')
  reviews.onTopicChange('T')
  expect(await round()).toEqual([false])
  expect(await round()).toEqual([])
})
