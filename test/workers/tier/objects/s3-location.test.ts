import { expect, test } from 'vitest'
import { openObjects } from '../../../../workers/tier/objects/open-objects.ts'
import { s3LocationOf } from '../../../../workers/tier/objects/s3-location.ts'
import { accessTo } from './contract.ts'

const KEYS = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'key\n', AWS_SESSION_TOKEN: 'token' }
const ACCESS = { ...accessTo('s3://b'), tierAccessKey: 'own', tierSecretKey: 'SECRET' }

test.each([
  ['b', {}, 'https://b.s3.us-east-1.amazonaws.com/'],
  ['b', { AWS_DEFAULT_REGION: 'cn-north-1' }, 'https://b.s3.cn-north-1.amazonaws.com.cn/'],
  ['b.c', { AWS_REGION: 'r', AWS_DEFAULT_REGION: 'd' }, 'https://s3.r.amazonaws.com/b.c/'],
  ['b', { AWS_ENDPOINT_URL: 'http://big.test:9000/s3' }, 'http://big.test:9000/s3/b/'],
  ['b', { AWS_ENDPOINT_URL_S3: 'https://b.s3.test', AWS_ENDPOINT_URL: 'x' }, 'https://b.s3.test/'],
])('finds the bucket %s with %o at %s', (bucket, env, url) => {
  expect(s3LocationOf({ ...ACCESS, tier: `s3://${bucket}` }, env).bucketUrl).toBe(url)
})

test('takes the prefix literally', () => {
  expect(s3LocationOf(ACCESS, {}).prefix).toBe('')
  expect(s3LocationOf(accessTo('s3://b/a%20 +//历史/'), KEYS).prefix).toBe('a%20 +/历史/')
})

test('uses the token of the environment only with its key', () => {
  expect(s3LocationOf(accessTo('s3://b'), KEYS).credentials).toEqual({
    accessKeyId: 'id',
    secretAccessKey: 'key',
    sessionToken: 'token',
  })
  expect(s3LocationOf(ACCESS, KEYS).credentials).toEqual({
    accessKeyId: 'own',
    secretAccessKey: 'SECRET',
    sessionToken: '',
  })
  expect(() => s3LocationOf(accessTo('s3://b'), {})).toThrow('needs tierAccessKey')
})

test.each([
  ['tier', ''],
  ['tier', 's3://'],
  ['tier', 's3:/b'],
  ['tier', 's3://b/../c'],
  ['tier', 's3://id:SECRET@b/p'],
  ['tier', 'gs://id:SECRET@b'],
  ['tierEndpoint', '127.0.0.1:9000'],
  ['tierEndpoint', 'http://127.0.0.1:SECRET'],
  ['tierEndpoint', 'http://id:SECRET@127.0.0.1'],
  ['tierRegion', 'a/b'],
  ['tierAccessKey', 'SECRET\nSECRET'],
])('rejects %s=%j without repeating it', (name, value) => {
  const open = (): unknown => openObjects({ ...ACCESS, [name]: value })
  expect(open).toThrow(expect.objectContaining({ code: 'STORE_OPTION_INVALID' }))
  expect(open).toThrow(new RegExp(`^${name} (?!.*SECRET)`, 's'))
})
