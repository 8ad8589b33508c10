// Runs before each start of an etcd pod: node etcd-join.mjs PATH CONFIG. Writes etcd's
// configuration to PATH. A member that has lost its data must not vote under its old id, so it is
// first replaced in the cluster. The image of etcd may have neither a shell nor etcdctl.
import { existsSync, writeFileSync } from 'node:fs'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'

const TIMEOUT_MS = 5_000
const RETRY_MS = 1_000

const [path, json] = process.argv.slice(-2)
const config = JSON.parse(json)
const ownUrl = config['initial-advertise-peer-urls']
const urls = config['initial-cluster'].split(',').map((entry) => entry.split('=')[1])

const state = existsSync(`${config['data-dir']}/member/wal`) ? 'existing' : await join()
writeFileSync(path, JSON.stringify({ ...config, 'initial-cluster-state': state }))

async function join() {
  let views = await readViews()
  // Members publish their client URLs when they first join. Those added later begin without a name.
  if (views.every(({ own }) => own?.name && !own.clientURLs)) return 'new'
  while (views.length === 0 || !views.every(({ own }) => own && !own.name)) {
    const { own, clientUrl } = views[0] ?? {}
    const api = `${clientUrl}/v3/cluster/member`
    if (clientUrl && own?.name) await call(`${api}/remove`, { ID: own.id })
    else if (clientUrl && !own) await call(`${api}/add`, { peerURLs: [ownUrl] })
    await sleep(RETRY_MS)
    views = await readViews()
  }
  return 'existing'
}

/** This member as each running peer knows it. Peers respond to this without a quorum. */
async function readViews() {
  const peers = urls.filter((url) => url !== ownUrl)
  const texts = await Promise.all(peers.map((url) => call(`${url}/members`)))
  return texts.flatMap((text, at) => {
    if (text === undefined) return []
    // Ids have 64 bits.
    const members = JSON.parse(text.replace(/"id":(\d+)/g, '"id":"$1"'))
    const memberAt = (url) => members.find(({ peerURLs }) => peerURLs.includes(url))
    return { own: memberAt(ownUrl), clientUrl: memberAt(peers[at])?.clientURLs?.[0] }
  })
}

/** Logs the outcome. Resolves with the body of the response, or undefined after a failure. */
async function call(url, body) {
  const post = body && { method: 'POST', body: JSON.stringify(body) }
  try {
    const response = await fetch(url, { ...post, signal: AbortSignal.timeout(TIMEOUT_MS) })
    const text = await response.text()
    process.stderr.write(`${url}: ${response.ok ? 'ok' : text}\n`)
    return response.ok ? text : undefined
  } catch (error) {
    process.stderr.write(`${url}: ${error.cause ?? error}\n`)
    return undefined
  }
}
