import { expect, test, vi } from 'vitest'
import { AdminClient } from '../../../net/client/admin/index.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'

test('consume warns and goes on if it cannot tell whether its group has lite topics', async () => {
  await using running = await RunningStandalone.start()
  const place = ['-n', running.server.nameServerAddress, '-t', 'Orders']
  await callAgena(['admin', 'updateTopic', '-c', 'DefaultCluster', ...place])
  await callAgena(['produce', ...place], { input: 'first order\n' })
  using _ = vi.spyOn(AdminClient.prototype, 'ask').mockRejectedValue(new Error('no response'))
  const words = ['consume', ...place, '-g', 'billing', '--from', 'first', '--count', '1']
  expect(await callAgena(words)).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining('first order'),
    stderr: expect.stringContaining('whether group billing consumes lite topics: no response'),
  })
})
