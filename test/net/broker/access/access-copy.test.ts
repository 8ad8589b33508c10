/** A slave has the users and permissions of its master, also when it takes its place. */
import { readFileSync, statSync } from 'node:fs'
import { expect, test } from 'vitest'
import { AclInfo, UserInfo } from '../../../../net/protocol/access.ts'
import { encodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { type Credentials, signRequest } from '../../../../net/protocol/request-signature.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import { type Fields, REQUEST_TIMEOUT_MS, requestOf } from '../../../helpers/request-of.ts'
import { sendFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'

const ROOT = { accessKey: 'root', secretKey: 'first' }
const ALICE = { accessKey: 'alice', secretKey: 'secret' }
const SETTINGS = [
  'accessControl=enforce',
  'innerClientAuthenticationCredentials={"accessKey":"root","secretKey":"first"}',
]

test('users and permissions reach the slave', async () => {
  await using pair = new BrokerPair()
  await pair.startMaster(SETTINGS)
  await pair.startSlave(SETTINGS)
  const ask = (credentials: Credentials, code: number, fields: Fields, body?: Buffer) => {
    const request = requestOf(code, fields, body)
    signRequest(request, credentials)
    return pair.client.invoke(pair.masterAddress, request, REQUEST_TIMEOUT_MS)
  }
  const user = { username: '', password: 'secret', userType: 'Normal', userStatus: 'enable' }
  await ask(ROOT, RequestCode.AUTH_CREATE_USER, { username: 'alice' }, encodeBody(UserInfo, user))
  const entry = { resource: 'Topic:*', actions: ['Pub'], sourceIps: [], decision: 'Allow' }
  const acl = { subject: 'User:alice', policies: [{ policyType: 'Custom', entries: [entry] }] }
  await ask(ROOT, RequestCode.AUTH_CREATE_ACL, { subject: 'User:alice' }, encodeBody(AclInfo, acl))
  const saved = (name: 'master' | 'slave') =>
    readFileSync(pair.path(name, 'agena/access.json'), 'utf8')
  await until(() => saved('slave').includes('Topic:*'))
  expect(JSON.parse(saved('slave'))).toEqual(JSON.parse(saved('master')))
  expect(statSync(pair.path('slave', 'agena/access.json')).mode & 0o777).toBe(0o600)

  const { port } = pair.slave
  await pair.kill('master')
  await pair.promoteSlave(SETTINGS)
  const send = requestOf(RequestCode.SEND_MESSAGE_V2, sendFields('Orders'), Buffer.from('m'))
  signRequest(send, ALICE)
  const answer = await pair.client.invoke(`127.0.0.1:${port}`, send, REQUEST_TIMEOUT_MS)
  expect(answer.code).toBe(ResponseCode.SUCCESS)
})
