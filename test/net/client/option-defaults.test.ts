/** Goal: the defaults in the doc comments are those of the code. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { CONSUMER_DEFAULTS } from '../../../net/client/consumer/consumer-options.ts'
import { LITE_PULL_CONSUMER_DEFAULTS } from '../../../net/client/consumer/lite-pull-options.ts'
import { PUSH_CONSUMER_DEFAULTS } from '../../../net/client/consumer/push-options.ts'
import { SIMPLE_CONSUMER_DEFAULTS } from '../../../net/client/consumer/simple-options.ts'
import { IDEMPOTENT_DEFAULTS } from '../../../net/client/idempotence/idempotent.ts'
import { CLIENT_DEFAULTS } from '../../../net/client/instance/client-options.ts'
import { PRODUCER_DEFAULTS } from '../../../net/client/producer/producer-options.ts'
import { packageRoot } from '../../../scripts/package-root.ts'

/** A documented default and the field that follows its comment. */
const FIELD = /@default (\S+)(?:(?!@default)[\s\S])*?\*\/\s*(?:readonly )?(\w+)\??:/g

test.each([
  ['instance/client-options', CLIENT_DEFAULTS],
  ['consumer/consumer-options', CONSUMER_DEFAULTS],
  ['producer/producer-options', PRODUCER_DEFAULTS],
  ['consumer/push-options', PUSH_CONSUMER_DEFAULTS],
  ['consumer/lite-pull-options', LITE_PULL_CONSUMER_DEFAULTS],
  ['consumer/simple-options', SIMPLE_CONSUMER_DEFAULTS],
  ['idempotence/idempotent', IDEMPOTENT_DEFAULTS],
])('%s', (file, defaults: object) => {
  const source = readFileSync(join(packageRoot, `net/client/${file}.ts`), 'utf8')
  const compared = [...source.matchAll(FIELD)].filter(([, , name]) => name! in defaults)
  expect(compared.length).toBeGreaterThan(2)
  for (const [, documented, name] of compared) {
    const value: unknown = Reflect.get(defaults, name!)
    // Comments describe objects in words.
    if (typeof value === 'object' || typeof value === 'function') continue
    expect(`${name} ${documented}`).toBe(`${name} ${value as string | number | boolean}`)
  }
})
