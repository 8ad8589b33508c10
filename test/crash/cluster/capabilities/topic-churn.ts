/** A load of decisions: it changes one topic, and creates, fills and deletes another. */
import type { Capability } from '../capability.ts'
import type { World } from '../world.ts'
import { deleteTopic } from './topics.ts'

const CHANGING_TOPIC = 'ShopChanging'
const VOLATILE_TOPIC = 'ShopVolatile'

export function changingTopic(world: World): Capability {
  let queueCount = 0
  return {
    operations: {},
    load() {
      // No number comes back soon, so that a lost change shows.
      queueCount = (queueCount % 64) + 1
      return world.tryToSaveTopic(CHANGING_TOPIC, queueCount)
    },
  }
}

export function volatileTopic(world: World): Capability {
  return {
    operations: {},
    async load() {
      if (await deleteTopic(world, VOLATILE_TOPIC, 'master')) return true
      const topic = await world.topic(VOLATILE_TOPIC)
      return typeof (await world.tryToSend(topic, { kind: 'plain', queueId: 0 })) !== 'string'
    },
  }
}
