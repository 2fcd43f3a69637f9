import { sleep } from '../../../src/core/waiting/index.ts';
import { gather, Hints, majority, readRepair, sloppyQuorum, type QuorumOptions } from '../../../src/entries/quorum.ts';
import * as a from '../../../src/entries/quorum/analysis.ts';
import type { Row, Tables } from '../table.ts';

const system = majority(['a', 'b', 'c']);
const COUNTS = { members: 3, read: 1, write: 1 };
const delays = { write: () => 1, acknowledge: () => 1, read: () => 1, respond: () => 1 };

const quorumCallRow = (call: (request: () => Promise<void>, options: QuorumOptions) => Promise<unknown>): Row => ({
  waits: {
    call: {
      timesOut: 'quorum-not-reached',
      prepare({ clock }) {
        const { promise, resolve } = Promise.withResolvers<void>();
        return { call: (options) => call(() => promise, { clock, ...options }), answer: resolve };
      },
    },
  },
});

export default {
  'quorate/quorum': {
    plain: `DisjointQuorumsError MAX_QUORUM_PARTS QuorumNotReachedError and choose committedIndex disjointQuorums
      dissemination dual fastPaxos fastPaxosSizes flexible formatSystem grid hierarchical isQuorum joint
      majority majoritySize masking or reached readWrite readWriteCounts readWriteGrid requireIntersection
      tally tree wall weighted`,
    rows: {
      gather: quorumCallRow((request, options) => gather(request, system, options)),
      readRepair: quorumCallRow((read, options) =>
        readRepair({ systems: { read: system, write: system }, read, write: read, compare: () => 0, ...options }),
      ),
      sloppyQuorum: quorumCallRow((request, options) =>
        sloppyQuorum(request, system, { fallbacks: ['d'], ...options }),
      ),
      Hints: {
        make: (more) => new Hints(more),
        waits: {
          handOff: {
            prepare({ clock }) {
              const hints = new Hints({ entries: [['a', 1]] });
              return { call: (options) => hints.handOff('a', (_, signal) => sleep(clock, Infinity, signal), options) };
            },
          },
        },
      },
    },
  },
  'quorate/quorum/analysis': {
    plain: `NoStrategyError exponential failureProbability linkedInDisk linkedInSsd mixture pareto quorumLatencyMs
      resilience yammer`,
    rows: {
      minimalQuorums: { make: (more) => a.minimalQuorums(system, more) },
      Strategy: { make: (more) => new a.Strategy({ system, reads: [[['a', 'b'], 1]], ...more }) },
      uniformStrategy: { make: (more) => a.uniformStrategy({ system, ...more }) },
      capacity: { make: (more) => a.capacity({ system, ...more }) },
      load: { make: (more) => a.load({ system, ...more }) },
      optimalStrategy: { make: (more) => a.optimalStrategy({ system, ...more }) },
      sampleStaleness: {
        make: (more) => a.sampleStaleness({ ...COUNTS, delays, random: () => 0, trials: 1, ...more }),
      },
      staleProbability: { make: (more) => a.staleProbability({ ...COUNTS, ...more }) },
    },
  },
} satisfies Tables;
