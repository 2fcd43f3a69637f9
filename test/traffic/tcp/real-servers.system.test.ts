import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';
import { createConnection } from 'mysql2/promise';
import { describe, expect, it, onTestFinished } from 'vitest';
import { findProgram, isInstalled } from '../../support/servers/installed.ts';
import { startMariadb } from '../../support/servers/mariadb.ts';
import { startMosquitto } from '../../support/servers/mosquitto.ts';
import { startNginxStream } from '../../support/servers/nginx.ts';
import type { EngineServer } from '../../support/servers/server.ts';
import { hasIpv6 } from '../../transport/ipv6.ts';
import { dial, startProxy, readToEnd, refusingAddress } from './loopback.ts';

const run = promisify(execFile);

/** Stops the server after the test, and returns its address. */
function stopAfterTest(server: EngineServer & { readonly port: number }): string {
  onTestFinished(() => server.stop());
  return `127.0.0.1:${server.port}`;
}

describe('tcpProxy', () => {
  it.runIf(isInstalled('mosquitto'))('keeps MQTT clients on one broker, and moves them when it stops', async () => {
    const brokers = [await startMosquitto(), await startMosquitto(), await startMosquitto()];
    const { port, proxy } = await startProxy({ servers: brokers.map(stopAfterTest), sticky: true });
    async function publishAndRead(message: string): Promise<string> {
      const topic = ['-h', '127.0.0.1', '-p', String(port), '-t', 'news', '-q', '1'];
      await run(findProgram('mosquitto_pub')!, [...topic, '--retain', '-m', message]);
      return (await run(findProgram('mosquitto_sub')!, [...topic, '-C', '1', '-N', '-W', '30'])).stdout;
    }
    expect(await publishAndRead('first')).toBe('first');
    await brokers[proxy.status().findIndex(({ requests }) => requests === 2)]!.stop();
    expect(await publishAndRead('second')).toBe('second');
  });

  it.runIf(isInstalled('mariadb'))(
    "proxies MariaDB's server-first protocol, with and without a PROXY header",
    async () => {
      const servers = [
        await refusingAddress(),
        stopAfterTest(await startMariadb(false, ['--proxy-protocol-networks=127.0.0.1'])),
      ];
      for (const proxyProtocol of [false, 1, 2] as const) {
        const { port } = await startProxy({ servers, proxyProtocol });
        const stream = dial(port);
        const connection = await createConnection({ stream, user: 'root' });
        const [rows] = await connection.query(
          "SELECT host LIKE ? AS seesClient, REPEAT('x', 300000) AS text FROM information_schema.processlist WHERE id = CONNECTION_ID()",
          [`%:${stream.localPort}`],
        );
        await connection.end();
        expect(rows).toEqual([{ seesClient: proxyProtocol ? 1 : 0, text: 'x'.repeat(300_000) }]);
      }
    },
  );

  it.runIf(isInstalled('nginxStream')).each([1, 2] as const)(
    'passes source and destination addresses to nginx with PROXY protocol v%i',
    async (proxyProtocol) => {
      const ends = ['addr', 'port', 'server_addr', 'server_port'].map((name) => `$proxy_protocol_${name}`);
      const servers = [stopAfterTest(await startNginxStream(`return "${ends.join(' ')}";`))];
      for (const [host, source] of [['127.0.0.1', '127.0.0.7'], ...(hasIpv6 ? [['::1', '::1']] : [])]) {
        const { port } = await startProxy({ servers, proxyProtocol }, host);
        const client = dial(port, host, source);
        await once(client, 'connect');
        expect(await readToEnd(client)).toBe(`${source} ${client.localPort} ${host} ${port}`);
      }
    },
  );
});
