/** Goal: the metrics of a name server show its brokers, its elections and the state of etcd. */
import { expect, test } from 'vitest'
import { Broker, NameServer, parseBrokerConfig } from '../../../net/standalone/index.ts'
import { freePort } from '../../../scripts/java/free-ports.ts'
import { ETCD_MISSING, EtcdServer } from '../../helpers/etcd-server.ts'
import { SMALL_STORE } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { samplesOf } from '../metrics/samples.ts'

test.skipIf(ETCD_MISSING !== '')(`follows a broker and etcd${ETCD_MISSING}`, async () => {
  using folder = temporaryFolder('namesrv-metrics')
  await using etcd = await EtcdServer.start()
  const port = await freePort()
  await using nameServer = await NameServer.start({
    port: 0,
    controllerEtcdUrls: [etcd.url],
    metricsExporterType: 'PROM',
    metricsPromExporterPort: port,
  })
  const scrape = async () => {
    const samples = samplesOf(await (await fetch(`http://127.0.0.1:${port}/metrics`)).text())
    return samples.map(({ name, labels, value }) => [name, ...Object.values(labels), value].join())
  }
  const shows = (...lines: string[]) =>
    expect.poll(scrape, { timeout: 30_000 }).toEqual(expect.arrayContaining(lines))
  const { config } = parseBrokerConfig({
    defaults: { listenPort: await freePort(), store: SMALL_STORE },
    overrides: [
      ...['brokerClusterName=shops', 'brokerName=orders', 'enableControllerMode=true'],
      ...['namesrvAddr', 'controllerAddr'].map((key) => `${key}=${nameServer.address}`),
      ...[`storePathRootDir=${folder.path}`, 'haListenPort=0', 'grpcServerPort=0'],
    ],
  })
  await using broker = await Broker.start(config)
  await shows(
    'agena_healthy,namesrv,1',
    'agena_controller_elections_total,namesrv,1',
    'agena_namesrv_master_registered,shops,orders,namesrv,1',
  )
  await broker.close()
  await etcd.kill()
  await shows(
    'agena_namesrv_registered_brokers,shops,orders,namesrv,0',
    'agena_namesrv_expected_brokers,shops,orders,namesrv,1',
    'agena_controller_etcd_up,namesrv,0',
    'agena_health_problem,controller,ETCD_UNAVAILABLE,namesrv,1',
  )
  await nameServer.close()
  await expect(scrape()).rejects.toThrow('fetch failed')
})
