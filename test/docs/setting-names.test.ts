import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { SETTINGS } from '../../net/broker/options/settings-table.ts'
import { SETTINGS as NAME_SERVER_SETTINGS } from '../../net/namesrv/name-server-settings.ts'
import { TLS_SETTINGS } from '../../net/remoting/tls/tls-settings.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { PAGES, snippetsIn } from './snippets.ts'

/** Names that the manual writes as `name=value`, and that are no settings of Agena's servers. */
const OTHER_NAMES = {
  rocketmq: [
    'allAckInSyncStateSet',
    'configManagerVersion',
    'enablePopMessageThreshold',
    'maxClientEventCount',
    'storeType',
    'transientStorePoolEnable',
  ],
  chart: [
    'accessControl.enabled',
    'accessControl.existingSecret',
    'etcd.image',
    'image.repository',
    'mode',
  ],
  placeholders: ['endpointHost', 'external', 'key', 'listener', 'mq.example.com'],
  groups: [
    'lite.sub.model',
    'lite.sub.reset.offset.exclusive',
    'lite.sub.reset.offset.unsubscribe',
    'lite.sub.wildcard',
    'retryMaxTimes',
  ],
  clients: ['acks', 'clientRebalance'],
  topics: ['cleanup.policy', 'message.group.routing', 'message.type', 'queue.type'],
}
const KNOWN = new Set([
  ...[SETTINGS.byKey, NAME_SERVER_SETTINGS.byKey, TLS_SETTINGS].flatMap((table) => [
    ...table.keys(),
  ]),
  ...Object.values(OTHER_NAMES).flat(),
])
const IN_TEXT = /(?<=`|--set '?)[a-z][a-zA-Z\d.]*(?==)|(?<=updateBrokerConfig .*-k )[a-z][\w.]*/g
const IN_FILE = /^[\w.]+(?= *=)/gm

test('the settings in the manual exist', () => {
  const unknown = PAGES.flatMap((page) =>
    unknownSettings(readFileSync(join(packageRoot, page), 'utf8')).map(
      (name) => `${page}: ${name}`,
    ),
  )
  expect(unknown).toEqual([])
})

test('finds unknown settings in text, commands and files', () => {
  const page = [
    '`brokerName=a`, `one=1`, `agena broker --set two=2`, `updateBrokerConfig -c C -k three -v 3`',
    '```properties\nlistenPort=1\ntls.four = 4\n```',
  ]
  expect(unknownSettings(page.join('\n'))).toEqual(['one', 'two', 'three', 'tls.four'])
})

function unknownSettings(page: string): string[] {
  const files = ['properties', 'ini'].flatMap((language) => snippetsIn(page, language))
  const names = [page.match(IN_TEXT), ...files.map(({ code }) => code.match(IN_FILE))]
  return names.flatMap((found) => found ?? []).filter((name) => !KNOWN.has(name))
}
