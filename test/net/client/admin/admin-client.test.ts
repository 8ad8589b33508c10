import { expect, test } from 'vitest'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'

test('programs that read extFieldsJson from the result of ask still compile and run', async () => {
  await using running = await RunningStandalone.start()
  const { nameServerAddress, brokerAddress } = running.server
  await using admin = new AdminClient({ nameServers: [nameServerAddress] })
  const extFields = new Map(Object.entries({ topic: 'TBW102', queueId: '0' }))
  const response = await admin.ask(brokerAddress, RequestCode.GET_MAX_OFFSET, { extFields })
  expect(response.extFields.get('offset')).toBe('0')
  expect(response.extFieldsJson).toBeUndefined()
})
