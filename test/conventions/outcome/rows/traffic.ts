import { RoundRobin } from '../../../../src/entries/balancer.ts';
import { hedged, retrying } from '../../../../src/entries/balancer/layers.ts';
import { rollingRestart } from '../../../../src/entries/health.ts';
import { openRequests } from '../../../../src/entries/host.ts';
import { balancedFetch } from '../../../../src/entries/http.ts';
import { gather, Hints, majority, or, readRepair, sloppyQuorum } from '../../../../src/entries/quorum.ts';
import * as r from '../../../../src/entries/resilience.ts';
import { defineService, implement, method, rpcClient, rpcServer } from '../../../../src/entries/rpc.ts';
import { httpClient, httpHandler } from '../../../../src/entries/rpc/http.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import type { Row, Table } from '../driver.ts';
import { HTTP_FAULTS } from '../faults.ts';
import type { Trial } from '../trial.ts';

const idempotent = true;

const policy =
  (make: (clock: Trial['clock'], trial: Trial) => Pick<r.Policy, 'run'>): Row =>
  (trial) => [() => make(trial.clock, trial).run(trial.fetch, { signal: trial.signal })];

const callOptions = ({ clock, signal }: Trial): Pick<Trial, 'clock' | 'signal'> => ({ clock, signal });
const servers = (): RoundRobin => new RoundRobin(['a', 'b', 'c']);
const accepts = ({ ok }: Response): boolean => ok;

const service = defineService('service', { once: method(), repeatable: method({ idempotent }) });

/** A server whose handlers make two requests, and let their errors through. */
function serverOf(trial: Trial): ReturnType<typeof rpcServer> {
  const twice = async (): Promise<void> => void (await trial.write().then(trial.write));
  return trial.keep(
    rpcServer({ services: [implement(service, { once: twice, repeatable: twice })], ...trial.options }),
  );
}

const overTransport =
  (name: 'once' | 'repeatable'): Row =>
  (trial) => {
    const network = new MemoryNetwork({ clock: trial.clock });
    for (const id of ['a', 'b']) serverOf(trial).listen(network.transport(id));
    const client = rpcClient({ transport: network.transport('client'), servers: ['a', 'b'], ...trial.options });
    return [() => trial.subject(client).service(service)[name](undefined, { signal: trial.signal })];
  };

const fetching =
  (method: string): Row =>
  (trial) => {
    const fetch = balancedFetch({ servers: ['http://a', 'http://b'], fetch: trial.fetch, ...trial.options });
    return [() => trial.subject(fetch).fetch('/', { method, signal: trial.signal })];
  };

export const traffic: Table = {
  faults: HTTP_FAULTS,
  rows: {
    'Retry.run': policy((clock) => new r.Retry({ clock })),
    'Retry.run, idempotent': policy((clock) => new r.Retry({ idempotent, clock })),
    'TimeLimit.run': policy((clock) => new r.TimeLimit({ timeoutMs: 1000, clock })),
    'CircuitBreaker.run': policy((clock) => new r.CircuitBreaker({ clock })),
    'Fallback.run': policy((_, trial) => new r.Fallback({ use: trial.fetch }) as Pick<r.Policy, 'run'>),
    'WrappedPolicy.run, with a limit that refuses the retry': policy((clock) =>
      r.wrap(new r.Retry({ idempotent, clock }), new r.RateLimiter({ limit: 1, windowMs: 3_600_000, clock })),
    ),
    'Failover.run': (trial) => [
      () => new r.Failover({ targets: ['a', 'b'], idempotent }).run(trial.fetch, { signal: trial.signal }),
    ],
    retrying: (trial) => [() => retrying(servers(), trial.fetch, { idempotent, ...callOptions(trial) })],
    hedged: (trial) => [() => hedged(servers(), trial.fetch, { idempotent, delayMs: 10, ...callOptions(trial) })],
    'BalancedFetch.fetch': fetching('POST'),
    'BalancedFetch.fetch, idempotent': fetching('PUT'),
    gather: (trial) => [() => gather(trial.fetch, majority(['a', 'b', 'c']), { accepts, ...callOptions(trial) })],
    'gather, from any member': (trial) => [() => gather(trial.fetch, or('a', 'b'), { accepts, ...callOptions(trial) })],
    sloppyQuorum: (trial) => [
      () => sloppyQuorum(trial.fetch, majority(['a', 'b']), { fallbacks: ['c'], accepts, ...callOptions(trial) }),
    ],
    readRepair: (trial) => {
      const all = majority(['a', 'b', 'c', 'd', 'e']);
      const read = async (member: string): Promise<number> => Number(member === 'a');
      const options = { systems: { read: all, write: all }, read, write: trial.fetch, ...callOptions(trial) };
      return [() => readRepair({ ...options, compare: (a, b) => b - a })];
    },
    'Hints.handOff': (trial) => {
      const hints = new Hints({ entries: [1, 2].map((value) => ['a', value] as const) });
      return [() => hints.handOff('a', trial.fetch, { signal: trial.signal })];
    },
    rollingRestart: (trial) => {
      const actions = { drain() {}, stop: trial.write, start: trial.write, isHealthy: () => true };
      return [
        () => rollingRestart(['a', 'b'], actions, { noticeMs: 0, settleMs: 0, signal: trial.signal, ...trial.options }),
      ];
    },
    'Requests.request': (trial) => {
      const network = new MemoryNetwork({ clock: trial.clock });
      const open = (id: string): ReturnType<typeof openRequests> =>
        openRequests(network.transport(id).channel('c'), { handler: trial.write, ...trial.options });
      const [, client] = [trial.keep(open('server')), trial.subject(open('client'))] as const;
      return [() => client.request('server', null, { signal: trial.signal })];
    },
    'RpcClient.service': overTransport('once'),
    'RpcClient.service, idempotent': overTransport('repeatable'),
    'RpcClient.service, over HTTP': (trial) => {
      trial.hasRealIo = true; // bodies are streams of the platform
      const handle = httpHandler(serverOf(trial));
      const fetch: typeof globalThis.fetch = (path, init) => handle(new Request(`http://api${path as string}`, init));
      const { repeatable } = httpClient({ fetch, clock: trial.clock }).service(service);
      return [() => repeatable(undefined, { signal: trial.signal })];
    },
  },
};
