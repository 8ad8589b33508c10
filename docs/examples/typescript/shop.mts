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
})

async function place(order: Order): Promise<void> {
  const message = { topic: 'Orders', keys: `order-${order.id}`, body: JSON.stringify(order) }
  // With any other status, the message is not yet safe from a failure of the master.
  while ((await producer.send(message)).status !== 'SEND_OK') await setTimeout(500)
  console.log(`placed order ${order.id}`)
}

for (let id = Number(first); id <= Number(last); id += 1) {
  await place({ id, item })
  await setTimeout(100)
}
