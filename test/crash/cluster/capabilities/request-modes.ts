/** The request modes of groups, which say whether their consumers pull or pop. */
import { MessageRequestModeTable, MODE_PULL } from '../../../../net/protocol/assignment.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { type Capability, operation } from '../capability.ts'
import { DecisionTable } from '../model/decision-table.ts'
import type { Member } from '../servers/member.ts'
import { AUDIT_GROUP, SCRATCH_TOPIC, VIA, type World } from '../world.ts'

export function requestModes(world: World): Capability {
  const table = new DecisionTable('request-mode-table', world.findings)

  async function modesOf(member: Member): Promise<Record<string, string>> {
    const { body } = await world.admin.ask(member.address, RequestCode.GET_ALL_MESSAGE_REQUEST_MODE)
    const modes = decodeBody(MessageRequestModeTable, body).messageRequestModeMap.get(SCRATCH_TOPIC)
    return Object.fromEntries(
      [...(modes ?? [])].map(([group, mode]) => [group, `${mode.mode} ${mode.popShareQueueNum}`]),
    )
  }

  return {
    operations: {
      setRequestMode: operation({
        weight: 1,
        choices: { share: [1, 2, 3, 4], via: VIA },
        async run({ share, via }) {
          const reader = { topic: SCRATCH_TOPIC, consumerGroup: AUDIT_GROUP }
          const mode = { ...reader, mode: MODE_PULL, popShareQueueNum: share }
          const set = (address: string) => world.admin.groups.setRequestMode(address, mode)
          const isAcknowledged = await world.tryToDecide(via, set)
          table.write(AUDIT_GROUP, `${MODE_PULL} ${share}`, isAcknowledged)
          return isAcknowledged
        },
      }),
    },
    async check() {
      const { master, found } = await world.read(modesOf)
      table.check(master.name, found)
    },
    report: async (member) => ({ 'request-modes': await modesOf(member) }),
  }
}
