import { expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { SecuredBroker } from '../../../helpers/secured-broker.ts'

test.each([
  ['topicList', 5002, RequestCode.GET_ALL_TOPIC_CONFIG],
  ['groupNameList', 5003, RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG],
])(
  'a %s is deleted as a whole, with the permission for each name',
  async (field, code, listing) => {
    await using broker = await SecuredBroker.start()
    const { root } = broker
    for (const groupName of ['own1', 'own2', 'other']) {
      await root.createTopic(groupName)
      await root.demand(RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {}, { groupName })
    }
    const user = await broker.user('user', 'Allow Delete Topic:own*', 'Allow Delete Group:own*')
    const names = async () => String((await root.ask(listing)).body).match(/(own\d|other)(?=":)/g)
    expect((await user.ask(code, {}, { [field]: ['own1', 'other'] })).code).toBe(
      ResponseCode.NO_PERMISSION,
    )
    for (const invalid of [[], ['own1', ' ']]) {
      expect((await root.ask(code, {}, { [field]: invalid })).code).toBe(
        ResponseCode.INVALID_PARAMETER,
      )
    }
    expect(await names()).toHaveLength(3)
    await user.demand(code, {}, { [field]: ['own1', 'own2', 'own1'] })
    expect(await names()).toEqual(['other'])
  },
)
