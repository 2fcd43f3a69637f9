import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import type { Case, Suite } from '../harness.ts';
import { NGINX_STREAM, nginxVersion, startNginxStream, startNode, type ListeningProcess } from '../proxy/process.ts';

/*
 * Compares single-process TCP proxies in front of one echo server. Rates are per second of the proxy's CPU time. Linux
 * only.
 */
const SMALL = Buffer.alloc(64);
const LARGE = Buffer.alloc(1 << 20);
const WARM_UP_SECONDS = 1.5;
/** Per-connection code is optimized only after thousands of connections, however long they take. */
const WARM_UP_CONNECTIONS = 15_000;

interface Workload {
  readonly name: string;
  readonly clients: number;
  readonly message: Buffer;
  readonly reconnects: boolean;
}

const WORKLOADS: readonly Workload[] = [
  { name: 'MiB echoed, one core', clients: 4, message: LARGE, reconnects: false },
  { name: 'round trips of 64 bytes, one core', clients: 64, message: SMALL, reconnects: false },
  { name: 'new connections, one core', clients: 16, message: SMALL, reconnects: true },
];

function echo(socket: Socket, message: Buffer): Promise<void> {
  return new Promise((resolve) => {
    let left = message.length;
    socket.on('data', function count(data) {
      left -= data.length;
      if (left > 0) return;
      socket.off('data', count);
      resolve();
    });
    socket.write(message);
  });
}

/** Returns how many messages came back. */
async function run(port: number, { clients, message, reconnects }: Workload, seconds: number): Promise<number> {
  const until = performance.now() + 1000 * seconds;
  let echoes = 0;
  async function client(): Promise<void> {
    while (performance.now() < until) {
      const socket = connect({ port, host: '127.0.0.1', noDelay: true });
      do {
        await echo(socket, message);
        echoes++;
      } while (!reconnects && performance.now() < until);
      await once(socket.end().resume(), 'close');
    }
  }
  await Promise.all(Array.from({ length: clients }, client));
  return echoes;
}

/** @param share - the fraction of a full warm-up, below 1 in short runs */
async function warmUp(port: number, workload: Workload, share: number): Promise<void> {
  let left = workload.reconnects ? share * WARM_UP_CONNECTIONS : 1;
  while (left > 0) left -= await run(port, workload, share * WARM_UP_SECONDS);
}

function caseOf(workload: Workload, proxy: ListeningProcess, peer: string | undefined): Case {
  let isWarm = false;
  return {
    name: workload.name,
    unit: 'ops/s',
    ...(peer !== undefined && { peer }),
    async measure(seconds) {
      if (!isWarm) await warmUp(proxy.port, workload, Math.min(1, (3 * seconds) / WARM_UP_SECONDS));
      isWarm = true;
      const before = proxy.cpuSeconds;
      const echoes = await run(proxy.port, workload, seconds);
      return echoes / (proxy.cpuSeconds - before);
    },
  };
}

const suite: Suite = async () => {
  const server = await startNode('echo');
  const address = `127.0.0.1:${server.port}`;
  const proxies = new Map<ListeningProcess, string | undefined>();
  proxies.set(await startNode('tcpProxy', address), undefined);
  proxies.set(await startNode('pipe', address), `node:net@${process.versions.node}, bare pipe`);
  const nginx = nginxVersion();
  if (nginx !== undefined && existsSync(NGINX_STREAM)) proxies.set(await startNginxStream(address), `nginx@${nginx}`);
  const [first, ...others] = WORKLOADS.flatMap((workload) =>
    Array.from(proxies, ([proxy, peer]) => caseOf(workload, proxy, peer)),
  );
  const close = async (): Promise<void> => {
    for (const started of [...proxies.keys(), server]) await started.stop();
  };
  return [{ ...first!, close }, ...others];
};

export default suite;
