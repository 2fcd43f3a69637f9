import * as quorum from 'quorate/quorum';
import * as analysis from 'quorate/quorum/analysis';
import { untyped, type Mistake, type Mistakes } from '../mistake.ts';

const { committedIndex, gather, Hints, majority, reached, readRepair, sloppyQuorum } = quorum;
const members = ['a', 'b', 'c'];
const system = majority(members);
const nothing = untyped(undefined);
const promise = untyped(Promise.resolve(1));
const noReturn = untyped(() => {});
const stored = async () => 'stored';
const http = (status: number) => async () => new Response(null, { status });

/** The final numbers of yes, no and unknown members. */
async function counts(call: Promise<quorum.Gathered<unknown>>): Promise<number[]> {
  const { settled } = await call.catch((error: quorum.QuorumNotReachedError) => error);
  const { yes, no, unknown } = await settled;
  return [yes.size, no.size, unknown.size];
}

function requestMistakes(
  ask: (...given: Parameters<typeof gather<unknown>>) => Promise<quorum.Gathered<unknown>>,
): Mistake[] {
  const judged = (accepts: () => unknown) => counts(ask(stored, system, { accepts: untyped(accepts) }));
  return [
    ...[undefined, null, 0, '', NaN, false, true, 1, 'OK'].flatMap((verdict): Mistake[] => {
      const gives = verdict ? [3, 0, 0] : [0, 3, 0];
      return [
        [`accepts returns "${String(verdict)}"`, () => judged(() => verdict), { gives }],
        [`accepts resolves with "${String(verdict)}"`, () => judged(async () => verdict), { gives }],
      ];
    }),
    ['accepts rejects', () => judged(() => Promise.reject(new Error('no JSON'))), { gives: [0, 0, 3] }],
    [
      'accepts never settles',
      () => counts(ask(stored, system, { accepts: () => new Promise(() => {}), timeoutMs: 1 })),
      { gives: [0, 0, 3] },
    ],
    ['status 204', () => counts(ask(http(204), system)), { gives: [3, 0, 0] }],
    ['status 429', () => counts(ask(http(429), system)), { gives: [0, 3, 0] }],
    ['status 401', () => counts(ask(http(401), system)), { gives: [0, 3, 0] }],
    ['status 403', () => counts(ask(http(403), system)), { gives: [0, 3, 0] }],
    ['status 404', () => counts(ask(http(404), system)), { gives: [0, 3, 0] }],
    ['status 413', () => counts(ask(http(413), system)), { gives: [0, 3, 0] }],
    ['status 302', () => counts(ask(http(302), system)), { gives: [0, 0, 3] }],
    ['status 500', () => counts(ask(http(500), system)), { gives: [0, 0, 3] }],
    [
      'status 500 allowed by accepts()',
      () => counts(ask(http(500), system, { accepts: () => true })),
      { gives: [3, 0, 0] },
    ],
    [
      'a request that returns its error',
      () => counts(ask(async () => new Error('down'), system)),
      { gives: [0, 0, 3] },
    ],
    ['a promise as the request', () => ask(promise, system), { refused: 'request is' }],
    ['no members', () => ask(stored, majority([])), { refused: 'without members' }],
    ['an empty group as one choice', () => counts(ask(stored, quorum.or(system, majority([])))), { gives: [0, 0, 0] }],
    [
      'an empty group in a joint system',
      () => counts(ask(stored, quorum.joint(system, majority([])))),
      { gives: [3, 0, 0] },
    ],
    ['a string as a time', () => ask(stored, system, { timeoutMs: untyped('5') }), { refused: 'timeoutMs is' }],
  ];
}

function valueMistakes(highest: typeof reached, missing: number): Mistake[] {
  const of = (...values: unknown[]) => highest(system, untyped(values));
  return [
    ...[undefined, null, NaN].flatMap((none): Mistake[] => [
      [`${String(none)} for two members`, () => of(none, 9, none), { gives: missing }],
      [`${String(none)} for one member`, () => of(7, none, 9), { gives: 7 }],
    ]),
    ['digits', () => of('9', '10', '100'), { refused: 'value of a' }],
    ['a promise', () => of(1, 2, promise), { refused: 'value of c' }],
  ];
}

function repair(options: Partial<quorum.ReadRepairOptions<number>>) {
  const read = async (member: string) => members.indexOf(member);
  return readRepair({
    systems: { read: system, write: system },
    read,
    write: stored,
    compare: (a, b) => a - b,
    ...options,
  });
}

async function hintsLeft(deliver: () => Promise<unknown>): Promise<number> {
  const hints = new Hints({ entries: [1, 2, 3].map((value) => ['a', value] as const) });
  await hints.handOff('a', deliver).catch(() => {});
  return hints.status().hints;
}

function sample(write: analysis.Distribution): analysis.Staleness {
  const delays = { ...analysis.yammer(), write };
  return analysis.sampleStaleness({ members: 3, read: 1, write: 1, trials: 3, random: () => 0.5, delays });
}

export default {
  gather: requestMistakes(gather),
  sloppyQuorum: requestMistakes((request, homes, options) =>
    sloppyQuorum(request, homes, { ...options, fallbacks: ['x'] }),
  ),
  readRepair: [
    ['a write with status 500', () => repair({ write: http(500) }), { refused: 'write was answered' }],
    ['a write with status 422', () => repair({ write: http(422) }), { refused: 'write was answered' }],
    ['a write that returns its error', () => repair({ write: async () => new Error('full') }), { refused: 'full' }],
    ['no read', () => repair({ read: nothing }), { refused: 'read is' }],
    ['an async compare', () => repair({ compare: () => promise }), { refused: 'compare' }],
    ['a compare that returns NaN', () => repair({ compare: () => NaN }), { refused: 'compare' }],
  ],
  Hints: [
    ['a delivery with status 500', () => hintsLeft(http(500)), { gives: 3 }],
    ['a delivery with status 404', () => hintsLeft(http(404)), { gives: 3 }],
    ['a delivery that returns its error', () => hintsLeft(async () => new Error('down')), { gives: 3 }],
    ['a delivery with status 401', () => hintsLeft(http(401)), { gives: 3 }],
  ],
  committedIndex: valueMistakes(committedIndex, 0),
  reached: [...valueMistakes(reached, -Infinity)],
  tally: [
    ['a promise as a vote', () => quorum.tally(system, { a: promise }), { refused: 'vote of a' }],
    ['no votes', () => quorum.tally(system, { a: nothing, b: nothing }), { gives: 'pending' }],
  ],
  isQuorum: [
    ['a Map', () => quorum.isQuorum(system, untyped(new Map([['a', 1]]))), { refused: 'map.keys()' }],
    ['promises', () => quorum.isQuorum(system, [promise]), { refused: 'member of set' }],
  ],
  majoritySize: [
    ['a list', () => quorum.majoritySize(untyped(members)), { refused: 'size is' }],
    ['undefined', () => quorum.majoritySize(nothing), { refused: 'size is' }],
    ['digits', () => quorum.majoritySize(untyped('5')), { refused: 'size is' }],
  ],
  systems: [
    ['majority of a string', () => majority(untyped('abc')), { refused: 'members' }],
    ['choose with a string', () => quorum.choose(untyped('2'), ...members), { refused: 'threshold is' }],
    ['and of undefined', () => quorum.and('a', nothing), { refused: 'member is' }],
    ['joint of a promise', () => quorum.joint(system, promise), { refused: 'member is' }],
    ['or() without members', () => quorum.or(), { refused: 'parts is' }],
    ['dual() of an empty system', () => quorum.dual(majority([])), { refused: 'system is' }],
    ['weighted with a string', () => quorum.weighted({ a: untyped('2') }), { refused: 'weight of a' }],
    [
      'hierarchical with NaN',
      () => quorum.hierarchical([{ a: 1 }, { b: NaN }, { c: NaN }]),
      { refused: 'weight of b' },
    ],
    ...(['grid', 'wall', 'readWriteGrid', 'tree', 'hierarchical', 'fastPaxos'] as const).map((name): Mistake => [
      `${name} without members`,
      () => quorum[name]([]),
      { refused: 'at least' },
    ]),
    ['masking without faults', () => quorum.masking(members, nothing), { refused: 'faults is' }],
    ['dissemination with NaN', () => quorum.dissemination(members, NaN), { refused: 'faults is' }],
    [
      'readWriteCounts with NaN',
      () => quorum.readWriteCounts(members, { read: NaN, write: 2 }),
      { refused: 'read is' },
    ],
  ],
  analysis: [
    ['no set for a latency', () => analysis.quorumLatencyMs(system, nothing, {}), { refused: 'set is' }],
    [
      'random that returns undefined',
      () => analysis.uniformStrategy({ system }).pickRead(noReturn),
      { refused: 'result of random' },
    ],
    ['an async delay', () => sample(() => promise), { refused: 'delays.write' }],
    ['no time for visibility', () => sample(() => 1).visibleProbability(nothing), { refused: 'afterMs is' }],
    ['exponential of NaN', () => analysis.exponential(NaN), { refused: 'rate is' }],
    ['pareto without a shape', () => analysis.pareto(1, nothing), { refused: 'shape is' }],
    ['an empty mixture', () => analysis.mixture([]), { refused: 'parts is' }],
  ],
} satisfies Mistakes;
