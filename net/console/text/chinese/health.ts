/** Cause and remedy of a broker's failing health check, by its code. Its own text is English. */
import type { HealthCode } from '../../../protocol/health-codes.ts'

const FULL_DISK = '磁盘空间不足。请释放空间、扩容磁盘或缩短消息保留时间，之后写入会自动恢复。'
const OTHER = '健康检查未通过。请运行 agena health 并查看 Broker 日志。'

const BY_CODE: Readonly<Record<HealthCode, string>> = {
  SERVER_STARTING: '正在启动或恢复存储。请稍候。',
  SERVER_STOPPING: '正在停止。如非计划内操作，请查看 Broker 日志。',
  STORE_SPACE_SHORT: FULL_DISK,
  STORE_DISK_FULL: FULL_DISK,
  QUEUES_PAUSED: '消费队列和索引没有可用空间，新消息已存储但无法投递。请释放磁盘空间。',
  QUEUE_BLOCKED: '损坏的记录阻塞了队列。请恢复日志中指出的段文件，或重置位点以跳过该记录。',
  QUEUE_STUCK:
    '某个队列中有消息却读不出来，日志中有该队列的名称。请检查磁盘，然后重启 Broker 或切换主节点。',
  FLUSH_STALLED: '刷盘超时且尚未完成。请检查磁盘的负载和状态。',
  SEGMENT_NOT_READY: '新的段文件未能及时创建。请检查磁盘的负载和剩余空间。',
  NO_WRITE_PERMISSION: 'Broker 被禁止写入。如需恢复，请将 brokerPermission 设为 6。',
  NO_READ_PERMISSION: 'Broker 被禁止读取。如需恢复，请将 brokerPermission 设为 6。',
  TOPIC_UNSUPPORTED:
    '某个主题需要尚不支持的功能，Broker 因此不再删除消息。请根据日志迁走并删除该主题。',
  REPLICAS_TOO_FEW: '处于同步状态的副本不足。请启动缺失的从节点，并检查主从之间的网络。',
  REPLICAS_STALLED: '副本未能及时确认消息。请检查从节点的磁盘和主从之间的网络。',
  NO_MASTER: '副本组没有主节点。请启动处于同步状态的副本，并检查 Controller。',
  MASTER_CHANGING: '正在进行主从切换。请稍候。',
  NOT_REPLICATING: '从节点未在复制。请检查主节点、复制端口和从节点的日志。',
  NOT_IN_SYNC: '从节点尚未追上主节点。若持续如此，请检查它的磁盘和网络。',
  NO_FAILOVER: '主节点故障时无法自动切换。请检查 Controller、etcd 和从节点。',
  NOT_REGISTERED: '没有 NameServer 接受注册。请检查 namesrvAddr、网络和凭据。',
  REGISTRATION_INCOMPLETE: '只有部分 NameServer 接受了注册。请检查其余的 NameServer。',
  CERTIFICATE_NOT_YET_VALID: 'TLS 证书尚未生效。请检查系统时间，或更换证书文件。',
  CERTIFICATE_EXPIRING: 'TLS 证书即将过期。请在到期前更换证书文件。',
  CERTIFICATE_EXPIRED: 'TLS 证书已过期，校验证书的客户端无法连接。请更换证书文件。',
  CONNECTION_LIMIT: '连接数已达上限，新的客户端被拒绝。请调高文件描述符上限，或减少连接。',
  TIER_SLOW: '向分层存储的上传滞后。请检查带宽和上传限速。',
  STORE_TIER_UNAVAILABLE: '无法访问分层存储。请检查其地址、凭据和网络。',
  STORE_TIER_FENCED: '另一个同名 Broker 已接管分层存储。请停止其中一个。',
  STORE_TIER_FOREIGN: '分层存储中的日志与本地日志不符。请检查前缀和 Broker 名称。',
  STORE_TIER_CORRUPT: '分层存储中有对象缺失或损坏。请运行 agena store tier verify。',
  STORE_TIER_UNSUPPORTED: '对象存储不支持条件写入。请改用支持条件写入的服务。',
  STORE_IO_FAILED: '存储的写入、刷盘或线程出错。请查看 Broker 日志并检查磁盘，然后重启 Broker。',
  SERVER_UNREACHABLE: '服务没有响应。请检查其进程、日志和网络。',
  EVENT_LOOP_BLOCKED: '事件循环被阻塞。请检查磁盘是否挂起，以及 CPU 是否被争用。',
  SHARD_DOWN: '分片的进程已退出。请查看日志。',
  SHARD_NOT_REPLICATED: '某个分片没有从节点。请为每个分片启动从节点。',
  BROKER_MISSING: 'Broker 未注册。请启动它；若已永久移除，请运行 agena health --forget。',
  ROUTES_NOT_READY: 'NameServer 正在等待 Broker 注册。请稍候。',
  ETCD_UNAVAILABLE: 'Controller 无法写入 etcd。请检查 etcd 的多数派、配额和凭据。',
}

export function chineseHealthAdvice(code: HealthCode | undefined): string {
  return code === undefined ? OTHER : BY_CODE[code]
}
