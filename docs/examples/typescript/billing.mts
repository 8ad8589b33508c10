// Writes an invoice for each order into ./invoices, until Ctrl+C. Usage: billing.mts ITEM=PRICE...
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { PushConsumer } from 'agena'
import type { Order } from './shop.mts'

const prices = new Map(process.argv.slice(2).map((word) => word.split('=') as [string, string]))
await mkdir('invoices', { recursive: true })

/** Idempotent: a second delivery of an order writes the same file again. */
async function bill({ id, item }: Order): Promise<void> {
  if (!Number.isInteger(id)) throw new Error('the order has no number')
  const price = prices.get(item)
  if (price === undefined) throw new Error(`no price for ${item}`)
  await writeFile(`invoices/${id}.txt`, `${item}: ${price}\n`)
  console.log(`billed order ${id}`)
}

const consumer = await PushConsumer.start({
  nameServers: (process.env['NAMESRV_ADDR'] ?? '127.0.0.1:9876').split(';'),
  group: 'billing',
  subscriptions: { Orders: '*' },
  consumeFrom: 'first',
  reconsumeTimesMax: 2, // two retries, instead of 16
  onMessage: async (messages, context) => {
    context.delayLevel = 1 // each after 1 s, instead of 10 s, 30 s, 1 min …
    for (const { body } of messages) await bill(JSON.parse(body.toString()))
    return 'success'
  },
})

await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')])
await consumer.close()
