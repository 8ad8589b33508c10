/** Dumps and restores all keys of an etcd through its JSON gateway. */

/** Values by key. */
export type EtcdDump = Readonly<Record<string, string>>

export async function dumpEtcd(url: string): Promise<EtcdDump> {
  const all = { key: base64('\0'), range_end: base64('\0') }
  const { kvs } = (await post(url, 'range', all)) as { kvs: { key: string; value: string }[] }
  const text = (encoded: string): string => Buffer.from(encoded, 'base64').toString()
  return Object.fromEntries(kvs.map(({ key, value }) => [text(key), text(value)]))
}

export async function restoreEtcd(url: string, dump: EtcdDump): Promise<void> {
  for (const [key, value] of Object.entries(dump)) {
    await post(url, 'put', { key: base64(key), value: base64(value) })
  }
}

async function post(url: string, method: string, request: object): Promise<unknown> {
  const body = JSON.stringify(request)
  const response = await fetch(`${url}/v3/kv/${method}`, { method: 'POST', body })
  if (!response.ok) throw new Error(`etcd ${method}: ${await response.text()}`)
  return response.json()
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64')
}
