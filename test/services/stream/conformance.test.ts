import { describe, expect, it } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import type { StreamEngine } from '../../../src/entries/stream.ts';
import { streamEngineCases, VirtualClock } from '../../../src/entries/testing.ts';
import { memoryStore } from '../../../src/entries/coordination.ts';
import { MemoryStreamEngine } from '../../../src/services/stream/memory.ts';
import { overlay } from '../../support/engine-world.ts';
import { failureOf, runCases } from '../../tools/testing/conformance/run-cases.ts';
import { drive } from '../jobs/drive.ts';

type Flaw = (engine: StreamEngine) => Partial<StreamEngine>;

function casesOf(flaw: Flaw = () => ({})) {
  const clock = new VirtualClock(0, 1.8e12);
  const place = () => {
    const engine: StreamEngine = new MemoryStreamEngine(clock, memoryStore({ clock }));
    return { open: () => overlay(engine, flaw(engine)) };
  };
  return streamEngineCases({ place, clock }).map(({ name, run }) => ({ name, run: () => drive(clock, run(), 20) }));
}

describe('MemoryStreamEngine', () => runCases(casesOf()));

const FLAWS: readonly (readonly [string, RegExp, Flaw])[] = [
  [
    'silently skips trimmed records',
    /behind the trim/,
    (m) => ({ read: async (s, p, from) => m.read(s, p, Math.max(from, (await m.bounds(s))[p]!.start)) }),
  ],
  [
    'ignores the expected version',
    /another version/,
    (m) => ({
      append: (s, all) =>
        m.append(
          s,
          all.map((one) => ({ ...one, expected: null })),
        ),
    }),
  ],
  [
    'checks the version non-atomically',
    /race for one version/,
    (m) => ({
      async append(s, [one]) {
        const { version } = await m.readKey(s, { partition: 0, key: 'k', afterVersion: 0 });
        if (one!.expected !== null && one!.expected !== version) return [{ refused: new QuorateError('conflict', '') }];
        return m.append(s, [{ ...one!, expected: null }]);
      },
    }),
  ],
  [
    'uses the stream name as its id',
    /made again/,
    (m) => ({ open: (definition) => m.open({ ...definition, id: definition.name }) }),
  ],
  [
    'ignores case in stream names',
    /like names/,
    (m) => ({ open: (given) => m.open({ ...given, name: given.name.toLowerCase() }) }),
  ],
  ['erases nothing', /erased key/, () => ({ erase: async () => {} })],
  ['never sweeps', /maxAgeMs drops/, () => ({ sweep: async () => false })],
  ['wakes watchers only once', /wakes the readers/, () => ({ watch: (_, wake) => (wake(null), () => {}) })],
  ['ignores seeks', /a seek begins/, (m) => ({ groups: { ...m.groups, seek: async () => {} } })],
];

it.each(FLAWS)('the conformance suite catches an engine that %s', async (_, pattern, flaw) => {
  const cases = casesOf(flaw);
  const { name } = cases.find(({ name }) => pattern.test(name))!;
  expect(await failureOf(cases, name)).not.toMatch(/never settled/);
});
