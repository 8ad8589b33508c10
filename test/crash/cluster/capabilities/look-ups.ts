/** Look-ups of acknowledged messages by key and by offset. Expired messages must be gone. */
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import type { Fields } from '../../../helpers/request-of.ts'
import type { Capability } from '../capability.ts'
import type { ModelMessage } from '../model/topic-model.ts'
import type { Member } from '../servers/member.ts'
import { ADMIN } from '../servers/settings.ts'
import { LOAD_TOPIC, type World } from '../world.ts'

/** So many of the newest messages are looked up, and so many spread over the others. */
const SAMPLE_COUNT = 6
const KINDS = ['plain', 'batched']
const NOT_FOUND_CODES = [ResponseCode.QUERY_NOT_FOUND, ResponseCode.SYSTEM_ERROR]

export function lookUps(world: World): Capability {
  const { ledger, findings } = world

  async function countsOf(master: Member, { id, body, physicalOffset }: ModelMessage) {
    const count = async (code: number, fields: Fields): Promise<number> => {
      const options = { credentials: ADMIN, accepted: NOT_FOUND_CODES }
      const response = await world.ask(master, code, fields, options)
      return [...messagesIn(response.body)].filter((one) => one.body.toString() === body).length
    }
    const range = { maxNum: 10, beginTimestamp: 0, endTimestamp: Date.now() + 60_000 }
    return {
      key: await count(RequestCode.QUERY_MESSAGE, { topic: LOAD_TOPIC, key: id, ...range }),
      offset: await count(RequestCode.VIEW_MESSAGE_BY_ID, { offset: physicalOffset! }),
    }
  }

  return {
    operations: {},
    async check() {
      const all = [...(await world.topic(LOAD_TOPIC)).messages.values()]
      const sample = sampleOf(
        all.filter((one) => one.fate === 'required' && KINDS.includes(one.kind)),
      )
      const { found } = await world.read((master) => {
        return Promise.all(sample.map((message) => countsOf(master, message)))
      })
      for (const [at, message] of sample.entries()) {
        const expected = ledger.isRequired(message) ? 1 : 0
        for (const [way, count] of Object.entries(found[at]!)) {
          if (count === expected) continue
          findings.add(
            `look-up-by-${way}`,
            `${message.id} is found ${count} times, not ${expected}`,
          )
        }
      }
    },
  }
}

function sampleOf<T>(all: readonly T[]): T[] {
  const stride = Math.ceil(all.length / SAMPLE_COUNT)
  return all.filter((_, at) => at % stride === 0 || at >= all.length - SAMPLE_COUNT)
}
