/** Properties, read and written like RocketMQ's MessageDecoder does. */

import { describe, expect, it } from 'vitest'
import {
  KEY_SEPARATOR,
  PropertyName,
  RESERVED_PROPERTY_NAMES,
} from '../../../engine/format/message-const.ts'
import {
  decodeProperties,
  encodeProperties,
  findProperty,
  PropertyFinder,
  propertiesFromString,
  propertiesToString,
} from '../../../engine/format/properties-codec.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { golden } from './golden.ts'

describe('decodeProperties', () => {
  it.each(golden.propertyStrings)('reads the same as Java: $text', ({ text, properties }) => {
    expect(Object.fromEntries(propertiesFromString(text))).toEqual(properties)
    const buffer = Buffer.from(`\x01\x02${text}\x01x\x02`)
    const end = buffer.length - 3
    expect(Object.fromEntries(decodeProperties(buffer, 2, end))).toEqual(properties)
  })
})

describe('encodeProperties', () => {
  it.each(golden.propertyMaps)('writes the same text as Java: $text', ({ properties, text }) => {
    const map = new Map(Object.entries(properties))
    expect(propertiesToString(map)).toBe(text)
    expect(encodeProperties(map)).toEqual(Buffer.from(text))
  })

  it('refuses text that a reader would split', () => {
    expect(() => encodeProperties(new Map([['a\x01b', 'c']]))).toThrow(TypeError)
    expect(() => encodeProperties(new Map([['a\x02b', 'c']]))).toThrow(TypeError)
    expect(() => encodeProperties(new Map([['a', 'b\x02c']]))).toThrow(TypeError)
  })
})

describe('findProperty and PropertyFinder', () => {
  const names = ['a', 'b', 'c', 'KEYS', 'UNIQ_KEY', 'TAGS', 'näme', '世', 'ab', 'd']

  it.each(golden.propertyStrings)('find the same as Java: $text', ({ text, properties }) => {
    const expected = names.map((name) => properties[name])
    expect(findEach(text, names)).toEqual(expected)
    expect(findAll(text, names)).toEqual(expected)
  })

  it('find the same as the decoder in any text', () => {
    const random = new SeededRandom(5)
    for (let round = 0; round < 5000; round++) {
      let text = ''
      for (let length = random.below(20); length > 0; length--) {
        text += random.pick(['a', 'b', 'ab', '\x01', '\x02', 'é'])
      }
      const properties = propertiesFromString(text)
      const expected = { text, values: ['a', 'b', 'ab', 'é'].map((name) => properties.get(name)) }
      expect({ text, values: findEach(text, ['a', 'b', 'ab', 'é']) }).toEqual(expected)
      expect({ text, values: findAll(text, ['a', 'b', 'ab', 'é']) }).toEqual(expected)
    }
  })

  it('forget an earlier scan', () => {
    const finder = new PropertyFinder(['a'])
    const buffer = Buffer.from('a\x01b\x02')
    finder.scan(buffer, 0, buffer.length)
    expect(finder.has(0)).toBe(true)
    finder.scan(buffer, 0, 0)
    expect(finder.has(0)).toBe(false)
    expect([finder.startOf(0), finder.endOf(0)]).toEqual([-1, -1])
  })
})

/** Surrounds the properties, so a search that leaves its range finds it. */
const BEFORE = 'a\x01wrong\x02'
const AFTER = '\x02a\x01wrong'

function findEach(text: string, names: readonly string[]): (string | undefined)[] {
  const buffer = Buffer.from(BEFORE + text + AFTER)
  const end = buffer.length - AFTER.length
  const value = { start: -1, end: -1 }
  return names.map((name) => {
    if (!findProperty(buffer, BEFORE.length, end, Buffer.from(name), value)) return undefined
    return buffer.toString('utf8', value.start, value.end)
  })
}

function findAll(text: string, names: readonly string[]): (string | undefined)[] {
  const buffer = Buffer.from(BEFORE + text + AFTER)
  const finder = new PropertyFinder(names)
  finder.scan(buffer, BEFORE.length, buffer.length - AFTER.length)
  return names.map((_name, index) => {
    if (!finder.has(index)) return undefined
    return buffer.toString('utf8', finder.startOf(index), finder.endOf(index))
  })
}

describe('property names', () => {
  it('are those of MessageConst', () => {
    const java = Object.entries(golden.propertyNames)
      .filter(([name]) => !/^(INDEX_|TIMER_ENGINE_|KEY_SEPARATOR)/.test(name))
      .map(([name, value]) => [name.replace(/^PROPERTY_/, ''), value])
    expect(PropertyName).toEqual(Object.fromEntries(java))
    expect(KEY_SEPARATOR).toBe(golden.propertyNames['KEY_SEPARATOR'])
  })

  it('are reserved where Java reserves them', () => {
    expect(RESERVED_PROPERTY_NAMES).toEqual(new Set(golden.reservedPropertyNames))
  })
})

describe('PropertyFinder over properties in a row', () => {
  const names = ['TAGS', 'KEYS', 'UNIQ_KEY']

  it('handles many and long properties', () => {
    const finder = new PropertyFinder(names)
    const long = Buffer.from(`TAGS\u0001${'t'.repeat(2000)}\u0002KEYS\u0001k\u0002`)
    const many = Buffer.from(`${'a\u0001b\u0002'.repeat(40)}KEYS\u0001k\u0002`)
    for (const bytes of [long, long, many, many]) {
      finder.scan(bytes, 0, bytes.length)
      expect(bytes.toString('utf8', finder.startOf(1), finder.endOf(1))).toBe('k')
    }
  })
})
