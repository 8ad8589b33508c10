// Places the orders FIRST to LAST, ten per second. Usage: shop.mts ITEM FIRST [LAST]
import { setTimeout } from 'node:timers/promises'
import { Producer } from 'agena'

export interface Order {
  readonly id: number
  readonly item: string
}

const [item, first = '', last = first] = process.argv.slice(2)
if (item === undefined || !/^\d+ \d+$/.test(`${first} ${last}`)) {
  console.error('usage: shop.mts ITEM FIRST [LAST]')
  process.exit(2)
}

await using producer = await Producer.start({
  nameServers: (process.env['NAMESRV_ADDR'] ?? '127.0.0.1:9876').split(';'),
  group: 'shop',
  sendTimeoutMs: 30_000, // includes the retries during a failover
  retryWhenNotSafe: true, // also when only the master has the message
  retryCountMax: 10,
})

async function place(order: Order): Promise<void> {
  const message = { topic: 'Orders', keys: `order-${order.id}`, body: JSON.stringify(order) }
  await producer.send(message)
  console.log(`placed order ${order.id}`)
}

for (let id = Number(first); id <= Number(last); id += 1) {
  await place({ id, item })
  await setTimeout(100)
}
