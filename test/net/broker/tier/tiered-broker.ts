/** A broker with small segments, which leave its disk as soon as they are in its tier. */
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { storeLayout } from '../../../../engine/file/store-layout.ts'
import { encodeProperties } from '../../../../engine/format/properties-codec.ts'
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import type { StoreOptions } from '../../../../engine/store/store-options.ts'
import type { Manifest } from '../../../../engine/tier/manifest.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { FolderStore } from '../../../../workers/tier/objects/folder-store.ts'
import { salvageStore } from '../../../../workers/tier/salvage.ts'
import type { Fields } from '../../../helpers/request-of.ts'
import { pullFields, sendFields } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { PRODUCER_GROUP } from '../../../helpers/transactions.ts'
import { until, whenBuilt } from '../../../helpers/until.ts'
import { newestManifest } from '../../../workers/tier/tiered-store.ts'
import { PopBroker, Subscription } from '../pop/pop-broker.ts'

export const SEGMENT_BYTES = 32_768
export const DAY_MS = 86_400_000

export async function tieredBroker(more: StoreOptions = {}) {
  const folder = temporaryFolder('tier')
  const path = join(folder.path, 'tier')
  const sizes = {
    segmentBytes: SEGMENT_BYTES,
    consumeQueueFileBytes: 200,
    batchQueueFileBytes: 230,
  }
  const times = { tierIntervalMs: 100, deleteSegmentIntervalMs: 0, cleanResourceIntervalMs: 50 }
  const store = {
    ...sizes,
    ...times,
    tier: path,
    tierLocalBytesMax: 1,
    diskMaxUsedPercent: 95,
    ...more,
  }
  const running = await PopBroker.start({ brokerName: 'broker-a', store })
  const engine = () => running.broker.store
  const tier = () => engine().tier!
  return {
    running,
    tier,
    /** Moves all messages so far into history. */
    async evict() {
      const { writtenOffset } = engine().log
      await new Subscription(running.ask, 'Filler').send(Array(2).fill('x'.repeat(20_000)))
      await running.broker.configure({ store: { tierLocalBytesMax: 1 } })
      await until(() => tier().status.localOffset >= writtenOffset)
    },
    salvage: (keysOf: KeysOf) => salvage(running, path, keysOf),
    /** Starts from the tier as it is after an upload, without what a clean stop adds. */
    async loseDisk() {
      await running.broker.configure({ store: { tierIntervalMs: 3_600_000 } })
      await tier().upload()
      await tier().upload()
      cpSync(path, `${path}-copy`, { recursive: true, filter: (one) => !one.includes('lease') })
      await running.broker.close()
      for (const lost of [path, running.folder.path]) rmSync(lost, { recursive: true })
      cpSync(`${path}-copy`, path, { recursive: true })
      rmSync(`${path}-copy`, { recursive: true })
      await running.open()
    },
    /** All messages of queue 0, from its minimum offset on. */
    async pullAll({ topic }: { topic: string }, fields: Fields = {}) {
      const messages = []
      await whenBuilt(engine())
      const endOffset = engine().maxQueueOffset(topic, 0)
      for (let queueOffset = engine().minQueueOffset(topic, 0); queueOffset < endOffset;) {
        const request = pullFields(topic, { queueOffset, ...fields })
        const response = await running.ask(RequestCode.PULL_MESSAGE, request)
        if (!response.extFields.has('nextBeginOffset')) throw new Error(response.remark)
        messages.push(...messagesIn(response.body))
        queueOffset = Number(response.extFields.get('nextBeginOffset'))
      }
      return messages
    },
    async [Symbol.asyncDispose]() {
      await running[Symbol.asyncDispose]()
      folder[Symbol.dispose]()
    },
  }
}

type KeysOf = (manifest: Manifest) => string[]

/** Stops, loses the disk and some objects, and starts from what is left. */
async function salvage(running: PopBroker, path: string, keysOf: KeysOf): Promise<void> {
  await running.broker.close()
  const place = join(path, 'broker-a')
  const manifest = newestManifest(place)
  for (const key of keysOf(manifest)) rmSync(join(place, key))
  rmSync(running.folder.path, { recursive: true })
  const layout = storeLayout(running.folder.path)
  await salvageStore({ objects: new FolderStore(place), manifest, layout })
  await running.open()
}

/** @returns a function that ends the transaction */
export async function sendHalf({ ask, topic }: Subscription, body: string) {
  const properties = { TRAN_MSG: 'true', PGROUP: PRODUCER_GROUP, UNIQ_KEY: body }
  const i = encodeProperties(new Map(Object.entries(properties))).toString()
  const sent = await ask(
    RequestCode.SEND_MESSAGE_V2,
    sendFields(topic, { f: 4, i }),
    Buffer.from(body),
  )
  const half = {
    producerGroup: PRODUCER_GROUP,
    msgId: body,
    tranStateTableOffset: sent.extFields.get('queueOffset')!,
    commitLogOffset: Number.parseInt(sent.extFields.get('msgId')!.slice(-16), 16),
  }
  return (commitOrRollback: number) =>
    ask(RequestCode.END_TRANSACTION, { ...half, commitOrRollback })
}

/** About ten of them fill a segment. */
export const bodies = (count: number, name = '订单'): string[] =>
  Array.from({ length: count }, (_, index) => `${name} ${index}`.padEnd(3000))

export const textsOf = (messages: readonly { body: Buffer | string }[]): string[] =>
  messages.map(({ body }) => body.toString())
