import { expect, test } from 'vitest'
import { errorRows } from '../../scripts/reference-pages/errors-page.ts'

const typeWith = (comment: string): string => `export type DiskErrorCode =
  /**
   * The disk's \`a.json\` is
   * gone. Nothing was changed. Mount it.
   */
  | 'DISK_GONE'
  ${comment}
  | 'DISK_FULL'
`

test('a comment becomes the cause and the remedy of its code', () => {
  expect(errorRows([typeWith('/** It is full. Free space. Then retry. */')])).toEqual([
    ['DISK_FULL', 'It is full.', 'Free space. Then retry.'],
    ['DISK_GONE', "The disk's `a.json` is gone. Nothing was changed.", 'Mount it.'],
  ])
})

test.each([
  typeWith(''),
  typeWith('/** It is full. */'),
  typeWith('/** It is full. Nothing was appended. */'),
  "throw new HttpError(507, 'DISK_FULL', message)",
  "class Full extends AgenaError<'DISK_FULL'> {}",
])('a code without cause or remedy is rejected (%#)', (source) => {
  expect(() => errorRows([source])).toThrow(/^DISK_FULL: each code needs/)
})
