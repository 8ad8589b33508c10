interface Queue {
  readonly topic: string
  readonly brokerName: string
  readonly queueId: number
}

/** Address of the panel that skips a group's next message in a queue. */
export function skipPage(group: string, { brokerName, queueId, topic }: Queue): string {
  const query = new URLSearchParams({ skip: topic, broker: brokerName, queue: String(queueId) })
  return `/groups/${encodeURIComponent(group)}?${query.toString()}`
}
