import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, onTestFinished } from 'vitest'
import { commandLine } from '../../../scripts/java/java-process.ts'
import { resolveJars } from '../../../scripts/java/java-toolchain.ts'
import { packageRoot } from '../../../scripts/package-root.ts'
import { OperatorHost } from '../../docs/operator-host.ts'
import type { AgenaProcess } from '../../helpers/agena-process.ts'
import { javaToolchain } from '../java-peers.ts'
import { commandsOf } from './guide.ts'

type Version = '4.9' | '5'
export type Member = 1 | 2

const POLL = { timeout: 120_000, interval: 1_000 }
const ADMIN = as('operator')
const SETTINGS = `brokerName=orders
brokerIP1=127.0.0.1
brokerIP2=127.0.0.1
namesrvAddr=127.0.0.1:9876
mappedFileSizeCommitLog=8388608
maxHashSlotNum=1000
maxIndexNum=40000
diskMaxUsedSpaceRatio=95
waitTimeMillsInSendQueue=10000
transactionCheckMax=1000
innerClientAuthenticationCredentials={"accessKey":"operator","secretKey":"operator-password"}`
const SETTINGS_OF = {
  '4.9': 'aclEnable=true\ntransactionCheckInterval=2000',
  // It records a decision up to 3 s late. Each earlier check commits one more copy.
  5: `transactionCheckInterval=5000
mappedFileSizeTimerLog=1048576
authenticationEnabled=true
authorizationEnabled=true
initAuthenticationUser={"username":"operator","password":"operator-password"}
authenticationMetadataProvider=org.apache.rocketmq.auth.authentication.provider.\
LocalAuthenticationMetadataProvider
authorizationMetadataProvider=org.apache.rocketmq.auth.authorization.provider.\
LocalAuthorizationMetadataProvider`,
}
const ACCOUNTS = `accounts:
- { accessKey: operator, secretKey: operator-password, admin: true }
- { accessKey: revoked, secretKey: revoked-password, topicPerms: [Orders=PUB] }
- accessKey: shop-app
  secretKey: shop-app-password
  topicPerms: [Orders=PUB|SUB]
  groupPerms: [billing=SUB]`

export function as(name: string) {
  return { AGENA_ACCESS_KEY: name, AGENA_SECRET_KEY: `${name}-password` }
}

export async function untilMatch(
  output: () => Promise<string>,
  expected: string | RegExp,
): Promise<void> {
  await expect.poll(output, POLL).toMatch(expected)
}

function portOf(member: Member): number {
  return 10_901 + 10 * member
}

/** A name server, two brokers and an application. */
export class Site {
  readonly host: OperatorHost
  readonly brokers = new Map<Member, AgenaProcess>()
  readonly version: Version
  #traffic!: AgenaProcess
  #roundCount = 0

  static async install(version: Version): Promise<Site> {
    const pom = join(packageRoot, 'test/interop/migration/pom.xml')
    const jars = version === '5' ? await javaToolchain() : { classPath: await resolveJars(pom) }
    const host = await OperatorHost.start()
    onTestFinished(() => host[Symbol.asyncDispose]())
    for (const [name, main] of [
      ['broker', 'BrokerStartup'],
      ['namesrv', 'NamesrvStartup'],
    ]) {
      const scratch = host.path('')
      const properties = { 'tls.server.mode': 'disabled', 'java.io.tmpdir': scratch }
      const mainClass = `org.apache.rocketmq.${name}.${main}`
      const words = commandLine(jars, { mainClass, scratch, properties }).join("' '")
      host.write(`bin/mq${name}`, `#!/bin/sh\nROCKETMQ_HOME=$HOME exec java '${words}' "$@"`, 0o700)
      host.write(`conf/logback_${name}.xml`, '<configuration><root level="OFF"/></configuration>')
    }
    host.write('conf/acl/accounts.yml', ACCOUNTS)
    return new Site(host, version)
  }

  private constructor(host: OperatorHost, version: Version) {
    this.host = host
    this.version = version
  }

  /** Makes the next commands those of a member's machine. */
  on(member: Member): this {
    this.host.placeholders = {
      'broker.conf': `broker-${member}.conf`,
      STORE: `store-${member}`,
      BROKER: `127.0.0.1:${portOf(member)}`,
      ROCKETMQ_HOME: 'HOME',
    }
    return this
  }

  run(lines: string | readonly string[]): Promise<string> {
    return this.host.run(lines, ADMIN)
  }

  /** Repeats commands until their output matches. */
  shows(lines: string | readonly string[], expected: string | RegExp): Promise<void> {
    return untilMatch(() => this.run(lines), expected)
  }

  async start(member: Member, command = commandsOf('Rolling migration')[0]!): Promise<void> {
    this.brokers.set(
      member,
      await this.on(member).host.serve(command, {}, /boot success|^agena ready/m),
    )
  }

  async startRocketMq(member: Member, role: string): Promise<void> {
    const own = [
      `listenPort=${portOf(member)}`,
      `storePathRootDir=${this.host.path(`store-${member}`)}`,
    ]
    this.host.write(
      `broker-${member}.conf`,
      [SETTINGS, SETTINGS_OF[this.version], ...own, role].join('\n'),
    )
    await this.start(member, 'mqbroker -c broker.conf')
    // RocketMQ writes all its settings into the file.
    await this.shows(
      'agena admin updateBrokerConfig -b BROKER -k fileReservedTime -v 48',
      'success',
    )
    if (this.version === '5') await this.run('agena admin importAcl -b BROKER -f conf')
  }

  async startTraffic(): Promise<void> {
    await this.on(1).shows('agena admin updateTopic -b BROKER -t Orders -r 2 -w 2', 'success')
    await this.shows('agena admin topicRoute -t Orders', 'orders')
    const program = fileURLToPath(new URL('traffic-peer.js', import.meta.url))
    this.#traffic = await this.host.serve(
      `'${process.execPath}' '${program}' ${this.version}`,
      as('shop-app'),
      /started/,
    )
    await this.addWaitingMessages()
  }

  /** Also shows that the application can send and consume. */
  async addWaitingMessages(): Promise<void> {
    this.#roundCount += 1
    this.#traffic.child.kill('SIGUSR2')
    await this.#traffic.printed(new RegExp(`round ${this.#roundCount}`))
  }

  /** Waits for all acknowledged messages. @returns those that were stored twice */
  async endTraffic(): Promise<string> {
    this.#traffic.child.kill('SIGTERM')
    return (await this.#traffic.printed(/complete; stored twice: (.*)\n/))[1]!
  }
}
