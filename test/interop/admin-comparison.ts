/**
 * Commands that `mqadmin` and `agena admin` run on the same cluster, one after the other. They show
 * something, or change nothing when they run again.
 */
import { clusterName } from './cluster.ts'
import { type BothOutputs, runInBoth } from './own-admin.ts'
import type { Suite } from './suite.ts'

/** Words of the commands; BROKER stands for its address. */
export const comparedCommands = [
  'updateTopic -b BROKER -t Compared -r 4 -w 4 -a +message.type=NORMAL',
  'updateTopic -c CLUSTER -t Compared -r 4 -w 4 -o true',
  'updateTopicPerm -t Compared -b BROKER -p 6',
  'updateOrderConf -t Compared -m get',
  'updateOrderConf -t Compared -m put -v interop-a:4',
  'updateOrderConf -t Compared -m delete',
  'topicList',
  'topicList -c',
  'topicStatus -t AdminTopic',
  'topicRoute -t AdminTopic',
  'topicRoute -t AdminTopic -l',
  'topicClusterList -t AdminTopic',
  'clusterList',
  'clusterList -m',
  'brokerStatus -b BROKER',
  'brokerStatus -c CLUSTER',
  'getBrokerConfig -b BROKER',
  'getBrokerConfig -c CLUSTER',
  'updateBrokerConfig -b BROKER -k flushIntervalCommitLog -v 400',
  'cleanExpiredCQ -b BROKER',
  'cleanUnusedTopic -c CLUSTER',
  'deleteExpiredCommitLog',
  'getNamesrvConfig',
  'updateKvConfig -s space -k name -v text',
  'deleteKvConfig -s space -k name',
  'wipeWritePerm -b interop-a',
  'addWritePerm -b interop-a',
  'statsAll -t AdminTopic',
  'brokerConsumeStats -b BROKER',
  'haStatus -b BROKER',
  'getConsumerConfig -g readers',
  'updateSubGroup -b BROKER -g others -r 3 -o true',
  'updateSubGroup -c CLUSTER -g others --attributes +priority.factor=3',
  'setConsumeMode -c CLUSTER -t AdminTopic -g others -m PULL',
  'deleteSubGroup -b BROKER -g others -r true',
  'deleteSubGroup -c CLUSTER -g others',
  'queryMsgByOffset -t AdminTopic -b interop-a -i 0 -o 0 -f UTF-8',
  'printMsg -t AdminTopic',
  'printMsg -t AdminTopic -s tag-1 -d false',
  'printMsgByQueue -t AdminTopic -a interop-a -i 0 -p true -d true',
  'consumeMessage -t AdminTopic',
] as const

/** The outputs of one of {@link comparedCommands}. */
export function runCompared(suite: Suite, command: string): Promise<BothOutputs> {
  const text = command.replace('BROKER', suite.cluster.broker).replace('CLUSTER', clusterName)
  return runInBoth(suite, text.split(' '))
}
