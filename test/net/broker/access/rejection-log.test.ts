import { expect, test } from 'vitest'
import { accessFailureIn } from '../../../../net/protocol/access-failure.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ACCESS_KEY } from '../../../../net/protocol/request-signature.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { SecuredBroker } from '../../../helpers/secured-broker.ts'

test.each([
  ['report', 'would be rejected'],
  ['enforce', 'rejected'],
] as const)(
  '%s logs each missing permission once, also after a flood',
  async (accessControl, verb) => {
    await using broker = await SecuredBroker.start({ accessControl })
    const stranger = broker.connect()
    const names = Array.from({ length: 300 }, (_, at) => `stranger-${at}`)
    await Promise.all(names.map((name) => stranger.pull('Orders', { [ACCESS_KEY]: name })))
    const user = await broker.user('billing')
    for (const topic of ['Orders', 'Letters', 'Orders']) await user.pull(topic)
    const lines = broker.log.filter((line) => line.includes('billing'))
    expect(lines.map((line) => line.split(' from ')[0])).toEqual([
      `${verb}: billing may not Sub to Topic:Orders`,
      `${verb}: billing may not Sub to Topic:Letters`,
    ])
  },
)

test('the remark of code 16 tells whether other credentials would help', async () => {
  await using broker = await SecuredBroker.start()
  const { root } = broker
  const [user, disabled] = [await broker.user('alice'), await broker.user('bob')]
  await root.demand(RequestCode.AUTH_UPDATE_USER, { username: 'bob' }, { userStatus: 'disable' })
  const responses = await Promise.all([
    broker.connect().pull('T'),
    broker.connect({ accessKey: 'nobody', secretKey: 'x' }).pull('T'),
    broker.connect({ accessKey: 'alice', secretKey: 'x' }).pull('T'),
    disabled.pull('T'),
    user.pull('T'),
    user.ask(RequestCode.GET_MAX_OFFSET, { topic: 'T', queueId: 0 }),
    user.ask(RequestCode.AUTH_LIST_USER),
    root.send('SELF_TEST_TOPIC', 'x'),
    root.ask(RequestCode.UPDATE_BROKER_CONFIG, {}, 'configBlackList=a'),
    root.ask(RequestCode.AUTH_CREATE_USER, { username: 'alice' }, { password: 'other' }),
  ])
  for (const { code } of responses) expect(code).toBe(ResponseCode.NO_PERMISSION)
  expect(responses.map(({ remark = '' }) => accessFailureIn(remark))).toEqual([
    ...Array(4).fill('authentication'),
    ...Array(3).fill('authorization'),
    ...Array(3).fill(undefined),
  ])
})
