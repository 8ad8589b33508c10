/** nginx or HAProxy in front of brokers. Each gRPC call goes to the next port that is open. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../../scripts/java/free-ports.ts'
import { findProgram, ServerProgram } from './server-program.ts'
import { temporaryFolder } from './temporary-folder.ts'

/** nginx gives each open call a connection of its own; HAProxy puts all clients on few. */
const PROGRAMS = {
  nginx: {
    words: ['-p', '.', '-e', 'stderr', '-c'],
    ready: /start worker process/,
    configuration: (address: string, targets: readonly string[], hasTls: boolean) => `
      daemon off;
      pid nginx.pid;
      error_log stderr notice;
      events {}
      http {
        access_log off;
        ${NGINX_FOLDERS.map((name) => `${name}_temp_path ${name};`).join(' ')}
        upstream brokers {
          ${targets.map((target) => `server ${target} max_fails=0;`).join(' ')}
          keepalive 32;
        }
        server {
          listen ${address} http2 ${hasTls ? 'ssl' : ''};
          ${hasTls ? 'ssl_certificate tls.pem; ssl_certificate_key tls.pem;' : ''}
          client_max_body_size 0;
          client_body_timeout 1h;
          grpc_read_timeout 1h;
          grpc_send_timeout 1h;
          location / { grpc_pass ${hasTls ? 'grpcs' : 'grpc'}://brokers; }
        }
      }\n`,
  },
  haproxy: {
    words: ['-W', '-db', '-f'],
    ready: /Loading success/,
    configuration: (address: string, targets: readonly string[], hasTls: boolean) => `
      global
        maxconn 400
      listen brokers
        bind ${address} ${hasTls ? 'ssl crt tls.pem alpn h2' : 'proto h2'}
        mode http
        balance roundrobin
        http-reuse always
        option redispatch 1
        timeout connect 30s
        timeout client 1h
        timeout server 1h
        default-server ${hasTls ? 'ssl verify none alpn h2' : 'proto h2'}
        ${targets.map((target, at) => `server broker${at} ${target}`).join('\n')}\n`,
  },
}
/** It creates them at its start, by default where only root may. */
const NGINX_FOLDERS = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']

export type ProxyProgram = keyof typeof PROGRAMS

export interface Http2Proxy extends AsyncDisposable {
  readonly address: string
  readonly port: number
}

/** @param tlsPaths a certificate and its key, for TLS on both sides */
export function startHttp2Proxy(
  name: ProxyProgram,
  targets: readonly string[],
  tlsPaths: readonly string[] = [],
  host = '127.0.0.1',
): Promise<Http2Proxy> {
  const configure = (address: string) =>
    PROGRAMS[name].configuration(address, targets, tlsPaths.length > 0)
  return start(name, host, configure, tlsPaths)
}

/**
 * HAProxy in TCP mode, with health checks.
 * @param keywords of its server line, such as `send-proxy`
 * @param source the address under which it passes all clients on
 */
export function startTcpProxy(
  target: string,
  keywords: string,
  source: string,
): Promise<Http2Proxy> {
  const configure = (address: string) => `
    global
      maxconn 100
    listen broker
      bind ${address}
      mode tcp
      timeout connect 30s
      timeout client 1h
      timeout server 1h
      tcp-request connection set-src str(${source})
      server broker ${target} check inter 30s ${keywords}\n`
  return start('haproxy', '127.0.0.1', configure, [])
}

async function start(
  name: ProxyProgram,
  host: string,
  configure: (address: string) => string,
  tlsPaths: readonly string[],
): Promise<Http2Proxy> {
  const { ready, words } = PROGRAMS[name]
  const port = await freePort()
  const address = `${host}:${port}`
  const folder = temporaryFolder(name)
  const path = join(folder.path, 'proxy.conf')
  writeFileSync(path, configure(address))
  writeFileSync(join(folder.path, 'tls.pem'), tlsPaths.map((one) => readFileSync(one)).join('\n'))
  const options = { cwd: folder.path, ready, signal: 'SIGTERM' } as const
  const program = await ServerProgram.start(findProgram(name) ?? name, [...words, path], options)
  return {
    address,
    port,
    async [Symbol.asyncDispose]() {
      await program[Symbol.asyncDispose]()
      folder[Symbol.dispose]()
    },
  }
}
