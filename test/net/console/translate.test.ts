import { expect, test } from 'vitest'
import { failureText, invalid } from '../../../net/console/refusals.ts'
import { inLanguage } from '../../../net/console/request-language.ts'
import { CHINESE_NOUNS } from '../../../net/console/text/chinese/nouns.ts'
import { CHINESE_PAGE } from '../../../net/console/text/chinese/page.ts'
import { CHINESE_SERVER } from '../../../net/console/text/chinese/server.ts'
import { counted, shortDuration } from '../../../net/console/text/duration.ts'
import { preferredLanguage } from '../../../net/console/text/preferred-language.ts'
import { t } from '../../../net/console/text/translate.ts'
import { clusterFindings } from '../../../net/console/verdict/cluster-findings.ts'
import { groupFinding } from '../../../net/console/verdict/group-finding.ts'
import type { BrokerWatch } from '../../../net/console/watch/broker-watch.ts'
import { failing } from '../../../net/protocol/health.ts'
import { factsWith, inspectionWith } from './group-facts.ts'

const inChinese = <T>(write: () => T): T => inLanguage('zh-CN', write)

test('each translation has the values and the emphasis of its English text', () => {
  const marksOf = (text: string): string => String(text.match(/\{\w*\}|[<>{}]/g)?.sort())
  const texts = [...Object.entries(CHINESE_PAGE), ...Object.entries(CHINESE_SERVER)]
  expect(texts.filter(([en, zh]) => zh === '' || marksOf(en) !== marksOf(zh))).toEqual([])
  expect(Object.keys(CHINESE_PAGE).filter((text) => text in CHINESE_SERVER)).toEqual([])
  expect(Object.values(CHINESE_NOUNS).filter((noun) => !noun.includes('#'))).toEqual([])
})

test('a value is never read as a part of the text', () => {
  expect(t('Delete {name}', { name: '{name} <b> $&' })).toBe('Delete {name} <b> $&')
})

test('counts have plurals in English, and measure words in Chinese', () => {
  const write = () => [
    counted(1, 'day'),
    counted(1204, 'failed delivery'),
    shortDuration(7_560_000),
  ]
  expect(write()).toEqual(['1 day', '1,204 failed deliveries', '2 h 06'])
  expect(inChinese(write)).toEqual(['1\u00a0天', '1,204 次消费失败', '2 小时 06 分'])
})

test('a finding keeps its links and its emphasis in Chinese word order', () => {
  const facts = factsWith({ inspection: inspectionWith({ consumers: [] }) })
  expect(inChinese(() => groupFinding(facts))?.says).toEqual([
    { text: 'billing', to: '/groups/billing' },
    ' 在 ',
    { text: 'Orders', to: '/topics/Orders' },
    ' 上',
    { text: '已堆积 14\u00a0分钟', isAlarm: true },
    '：',
    '没有在线的消费者',
    '。',
  ])
})

function healthDetailOf(code: string): unknown {
  const watch = {
    broker: { address: '127.0.0.1:10911', brokerName: 'shop' },
    healthFailures: [{ ...failing('store', 'STORE_DISK_FULL', 'has a reason'), code }],
    isLive: true,
    isMaster: true,
    rejected: { count: 0 },
    number: () => null,
    text: () => undefined,
  } as unknown as BrokerWatch
  const facts = { watches: [watch], nameServers: [], nameServerFailure: undefined }
  return clusterFindings(facts)[0]!.detail[0]
}

test('a failed health check has its remedy in both languages', () => {
  expect(healthDetailOf('STORE_DISK_FULL')).toMatch(/^The broker has a reason. Free disk space/)
  const chinese = (code: string) => inChinese(() => healthDetailOf(code))
  expect(chinese('STORE_DISK_FULL')).toMatch(/^磁盘空间不足。请.+：has a reason。$/)
  expect(chinese('STORE_WORKER_FAILED')).toBe(chinese('STORE_IO_FAILED'))
  expect(healthDetailOf('OF_A_NEWER_RELEASE')).toBe('The broker has a reason.')
})

test('an error is Chinese for its reader, and English for the log', () => {
  const error = inChinese(() => invalid('{name} is missing.', { name: 'topic' }))
  expect(error.message).toBe('topic is missing.')
  expect(inChinese(() => failureText(error))).toBe('缺少 topic。')
  expect(inChinese(() => failureText(new Error('EPIPE')))).toBe('请求失败：EPIPE')
})

test.each([
  [['zh-CN', 'en'], 'zh-CN'],
  [['', 'ja', 'zh-Hant-TW', 'en'], 'zh-CN'],
  [['en-US', 'zh'], 'en'],
  [['zha', 'de'], 'en'],
  [[], 'en'],
])('a browser that prefers %j gets %s', (tags, language) => {
  expect(preferredLanguage(tags)).toBe(language)
})
