import { Socket } from 'node:net';
import { unlessAborted } from '../../../src/core/waiting/index.ts';
import * as strategies from '../../../src/entries/balancer.ts';
import * as layers from '../../../src/entries/balancer/layers.ts';
import { hmacSigner, tcpProxy } from '../../../src/entries/balancer/node.ts';
import type { Row, RowFixture, Tables, WaitCheck } from '../table.ts';

const { RoundRobin } = strategies;
const make = (): strategies.RoundRobin => new RoundRobin();
const key = (): string => 'a';

/** A row for a class whose options are its second constructor argument. */
const classRow = (Class: new (first: never, options: never) => unknown, first: () => unknown, options = {}): Row => ({
  make: (more) => new Class(first() as never, { ...options, ...more } as never),
});
const strategy = (Class: Parameters<typeof classRow>[0], options = {}): Row => classRow(Class, () => ['a'], options);
const layer = (Class: Parameters<typeof classRow>[0], options = {}): Row => classRow(Class, make, options);
const grouped = (Class: new (options: never) => unknown, options: () => object): Row => ({
  make: (more) => new Class({ make, ...options(), ...more } as never),
});

/** Connection limits with one server that is at capacity. */
function saturatedLimits({ clock, keep }: RowFixture): { limits: layers.ConnectionLimits; answer: () => void } {
  const limits = keep(new layers.ConnectionLimits(make(), { maxPerNode: 1, clock }));
  limits.add('a');
  return { limits, answer: limits.pick().done };
}

const blockedAcquire = (
  wrap: (limits: layers.ConnectionLimits) => Pick<layers.ConnectionLimits, 'acquire'>,
): WaitCheck => ({
  timesOut: 'timeout',
  prepare(fixture) {
    const { limits, answer } = saturatedLimits(fixture);
    return { call: (options) => wrap(limits).acquire(undefined, options), answer };
  },
});

/** Waits until its signal aborts. */
const hang: layers.Send<never> = (_, { signal }) => unlessAborted(new Promise<never>(() => {}), signal);

async function* invalidEndpoints(): AsyncGenerator<string[]> {
  yield ['a b'];
}

export default {
  'quorate/balancer': {
    plain: `AgentWeights EndpointsRefusedError LeastConnections NginxLeastConnections NoNodeError SmoothWeightedRoundRobin
      clientNetwork cookieKey parseAgentReport parseProxyHeader rdpCookie replaceNodes trustedProxies urlParameter`,
    rows: {
      ConsistentHashing: strategy(strategies.ConsistentHashing, { key }),
      EarliestDeadlineFirst: strategy(strategies.EarliestDeadlineFirst),
      LatencyQuantile: strategy(strategies.LatencyQuantile),
      LeastOutstanding: strategy(strategies.LeastOutstanding),
      NginxIpHash: strategy(strategies.NginxIpHash, { address: key }),
      PeakEwma: strategy(strategies.PeakEwma),
      PowerOfTwoChoices: strategy(strategies.PowerOfTwoChoices),
      Random: strategy(strategies.Random),
      ReportedWeights: layer(strategies.ReportedWeights),
      RoundRobin: strategy(RoundRobin),
      StaticRoundRobin: strategy(strategies.StaticRoundRobin),
      WeightedRandom: strategy(strategies.WeightedRandom),
      clientAddress: { make: (more) => strategies.clientAddress({}, { trusted: () => false, ...more }) },
      deterministicAperture: {
        make: (more) => strategies.deterministicAperture(['a'], { client: 0, clients: 1, ...more }),
      },
      headerKey: { make: (more) => strategies.headerKey('host', more) },
      uriKey: { make: (more) => strategies.uriKey(more) },
      followEndpoints: {
        make: (more) => strategies.followEndpoints(make(), invalidEndpoints(), { onError() {}, ...more }),
        fails: (options) => strategies.followEndpoints(make(), invalidEndpoints(), options),
        waits: { call: 'it runs in the background for the life of a program, and must not keep the process alive' },
      },
    },
  },
  'quorate/balancer/layers': {
    plain: `Layer LayerOrderError SessionUnavailableError pickExcept`,
    rows: {
      Backups: grouped(layers.Backups, () => ({ isBackup: () => false })),
      ConnectionLimits: {
        ...layer(layers.ConnectionLimits, { maxPerNode: 1 }),
        waits: { acquire: blockedAcquire((limits) => limits) },
      },
      CookieSessions: {
        ...layer(layers.CookieSessions, { name: 'server' }),
        waits: { acquire: blockedAcquire((limits) => new layers.CookieSessions(limits, { name: 'server' })) },
      },
      HealthGate: layer(layers.HealthGate),
      OutlierEjection: layer(layers.OutlierEjection),
      PreferLocal: grouped(layers.PreferLocal, () => ({ zone: 'a', zoneOf: key })),
      PriorityLevels: grouped(layers.PriorityLevels, () => ({ priorityOf: () => 0 })),
      SessionTable: layer(layers.SessionTable, { key }),
      SlowStart: { make: (more) => new layers.SlowStart(new strategies.EarliestDeadlineFirst(), more) },
      TwoLevels: grouped(layers.TwoLevels, () => ({ groups: make(), groupOf: key })),
      priorityLoads: { make: (more) => layers.priorityLoads([1], more) },
      retrying: {
        waits: {
          call: { prepare: () => ({ call: (options) => layers.retrying(new RoundRobin(['a']), hang, options) }) },
        },
      },
      hedged: {
        waits: {
          call: {
            prepare: () => ({
              call: (options) =>
                layers.hedged(new RoundRobin(['a']), hang, { idempotent: true, delayMs: 1, ...options }),
            }),
          },
        },
      },
    },
  },
  'quorate/balancer/node': {
    plain: ``,
    rows: {
      hmacSigner: { make: (more) => hmacSigner('x'.repeat(32), more) },
      tcpProxy: {
        make: (more) => tcpProxy({ servers: [], ...more }),
        fails: (options, { keep }) => keep(tcpProxy({ servers: [], ...options } as never))(new Socket()),
      },
    },
  },
} satisfies Tables;
