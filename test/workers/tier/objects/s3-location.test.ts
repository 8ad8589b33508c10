import { execFileSync } from 'node:child_process'
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { expect, test } from 'vitest'
import { packageRoot } from '../../../../scripts/package-root.ts'
import { proxyFor } from '../../../../workers/tier/objects/http-transport.ts'
import { openObjects } from '../../../../workers/tier/objects/open-objects.ts'
import { credentialSourceOf } from '../../../../workers/tier/objects/s3-credentials.ts'
import {
  corrected,
  redirectOf,
  s3LocationOf,
} from '../../../../workers/tier/objects/s3-location.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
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

test.each([
  ['auto', 'https://oss-cn-hangzhou.aliyuncs.com', 'https://b.oss-cn-hangzhou.aliyuncs.com/'],
  ['auto', 'https://cos.ap-beijing.myqcloud.com', 'https://b.cos.ap-beijing.myqcloud.com/'],
  ['auto', 'http://[::1]:9000', 'http://[::1]:9000/b/'],
  ['host', 'http://s3.test:9000', 'http://b.s3.test:9000/'],
  ['host', 'http://b.s3.test', 'http://b.s3.test/'],
  ['path', 'http://b.s3.test', 'http://b.s3.test/b/'],
  ['path', '', 'https://s3.us-east-1.amazonaws.com/b/'],
] as const)('addresses by %s at %j: %s', (tierAddressing, tierEndpoint, url) => {
  expect(s3LocationOf({ ...ACCESS, tierAddressing, tierEndpoint }, {}).bucketUrl).toBe(url)
})

test('names the setting of a broker, and rejects a bucket in front of an address', () => {
  expect(() => s3LocationOf({ ...ACCESS, tierEndpoint: 'x' }, {})).toThrow('objectStoreEndpoint')
  const access = { ...ACCESS, tierEndpoint: 'http://127.0.0.1', tierAddressing: 'host' } as const
  expect(() => s3LocationOf(access, {})).toThrow('tierAddressing')
})

test.each([
  ['eu-west-1', 'https://b.s3.eu-west-1.amazonaws.com/'],
  ['other.test/', undefined],
])('moves within Amazon S3 to the region %s', (region, url) => {
  const response = { status: 301, headers: { 'x-amz-bucket-region': region }, body: Buffer.of() }
  expect(corrected(s3LocationOf(ACCESS, {}), response)?.bucketUrl).toBe(url)
})

test.each([
  ['https://s3.test/', '/moved', true],
  ['http://s3.test/', 'https://b.s3.test/', true],
  ['https://b.s3.us-east-1.amazonaws.com/', 'https://b.s3-eu-west-1.amazonaws.com/', true],
  ['https://b.s3.us-east-1.amazonaws.com/', 'https://s3.us-east-1.elb.amazonaws.com/', false],
  ['https://s3.test/', 'http://s3.test/', false],
  ['https://s3.test/', 'https://s3.test:8443/', false],
  ['https://s3.test/', 'https://not-s3.test/', false],
])('follows a redirect from %s to %s: %s', (source, location, isFollowed) => {
  const response = { status: 307, headers: { location }, body: Buffer.of() }
  const follow = (): unknown => redirectOf(new URL(source), response)
  if (isFollowed) expect(follow()).toEqual(new URL(location, source))
  else expect(follow).toThrow('make it the endpoint')
})

test.each([
  ['https://b.s3.test', 'other.test,3.test,s3.test:80', 'secure.test'],
  ['http://b.s3.test', '', 'plain.test'],
  ['http://192.0.2.1', '192.0.3.0/24,192.0.2.0/99,fd00::/8', 'plain.test'],
  ['http://192.0.2.1', '192.0.2.0/24', undefined],
  ['https://b.s3.test', 'a, S3.test', undefined],
  ['https://b.s3.test', '*.s3.test:443', undefined],
  ['https://b.s3.test', '*', undefined],
  ['http://[2001:db8::1]', '2001:db8::1', undefined],
  ['http://127.0.0.2:9000', '', undefined],
  ['http://b.localhost', '', undefined],
])('reaches %s with NO_PROXY=%s through %s', (url, list, host) => {
  const env = { HTTPS_PROXY: 'http://secure.test', http_proxy: 'plain.test', NO_PROXY: list }
  expect(proxyFor(new URL(url), env)?.host).toBe(host)
})

test('rejects another kind of proxy without repeating it', () => {
  const find = (): unknown =>
    proxyFor(new URL('https://s3.test'), { HTTPS_PROXY: 'socks5://SECRET' })
  expect(find).toThrow(/^HTTPS_PROXY (?!.*SECRET)/)
})

test("says how to install AWS's package", () => {
  using folder = temporaryFolder()
  for (const part of ['engine/base', 'workers/tier/objects']) {
    cpSync(join(packageRoot, 'dist', part), join(folder.path, part), { recursive: true })
  }
  writeFileSync(join(folder.path, 'package.json'), '{"type":"module"}')
  const code = `import('./workers/tier/objects/s3-credentials.js')
    .then((module) => module.credentialSourceOf({ tierCredentials: 'aws' }, {}))
    .catch((error) => console.log(error.code, error.message))`
  const output = execFileSync(process.execPath, ['--eval', code], { cwd: folder.path })
  expect(output.toString()).toMatch(/^STORE_OPTION_INVALID .* npm install @aws-sdk/)
})

test('takes the prefix literally', () => {
  expect(s3LocationOf(ACCESS, {}).prefix).toBe('')
  expect(s3LocationOf(accessTo('s3://b/a%20 +//历史/'), KEYS).prefix).toBe('a%20 +/历史/')
})

test('uses the token of the environment only with its key', () => {
  expect(credentialSourceOf(accessTo('s3://b'), KEYS).get()).toEqual({
    accessKeyId: 'id',
    secretAccessKey: 'key',
    sessionToken: 'token',
  })
  expect(credentialSourceOf(ACCESS, KEYS).get()).toEqual({
    accessKeyId: 'own',
    secretAccessKey: 'SECRET',
    sessionToken: '',
  })
  expect(() => credentialSourceOf(accessTo('s3://b'), {})).toThrow('needs tierAccessKey')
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
