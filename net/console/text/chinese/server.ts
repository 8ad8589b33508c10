/** The texts that the console's server composes in Simplified Chinese, by their English text. */
export const CHINESE_SERVER = {
  'Waiting for a response from {broker} …': '正在等待 {broker} 响应…',
  'Checking the lag of {groups} …': '正在检查 {groups}的堆积…',
  '1 broker is up': '1 个 Broker 运行正常',
  '{up}. Checking the lag of {some} needs Get on each group and its topics.':
    '{up}。检查 {some}的堆积需要各消费者组及其主题的 Get 权限。',
  '{count} brokers are up': '{count} 个 Broker 运行正常',
  'no consumer group has committed offsets yet': '尚无消费者组提交消费位点',
  'consumer lag is below {duration}': '消费堆积均低于 {duration}',
  'No problems detected: {up}, and {lag}.': '未发现问题：{up}，{lag}。',

  'Start a broker, or check the name server address.':
    '请启动一个 Broker，或检查 NameServer 地址。',
  'Start a broker': '启动 Broker',
  'By default, brokers reject sends from 90 % on.':
    '默认情况下，使用率达到 90% 后 Broker 将拒绝写入。',
  'The name server <{addresses}> is not responding.': 'NameServer <{addresses}> 无响应。',
  'The name servers <{addresses}> are not responding.': 'NameServer <{addresses}> 均无响应。',
  'New clients cannot find a broker: {failure}.': '新的客户端无法找到 Broker：{failure}。',
  '<No broker> is registered at {addresses}.': '{addresses} 上<没有已注册的 Broker>。',
  '{name} has <no master>, so it accepts no sends.': '{name} <没有主节点>，无法接收消息。',
  'Only its slaves are registered.': '只有它的从节点已注册。',
  '{brokerName} at {address}': '{brokerName}（{address}）',
  '{name} {says}.': '{name} {says}。',
  'has been <missing> since {time}': '自 {time} 起<失联>',
  'has <not responded> since {time}': '自 {time} 起<无响应>',
  'The name server no longer lists {address}.': 'NameServer 上已没有 {address} 的注册信息。',
  'It is registered at {address}: {failure}.': '它的注册地址为 {address}：{failure}。',
  '<cannot accept sends> ({code})': '<无法接收消息>（{code}）',
  'is <not ready> ({code})': '<未就绪>（{code}）',
  'is <degraded> ({code})': '<状态异常>（{code}）',
  'has a <tiered storage problem> ({code})': '<分层存储异常>（{code}）',
  'The broker {reason}.': 'Broker 报告的原因：{reason}。',
  'has <{inSyncCount} of {expected} replicas in sync>':
    '的 {expected} 个副本中<只有 {inSyncCount} 个处于同步状态>',
  'Sends need {replicas}.': '发送消息需要 {replicas}。',
  'has a disk usage of <{percent} %>': '的磁盘使用率已达 <{percent}%>',
  '<cannot delete> its oldest segment': '<无法删除>最旧的段文件',
  'The reason: {reason}.': '原因：{reason}。',
  'has rejected <{sends}> since {time}': '自 {time} 起拒绝了 <{sends}>',
  "The producers' errors give the reasons.": '具体原因见生产者收到的错误信息。',
  'does not report its <consumer lag>': '未返回<消费堆积>数据',
  'The request failed: {failure}.': '请求失败：{failure}。',
  'Its queues are left out of the consumer lag.': '它的队列不计入消费堆积。',

  'consumption is disabled for this group': '该消费者组已被禁止消费',
  'consumeEnable is false, so brokers reject its pulls and pops.':
    'consumeEnable 为 false，Broker 会拒绝它的 Pull 和 POP 请求。',
  'Producers may still be able to send to it.': '生产者可能仍然可以向它发送消息。',
  'Topic settings': '主题配置',
  'no consumer reads queue {queueId}, because readQueueNums is {count} on {broker}':
    '{broker} 上的 readQueueNums 为 {count}，因此没有消费者读取队列 {queueId}',
  'Raise it until the group has caught up, or reset the offsets of the group.':
    '请调高该值直到消费者组追上进度，或重置该组的消费位点。',
  'The broker reports: {description}.': 'Broker 报告：{description}。',
  'The consumers of {group} have <different subscriptions>.': '{group} 的消费者<订阅关系不一致>。',
  'Each gets only a share of the queues, so the group can miss messages.':
    '每个消费者只分到部分队列，因此该组可能漏掉消息。',
  'Two consumers of {group} have <the same client id>.': '{group} 的两个消费者<客户端 ID 相同>。',
  'Both get the same messages, and the queue locks do not separate them.':
    '两者会收到相同的消息，队列锁也无法区分它们。',
  'Give each process a unique instance name.': '请为每个进程设置唯一的实例名（instanceName）。',
  'no consumer is connected': '没有在线的消费者',
  'Delete the group if it is unused': '如已不再使用，请删除该消费者组',
  'the topic has no read permission on {broker}': '该主题在 {broker} 上没有读权限',
  'its consumers are not connected to {brokerName}': '它的消费者未连接到 {brokerName}',
  'They are connected to {brokers}.': '它们已连接到 {brokers}。',
  'They may be unable to reach the advertised address of {brokerName}.':
    '它们可能无法访问 {brokerName} 对外公布的地址。',
  'Address of {brokerName}': '{brokerName} 的地址',

  'Its process may be hung or suspended.': '它的进程可能已卡死或被挂起。',
  Consumers: '消费者',
  'A rebalance takes up to 40 seconds.': '重平衡最长需要 40 秒。',
  'its consumer does not subscribe to this topic': '它的消费者未订阅该主题',
  'no topic': '（无）',
  'two of its consumers have the same client id, so both are assigned the same queues':
    '有两个消费者的客户端 ID 相同，因此分配到了相同的队列',
  'Queue assignment': '队列分配',
  'its consumer {name} is not responding': '它的消费者 {name} 无响应',
  '{count} of its {all} consumers are not responding': '它的 {all} 个消费者中有 {count} 个无响应',
  'It is connected, but the request for its status timed out.': '它的连接仍在，但状态查询已超时。',
  'No other consumer is assigned queue {queueId}.': '队列 {queueId} 未分配给其他消费者。',
  'it is rebalancing after a consumer joined {duration} ago':
    '{duration}前有消费者加入，正在重平衡',
  'none of its {all} consumers subscribes to this topic': '它的 {all} 个消费者均未订阅该主题',
  'They subscribe to {topics}.': '它们订阅的主题：{topics}。',
  'this topic is subscribed by only {count} of its {all} consumers':
    '它的 {all} 个消费者中只有 {count} 个订阅了该主题',
  'Queues are assigned across all consumers of a group, so {consequence}.':
    '队列在组内所有消费者之间分配，因此{consequence}。',
  'all of them need the same subscriptions': '它们的订阅关系必须一致',
  'Use a separate group for each kind of consumer.': '请为每类消费者使用单独的消费者组。',
  'Both are {twice}. Give each process a unique instance name.':
    '两者都是 {twice}。请为每个进程设置唯一的实例名（instanceName）。',
  'queue {queueId} is not assigned to its consumer': '队列 {queueId} 未分配给它的消费者',
  'queue {queueId} is not assigned to any of its {all} consumers':
    '队列 {queueId} 未分配给它的 {all} 个消费者中的任何一个',
  'With ordered consumption, the queue lock of a lost consumer expires after a minute.':
    '顺序消费时，失联消费者持有的队列锁在一分钟后过期。',
  'Another consumer then takes over.': '之后由其他消费者接管。',
  '{consumers} reported the assigned queues.': '{consumers}已上报分配到的队列。',

  'Pending retries': '等待重试的消息',
  '{group} had <{failures}> in the last minute.': '{group} 最近一分钟有 <{failures}>。',
  'It received {messages} in that time.': '同期它收到了 {messages}。',
  'Failed messages are retried, and go to the dead-letter queue after the last attempt.':
    '消费失败的消息会被重试，最后一次仍失败则进入死信队列。',

  'Queues and consumers': '队列和消费者',
  '{lag}: {cause}.': '{lag}：{cause}。',
  '{lag}.': '{lag}。',
  '{lag} and is catching up.': '{lag}，正在追赶。',
  '{lag} and will catch up in about {duration}.': '{lag}，预计约 {duration}后追平。',
  '{group} has a <lag of {duration}> on its retry topic':
    '{group} 在它的重试主题上<已堆积 {duration}>',
  '{group} has a <lag of {duration}> on {topic}': '{group} 在 {topic} 上<已堆积 {duration}>',
  'it consumes {consumes} msg/s while {arrives} msg/s arrive':
    '每秒写入 {arrives} 条，而每秒只消费 {consumes} 条',
  'the rate limit of {resource} delays its consumers': '{resource} 的限流规则延迟了消费',
  'Adding consumers will not help: raise or remove the limit.':
    '增加消费者没有帮助：请提高上限或移除该限流规则。',
  'Show rate limits': '查看限流规则',
  'The mean listener time is {time} ms.': '监听器的平均消费耗时为 {time} ms。',
  'No queue is assigned to {idleCount} of {consumers}':
    '{consumers}中有 {idleCount} 个未分配到队列',
  '{idle}, so adding consumers will not help: the topic needs more queues.':
    '{idle}，因此增加消费者没有帮助，需要增加主题的队列数。',
  'Looking for the cause …': '正在查找原因…',
  'It consumes {consumes} msg/s, and {arrives} msg/s arrive.':
    '每秒消费 {consumes} 条，每秒写入 {arrives} 条。',

  'Ordered consumption pauses until the consumer has locked the queue again.':
    '在消费者重新锁定该队列之前，顺序消费会暂停。',
  'It responds and is idle. The application may have paused it.':
    '它有响应，但处于空闲状态，可能已被应用暂停。',
  'the application has paused {name}': '应用已暂停 {name}',
  'It keeps its queues, and continues when the application resumes it.':
    '它仍持有自己的队列，应用恢复后会继续消费。',
  '{name} has lost the lock on queue {queueId}': '{name} 失去了队列 {queueId} 的锁',
  'one message keeps failing on {name} and blocks its queue, because consumption is ordered':
    '一条消息在 {name} 上反复消费失败，由于是顺序消费，它阻塞了所在队列',
  'It is at offset {offset} of queue {queueId}.': '它位于队列 {queueId} 的位点 {offset}。',
  'the listener on {name} has been stalled since {time}': '{name} 上的监听器自 {time} 起停滞',
  'It has completed no message for {duration}, and has {messages} of this queue in flight.':
    '它已有 {duration}未处理完任何消息，该队列有 {messages}正在处理中。',
  'the listener on {name} is stuck on one message': '{name} 上的监听器卡在一条消息上',
  'It completes other messages, but cannot commit past offset {offset} of queue {id}.':
    '其他消息能正常处理，但队列 {id} 的消费位点无法越过 {offset}。',
  'After a restart, all later messages are redelivered.': '重启后，其后的所有消息都会重新投递。',
  '{name} is assigned queue {queueId} but does not pull from it':
    '{name} 分配到了队列 {queueId}，但没有从中拉取消息',
  '{percent} % of the deliveries fail on {name}': '{name} 上有 {percent}% 的消息消费失败',

  '{group} has not consumed <{messages} near deletion> in {topics}.':
    '{group} 在 {topics} 中有 <{messages}尚未消费且即将被删除>。',
  'Let the group catch up, extend the retention, or delete the group if unused.':
    '请尽快消费堆积的消息、延长保留时长，或删除不再使用的消费者组。',
  '{group} has <{messages} kept until consumed> in {topics}.':
    '{group} 在 {topics} 中有 <{messages}将保留至被消费>。',
  'They are safe, but retention cannot free their disk space.':
    '这些消息不会丢失，但其占用的磁盘空间无法释放。',
  'Let the group catch up, reset its offsets, or delete its subscription if unused.':
    '请尽快消费堆积的消息、重置消费位点，或删除不再使用的订阅。',
  '{group} has <lost {messages}> in {topics}.': '{group} 在 {topics} 中<丢失了 {messages}>。',
  'Retention took them before they were consumed, most recently {time} ago.':
    '这些消息在被消费之前已过期或被清理，最近一次发生在 {time}前。',
  '{group} reads the FIFO topic {topic} without order.': '{group} 未按顺序消费 FIFO 主题 {topic}。',
  'Messages of one message group may be consumed at the same time, and {retries}.':
    '同一消息组的消息可能被并发消费，而且{retries}。',
  'a retry comes after later ones': '重试的消息会排在后续消息之后',
  'To make a group of gRPC consumers orderly, run: {command}':
    '要让 gRPC 消费者组按顺序消费，请运行：{command}',

  'one message keeps failing and blocks its queue, because consumption is ordered':
    '一条消息反复消费失败，由于是顺序消费，它阻塞了所在队列',
  'They consume other queues. In a priority topic, higher queues come first.':
    '它们正在消费其他队列。在优先级主题中，高优先级的队列先被消费。',
  'They may be busy, or the application may have stopped receiving.':
    '它们可能正忙，或者应用已停止接收消息。',
  'It is at offset {offset} of queue {queueId}': '它位于队列 {queueId} 的位点 {offset}',
  '{place}, and has been delivered {times}.': '{place}，已投递 {times}。',
  'a message that was popped {duration} ago is not acknowledged':
    '一条 {duration}前取走（POP）的消息尚未确认',
  '{held} and blocks its queue, because consumption is ordered':
    '{held}，由于是顺序消费，它阻塞了所在队列',
  '{place}, and becomes visible again in {duration}.': '{place}，将在 {duration}后重新可见。',
  'Its consumer is still processing it, has postponed it, or has stopped.':
    '消费者可能仍在处理它、延长了它的不可见时间，或已经停止。',
  'The queue has {inFlight} in flight.': '该队列有 {inFlight}正在处理中。',
  'its consumers are connected but do not pop from queue {queueId}':
    '它的消费者在线，但没有从队列 {queueId} 获取消息',

  'dead-letter queue': '死信队列',
  'Sent from {host}': '从 {host} 发出',
  'Sent from {host} by {producer}': '由 {producer} 从 {host} 发出',
  'Stored in queue {queueId} of {brokerName} at offset {queueOffset}':
    '存入 {brokerName} 的队列 {queueId}，位点 {queueOffset}',
  '{name} consumed it in {costMs} ms': '{name} 消费成功，耗时 {costMs} ms',
  '{name} failed to consume it in {costMs} ms': '{name} 消费失败，耗时 {costMs} ms',
  '{name} has popped it, and has not acknowledged it': '{name} 已取走（POP），尚未确认',
  '{name} has popped it, and may have acknowledged it': '{name} 已取走（POP），可能已确认',
  '{name} filters it out: it now subscribes to {filter}':
    '{name} 过滤了该消息：当前订阅为 {filter}',
  '{name} has committed an offset past it': '{name} 的消费位点已越过该消息',
  '{name} has committed an offset past the retry': '{name} 的消费位点已越过该重试消息',
  '{name} is past it, and may have consumed, filtered or skipped it':
    '{name} 已越过该消息，可能已消费、过滤或跳过',
  '{name} skipped it in a reset of its offsets': '{name} 因重置消费位点跳过了该消息',
  '{name} filters it out: it last subscribed to {filter}':
    '{name} 过滤了该消息：最近一次订阅为 {filter}',
  '{name} failed to consume it, and its retry was cancelled': '{name} 消费失败，且重试已被取消',
  'A scheduled delivery to {topic} was cancelled': '向 {topic} 的定时投递已被取消',
  '{name} has received it and not committed it yet': '{name} 已收到，尚未提交消费位点',
  '{name} has not received it: {messages} ahead of it': '{name} 尚未收到：它前面还有 {messages}',
  '{name} had failed {times}': '{name} 消费失败 {times}',
  'Moved to the {queue} after {failed}': '{failed}后进入{queue}',
  'Resent to {name}': '已重新发送给 {name}',
  'Retried after {failed}': '{failed}后重试',
  'Scheduled for a retry by {group}': '等待 {group} 重试',
  'Scheduled for {topic}': '等待定时投递到 {topic}',

  'Message not found. It may have expired, or belong to another topic.':
    '未找到该消息。它可能已过期，或属于其他主题。',
  'Specify a message id, or broker:queue:offset.':
    '请指定消息 ID，或 broker:queue:offset 形式的位置。',
  'Select a topic first.': '请先选择主题。',

  'No reachable broker has committed offsets of the group {name}.':
    '可访问的 Broker 上都没有消费者组 {name} 的消费位点。',

  'messages with this key, in all topics': '在所有主题中查询带有该 Key 的消息',
  'Not found, but the search was incomplete': '未找到，但搜索并不完整',
  'consumer of {group}': '{group} 的消费者',

  'read and write': '读写',
  'read only': '只读',
  'write only': '只写',
  none: '禁止读写',
  'No broker has the topic {name}.': '所有 Broker 上都没有主题 {name}。',

  'No master is registered.': '没有已注册的主节点。',
  'The consumer groups are unknown: a master is missing or does not respond.':
    '无法获知消费者组：有主节点缺失或无响应。',
  '{topic} is not the name of a topic.': '{topic} 不是合法的主题名称。',
  'The user {name} already exists.': '用户 {name} 已存在。',
  'Select at least one action.': '请至少选择一项操作。',
  '{resource} has an entry that denies, or names addresses. Remove it first.':
    '{resource} 已有拒绝或限定来源地址的规则，请先将其移除。',
  'A resource is Topic:NAME, Group:NAME or User:NAME, without wildcards.':
    '资源的格式为 Topic:名称、Group:名称 或 User:名称，不支持通配符。',
  'The direction is send or consume.': '方向必须是 send 或 consume。',
  'A rate is an integer of at least 1.': '速率必须是不小于 1 的整数。',
  'Enter a limit for messages, for bytes, or both.': '请至少填写消息数上限或字节数上限中的一项。',
  'Sends to a retry topic are never limited.': '发往重试主题的消息不受限流。',
  'A resource is Topic:NAME, Group:NAME, Cluster:NAME, or *.':
    '资源的格式为 Topic:名称、Group:名称、Cluster:名称，或 *。',

  '{brokerName} at {address} is not missing.': '{brokerName}（{address}）并未失联。',

  expired: '已过期',
  'already resent, purged or consumed': '已被重新发送、清除或消费',
  'sent, but still listed: {reason}': '已发送，但仍在列表中：{reason}',
  'Select at most {count} messages.': '最多只能选择 {count} 条消息。',

  'The message has expired.': '该消息已过期。',
  '{group} has connected consumers, which would re-create it. Stop them first.':
    '{group} 仍有在线的消费者，它们会重新创建该组。请先停止这些消费者。',
  '{group} has no consumer connected to {brokerName}.':
    '{group} 没有连接到 {brokerName} 的消费者。',

  'it has no reachable master': '它没有可访问的主节点',
  "only Agena's brokers list pending messages": '只有 Agena 的 Broker 能列出待处理消息',
  '{name} has no master.': '{name} 没有主节点。',

  '{group} has no offsets in {topic}.': '{group} 在 {topic} 上没有消费位点。',
  'The group has not reached offset {offset}.': '消费者组尚未到达位点 {offset}。',
  'The console no longer knows this reset.': '控制台已没有该次重置的记录。',
  '{brokerName} has no master': '{brokerName} 没有主节点',
  '{brokerName} set the offset to {moved} instead': '{brokerName} 实际将位点设为了 {moved}',

  'The topic {name} already exists.': '主题 {name} 已存在。',
  'A topic has 1 to {count} queues on each broker.':
    '主题在每个 Broker 上的队列数须为 1 到 {count}。',
  'The retention must be a time such as 90s, 30m, 12h or 2d.':
    '保留时长须形如 90s、30m、12h 或 2d。',
  'There is no type {type}.': '不存在消息类型 {type}。',

  'The body is not an object.': '请求体不是对象。',
  '{name} is missing.': '缺少 {name}。',
  '{name} is not an integer.': '{name} 不是整数。',
  '{name} is not a list of strings.': '{name} 不是字符串列表。',
  '{name} is not a list.': '{name} 不是列表。',

  'This console uses fixed credentials.': '此控制台使用固定的凭证。',

  '{summary}: {words}': '{summary}：{words}',
  'The request failed': '请求失败',
  'Access denied': '认证失败或权限不足',
  'The topic does not exist': '主题不存在',
  'The message is invalid': '消息不合法',
  'The server rejected it': '服务端拒绝了请求',

  'There is no action {name}.': '不存在操作 {name}。',

  'no response within {ms} ms': '{ms} ms 内无响应',
}
