import { expect } from 'vitest'
import { AdminClient } from '../../net/client/admin/index.ts'

const WAIT = { timeout: 60_000, interval: 50 }

/** Waits until the route of a topic has these brokers, and no others. */
export async function awaitRoute(
  nameServer: string,
  topic: string,
  brokers: readonly { readonly broker: string }[],
): Promise<void> {
  await using admin = new AdminClient({ nameServers: [nameServer] })
  const addresses = async (): Promise<string[]> => {
    const { brokerDatas } = await admin.topics.route(topic)
    return brokerDatas.flatMap(({ brokerAddrs }) => [...brokerAddrs.values()]).sort()
  }
  await expect.poll(addresses, WAIT).toEqual(brokers.map(({ broker }) => broker).sort())
}
