/** Goal: a scanned record that is copied with the spread syntax loses no field in an append. */
import { expect, test } from 'vitest'
import { openStore } from '../../../workers/index.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const FIELDS = { keys: ['a', 'b'], tags: 'paid', flag: 7, stream: 'order-1' }

test('every way to append keeps the fields that the copy does not replace', async () => {
  using folder = temporaryFolder('copies')
  await using store = await openStore(folder.path, { size: 'small' })
  await store.append({ topic: 'orders', body: 'old', properties: { city: 'Oslo' }, ...FIELDS })
  for await (const record of store.scan({ topic: 'orders' })) {
    const copy = { ...record, topic: 'copies', body: Buffer.from('new') }
    await store.append(copy)
    await store.appendBatch([copy, copy, copy, copy])
    await store.commit([copy])
    await store.stream('copies', 'order-1', { codec: 'text' }).append('new', { ...record })
    await store.append({ ...copy, keys: [], tags: undefined, stream: undefined })
  }
  const found = []
  for await (const { body, keys, tags, flag, stream, properties } of store.scan({
    topic: 'copies',
  })) {
    expect([String(body), properties.get('city')]).toEqual(['new', 'Oslo'])
    found.push({ keys, tags, flag, stream })
  }
  expect(found).toEqual([...Array.from({ length: 7 }, () => FIELDS), { keys: [], flag: 7 }])
})
