/**
 * Measures one balancing strategy, ours or a peer's. Each strategy runs in its own process, as in a real program:
 * otherwise shared call sites would become polymorphic and slow every strategy down.
 */
import { seededRandom } from 'quorate/core';
import type * as Balancers from 'quorate/balancer';
import type { Lease } from 'quorate/balancer';
import { answer } from '../child.ts';
import { keep } from '../harness.ts';

/** The measurement to run: nanoseconds per request (`pick` plus `done`), or per `pick` alone. */
export interface Question {
  readonly subject: string;
  readonly part: 'request' | 'pick';
  readonly nodes: number;
  readonly seconds: number;
}

/** Picks a node for a key, and returns the lease to complete when the request ends. */
type Pick = (key: string) => Lease | null;

/** Creates a balancer over the named nodes. Imports only the library under test. */
type PickerFactory = (names: readonly string[]) => Promise<Pick>;

const PER_NODE = 2;
const WARM_UP_SECONDS = 0.5;
/** The sequences of keys and of completions repeat after this many requests. */
const KEYS = 65_536;
const keys = Array.from({ length: KEYS }, (_, i) => `session:${String(i * 97).padStart(8, '0')}`);
const clients = Array.from({ length: KEYS }, (_, i) => `10.${i >> 8}.${i & 255}.${(i * 7919) & 255}`);

const factories: Readonly<Record<string, PickerFactory>> = {
  RoundRobin: ours(({ RoundRobin }, names) => new RoundRobin(names)),
  SmoothWeightedRoundRobin: ours(
    ({ SmoothWeightedRoundRobin }, names) => new SmoothWeightedRoundRobin(weighted(names)),
  ),
  StaticRoundRobin: ours(({ StaticRoundRobin }, names) => new StaticRoundRobin(weighted(names))),
  EarliestDeadlineFirst: ours(({ EarliestDeadlineFirst }, names) => new EarliestDeadlineFirst(weighted(names))),
  Random: ours(({ Random }, names) => new Random(names)),
  WeightedRandom: ours(({ WeightedRandom }, names) => new WeightedRandom(weighted(names))),
  LeastConnections: ours(({ LeastConnections }, names) => new LeastConnections(names)),
  NginxLeastConnections: ours(({ NginxLeastConnections }, names) => new NginxLeastConnections(names)),
  LeastOutstanding: ours(({ LeastOutstanding }, names) => new LeastOutstanding(names)),
  PowerOfTwoChoices: ours(({ PowerOfTwoChoices }, names) => new PowerOfTwoChoices(names)),
  PeakEwma: ours(({ PeakEwma }, names) => new PeakEwma(names)),
  /** Isolates the cost of the strategy from that of the system clock, which it reads twice per request. */
  'PeakEwma, idle clock': ours(({ PeakEwma }, names) => {
    let now = 0;
    return new PeakEwma(names, { now: () => (now += 0.25) });
  }),
  LatencyQuantile: ours(({ LatencyQuantile }, names) => new LatencyQuantile(names)),
  ConsistentHashing: async (names) => {
    const { ConsistentHashing } = await import('quorate/balancer');
    const balancer = new ConsistentHashing<string>(names, { key: (key) => key });
    return (key) => balancer.pick(key);
  },
  NginxIpHash: async (names) => {
    const { NginxIpHash } = await import('quorate/balancer');
    let next = 0;
    const balancer = new NginxIpHash<number>(names, { address: (i) => clients[i & (KEYS - 1)] });
    return () => balancer.pick(next++);
  },
  'load-balancers P2cBalancer': async (names) => {
    const { P2cBalancer } = await import('load-balancers');
    const balancer = new P2cBalancer(names.length);
    return () => noLease(names[balancer.pick()]);
  },
  'load-balancers RandomBalancer': async (names) => {
    const { RandomBalancer } = await import('load-balancers');
    const balancer = new RandomBalancer(names.length);
    return () => noLease(names[balancer.pick()]);
  },
  'moleculer RoundRobin': moleculer('RoundRobin'),
  'moleculer Random': moleculer('Random'),
  'moleculer Shard': moleculer('Shard'),
  'undici BalancedPool': undici,
};

/** Assigns the weights 1 to 4 cyclically. */
function weighted(names: readonly string[]): [string, number][] {
  return names.map((name, i) => [name, 1 + (i % 4)]);
}

type BalancerFactory = (balancers: typeof Balancers, names: readonly string[]) => { pick(): Lease };

function ours(make: BalancerFactory): PickerFactory {
  return async (names) => {
    const balancer = make(await import('quorate/balancer'), names);
    return () => balancer.pick();
  };
}

/** Peer libraries do not track completion, so they have no lease. */
function noLease(chosen: unknown): null {
  keep(chosen);
  return null;
}

/** A Moleculer strategy on a broker that is never started. It receives the endpoint list on every call. */
function moleculer(name: 'RoundRobin' | 'Random' | 'Shard'): PickerFactory {
  return async (names) => {
    const { default: library } = await import('moleculer');
    const broker = new library.ServiceBroker({ logger: false });
    const strategy = new library.Strategies[name](broker.registry, broker, { shardKey: 'key' });
    const endpoints = names.map((id) => ({ id }) as never);
    const context = { params: { key: '' } };
    return (key) => {
      context.params.key = key;
      return noLease(strategy.select(endpoints, context as never));
    };
  };
}

/** Measures `BalancedPool` up to the choice of an upstream. The upstreams accept requests and do nothing. */
async function undici(names: readonly string[]): Promise<Pick> {
  const { BalancedPool, Pool } = await import('undici');
  class IdlePool extends Pool {
    override dispatch(): boolean {
      keep(this);
      return true;
    }
  }
  const origins = names.map((name) => `http://${name}`);
  const pool = new BalancedPool(origins, { factory: (origin) => new IdlePool(origin) });
  const options = { path: '/', method: 'GET' } as const;
  return () => {
    pool.dispatch(options, {});
    return null;
  };
}

/** Keeps two requests per node in flight. Before each new request, a randomly chosen request completes. */
class Requests {
  readonly #pick: Pick;
  readonly #open: (Lease | null)[];
  readonly #ends: Uint16Array;
  #count = 0;

  constructor(pick: Pick, nodes: number) {
    this.#pick = pick;
    this.#open = Array.from({ length: PER_NODE * nodes }, (_, i) => pick(keys[i]!));
    const random = seededRandom(nodes);
    this.#ends = Uint16Array.from({ length: KEYS }, () => random() * PER_NODE * nodes);
  }

  run(count: number): void {
    const open = this.#open;
    const ends = this.#ends;
    const pick = this.#pick;
    for (const last = this.#count + count; this.#count < last; this.#count++) {
      const i = this.#count & (KEYS - 1);
      const ended = ends[i]!;
      open[ended]?.done();
      open[ended] = pick(keys[i]!);
    }
  }

  /** Like `run`, but completes requests in a batch first, then times only the picks. Returns milliseconds. */
  picks(count: number): number {
    const open = this.#open;
    const ends = this.#ends;
    const pick = this.#pick;
    const first = this.#count & (KEYS - 1); // a multiple of the count
    this.#count += count;
    for (let i = first; i < first + count; i++) open[ends[i]!]?.done(); // completing a lease twice has no effect
    const began = performance.now();
    for (let i = first; i < first + count; i++) open[ends[i]!] = pick(keys[i]!);
    return performance.now() - began;
  }
}

const requestsByNodeCount = new Map<number, Requests>();

answer(async ({ subject, part, nodes, seconds }: Question): Promise<number> => {
  let requests = requestsByNodeCount.get(nodes);
  if (requests === undefined) {
    const names = Array.from({ length: nodes }, (_, i) => `10.0.${i >> 8}.${i & 255}:8080`);
    requests = new Requests(await factories[subject]!(names), nodes);
    requestsByNodeCount.set(nodes, requests);
    timeRequests(requests, WARM_UP_SECONDS); // JIT warm-up
  }
  timeRequests(requests, seconds / 4); // warm the CPU caches, which other processes have used since the last round
  return part === 'pick' ? timePicks(requests, nodes, seconds) : timeRequests(requests, seconds);
});

/** Returns nanoseconds per pick. */
function timePicks(requests: Requests, nodes: number, seconds: number): number {
  const end = performance.now() + seconds * 1000;
  const batch = nodes < 64 ? 8 : 64; // a small share of the in-flight requests, but enough to time
  let elapsed = 0;
  let count = 0;
  for (; performance.now() < end; count += batch) elapsed += requests.picks(batch);
  return (elapsed * 1e6) / count;
}

/** Returns CPU nanoseconds per request, including garbage collection. Wall time would depend on other processes. */
function timeRequests(requests: Requests, seconds: number): number {
  const end = performance.now() + seconds * 1000;
  const before = process.cpuUsage();
  let count = 0;
  for (; performance.now() < end; count += 1024) requests.run(1024);
  const { user, system } = process.cpuUsage(before);
  return ((user + system) * 1000) / count;
}
