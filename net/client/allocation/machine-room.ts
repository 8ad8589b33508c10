import { checkedText } from '../instance/arguments.ts'
import { invalidOption, listOf } from '../instance/option-merge.ts'
import { ClientError } from '../message/client-error.ts'
import { compareText, type MessageQueue } from '../message/message-queue.ts'
import type { AllocateStrategy, Division } from './strategy.ts'

/** Names the machine rooms of brokers and members. A name must not be empty. */
export interface MachineRooms {
  /** Returns the machine room of a queue's broker. */
  readonly ofBroker: (queue: MessageQueue) => string
  /** Returns the machine room of a member. */
  readonly ofClient: (clientId: string) => string
}

const ROOM_SEPARATOR = '@'

/**
 * Divides the queues of brokers in certain machine rooms among all members. The names of these
 * brokers are `room@name`, with one of `rooms`. RocketMQ: `AllocateMessageQueueByMachineRoom`.
 */
export function allocateByMachineRoom(rooms: readonly string[]): AllocateStrategy {
  const wanted = new Set(listOf('rooms', rooms).map((room) => checkedText('rooms', room)))
  return {
    name: 'MACHINE_ROOM',
    allocate: ({ clientId, clientIds, queues }) => {
      const there = queues.filter(({ brokerName }) => {
        const [room = '', ...rest] = brokerName.split(ROOM_SEPARATOR)
        return rest.length === 1 && wanted.has(room)
      })
      const index = clientIds.indexOf(clientId)
      const share = Math.floor(there.length / clientIds.length)
      const extra = there.slice(share * clientIds.length)[index]
      const own = there.slice(share * index, share * (index + 1))
      return extra === undefined ? own : [...own, extra]
    },
  }
}

/**
 * Divides the queues of each machine room among the members there, by the strategy `inner`. All
 * members share the queues of a room without a member. RocketMQ: `AllocateMachineRoomNearby`.
 */
export function allocateNearby(inner: AllocateStrategy, rooms: MachineRooms): AllocateStrategy {
  if (typeof inner?.allocate !== 'function') throw invalidOption('inner', inner, 'a strategy')
  if (typeof rooms?.ofBroker !== 'function' || typeof rooms.ofClient !== 'function') {
    throw invalidOption('rooms', rooms, 'an object with ofBroker and ofClient')
  }
  return {
    name: `MACHINE_ROOM_NEARBY-${inner.name}`,
    allocate: (division) => {
      const queuesByRoom = groupedBy(division.queues, (queue) => rooms.ofBroker(queue))
      const clientsByRoom = groupedBy(division.clientIds, (clientId) => rooms.ofClient(clientId))
      const ownRoom = rooms.ofClient(division.clientId)
      const own = queuesByRoom.get(ownRoom) ?? []
      const abandoned = [...queuesByRoom.keys()]
        .filter((room) => room !== ownRoom && !clientsByRoom.has(room))
        .sort(compareText)
      return [
        ...shareIn(inner, division, own, clientsByRoom.get(ownRoom) ?? []),
        ...abandoned.flatMap((room) =>
          shareIn(inner, division, queuesByRoom.get(room) ?? [], division.clientIds),
        ),
      ]
    },
  }
}

function shareIn(
  inner: AllocateStrategy,
  division: Division,
  queues: readonly MessageQueue[],
  clientIds: readonly string[],
): readonly MessageQueue[] {
  return queues.length === 0 ? [] : inner.allocate({ ...division, queues, clientIds })
}

function groupedBy<T>(
  items: readonly T[],
  roomOf: (item: T) => string,
): ReadonlyMap<string, readonly T[]> {
  const rooms = new Map<string, T[]>()
  for (const item of items) {
    const room = roomOf(item)
    if (typeof room !== 'string' || room === '') {
      const what = typeof item === 'string' ? item : JSON.stringify(item)
      throw new ClientError('CLIENT_OPTION_INVALID', `there is no machine room for ${what}`)
    }
    rooms.getOrInsert(room, []).push(item)
  }
  return rooms
}
