import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { InvalidOptionError, MalformedError, seededRandom } from 'quorate/core';
import { answerComparison, beginComparison, RangeSet, type ComparisonOptions } from 'quorate/merge/ranges';
import { budget, isThorough } from '../../../support/budget.ts';

type Versions = ReadonlyMap<string, string>;

function setOf(versions: Versions): RangeSet {
  const set = new RangeSet();
  for (const [key, version] of versions) set.set(key, version);
  return set;
}

interface Outcome {
  /** For each side, the keys that the other side needs. */
  readonly keys: readonly [readonly string[], readonly string[]];
  readonly messages: number;
  readonly bytes: number;
}

/** Runs a comparison between two sets. `between` is called before each reply. */
function compare(a: RangeSet, b: RangeSet, options: ComparisonOptions = {}, between = (): void => {}): Outcome {
  const keys: [string[], string[]] = [[], []];
  let [messages, bytes] = [0, 0];
  let message: Uint8Array | null = beginComparison(a, options);
  while (message !== null) {
    between();
    expect(message.length).toBeLessThanOrEqual(options.maxBytes ?? 60_000);
    bytes += message.length;
    const side = ++messages % 2; // b replies first
    const answer = answerComparison([a, b][side]!, message, options);
    expect(answer.keys.length).toBeLessThanOrEqual(options.maxKeys ?? 1000);
    keys[side]!.push(...answer.keys);
    message = answer.reply;
  }
  return { keys, messages, bytes };
}

/** Reference implementation: the keys of `a` that `b` lacks or has at another version. */
const missing = (a: Versions, b: Versions): string[] =>
  [...a].flatMap(([key, version]) => (b.get(key) === version ? [] : [key])).sort();

/** Generates short similar keys, long keys and non-Latin keys. */
const keys = fc.oneof(
  fc.string({ maxLength: 4, unit: fc.constantFrom('a', 'b', '\0') }),
  fc.nat(2000).map((n) => `${'long'.repeat(120)}${n}`),
  fc.nat(2000).map((n) => `\u4e2d${n}`),
);
const entries = fc.array(fc.tuple(keys, fc.constantFrom('1', '2')), { maxLength: 400, size: 'max' });

describe('a range comparison', () => {
  it.each([{}, { maxBytes: 8192 }, { maxKeys: 7 }])(
    'finds all keys in which two sets differ, with %j',
    async (options) => {
      let differences = 0;
      await fc.assert(
        fc.property(entries, entries, entries, (both, one, two) => {
          const [a, b] = [new Map([...both, ...one]), new Map([...both, ...two])];
          const found = compare(setOf(a), setOf(b), options);
          expect([...new Set(found.keys[0])].sort()).toEqual(missing(a, b));
          expect([...new Set(found.keys[1])].sort()).toEqual(missing(b, a));
          differences += found.keys[0].length;
        }),
        { numRuns: budget(4, 500) },
      );
      expect(differences).toBeGreaterThan(budget(100, 1000));
    },
  );

  it('finds a difference and terminates even while both sets change', () => {
    const random = seededRandom(1);
    const draw = (): string => `key ${Math.floor(random() * 100_000)}`;
    const [a, b] = [new RangeSet(), new RangeSet()];
    for (let i = 0; i < 5000; i++) {
      const key = draw();
      for (const set of [a, b]) set.set(key, '');
    }
    a.set('steady', 'new');
    const change = (): void => {
      for (let i = 0; i < 50; i++) [a, b][i % 2]!.set(draw(), '');
    };
    const { keys: found, messages } = compare(a, b, {}, change);
    expect(found[0]).toContain('steady');
    expect(messages).toBeLessThan(30);
  });

  it('stops replying at message 1000, even if the sets still differ', () => {
    const first = beginComparison(setOf(new Map([['a', '1']])));
    const other = setOf(new Map([['b', '1']]));
    expect(answerComparison(other, first).reply).not.toBeNull();
    const last = Uint8Array.of(1, 0xe8, 0x07, ...first.subarray(2)); // the first message, renumbered as 1000
    expect(answerComparison(other, last).reply).toBeNull();
  });

  it('notices two keys that have swapped their versions', () => {
    const one = new Map([
      ['a', 'x'],
      ['b', 'y'],
    ]);
    const two = new Map([
      ['a', 'y'],
      ['b', 'x'],
    ]);
    expect(compare(setOf(one), setOf(two)).keys[0]).toEqual(['a', 'b']);
  });
});

describe.runIf(isThorough)('the cost of a comparison of 100,000 ids of 32 bytes', () => {
  const random = seededRandom(1);
  const id = (): string => Array.from({ length: 32 }, () => String.fromCharCode(Math.floor(random() * 256))).join('');
  const [a, b] = [new RangeSet(), new RangeSet()];
  let differences = 0;

  // The figures are negentropy's. Each test allows 1.5 times as much.
  it.each([
    [0, 1, 356],
    [1, 4, 1800],
    [100, 6, 110_000],
    [1000, 14, 764_000],
  ])("with %i differences, stays within 1.5 times negentropy's %i messages and %i bytes", (count, messages, bytes) => {
    while (a.size < 100_000) {
      const key = id();
      for (const set of [a, b]) set.set(key, '');
    }
    while (differences < count) [a, b][differences++ % 2]!.set(id(), '');
    const found = compare(a, b);
    expect(found.keys[0].length + found.keys[1].length).toBe(count);
    expect(found.messages).toBeLessThanOrEqual(1.5 * messages);
    expect(found.bytes).toBeLessThanOrEqual(1.5 * bytes);
  });
});

describe('a range comparison message', () => {
  const set = setOf(new Map(Array.from({ length: 2000 }, (_, i) => [`key ${i}`, 'a'])));
  const other = setOf(new Map(Array.from({ length: 2000 }, (_, i) => [`key ${i}`, i % 9 === 0 ? 'b' : 'a'])));

  it('causes only a `MalformedError` or a bounded reply when corrupted', async () => {
    const messages = [beginComparison(set)];
    for (let i = 0; i < 4; i++) {
      const { reply } = answerComparison(i % 2 === 0 ? other : set, messages.at(-1)!);
      if (reply !== null) messages.push(reply);
    }
    const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 });
    let refused = 0;
    await fc.assert(
      fc.property(fc.constantFrom(...messages), damage, fc.nat(), (message, changes, end) => {
        const damaged = message.slice(0, end % 3 === 0 ? end % message.length : message.length);
        for (const [at, byte] of changes) if (damaged.length > 0) damaged[at % damaged.length] = byte;
        try {
          const { keys: found, reply } = answerComparison(set, damaged);
          expect(found.length).toBeLessThanOrEqual(1000);
          expect(reply?.length ?? 0).toBeLessThanOrEqual(60_000);
        } catch (error) {
          expect(error).toBeInstanceOf(MalformedError);
          refused++;
        }
      }),
      { numRuns: budget(60, 20_000) },
    );
    expect(refused).toBeGreaterThan(budget(25, 10_000));
  });

  it.each([
    ['', 'nothing'],
    ['0200', 'a later version'],
    ['0100000000000000', 'a range behind the last one'],
    ['0100000402ffffffffffff0f', 'a list that is longer than the message'],
    ['0100000461620002610000', 'ranges out of order'],
  ])('is rejected as malformed: %s (%s)', (hex) => {
    const message = Uint8Array.from(Buffer.from(hex, 'hex'));
    expect(() => answerComparison(set, message)).toThrow(MalformedError);
  });

  it('cannot be created with too small a `maxBytes` or `maxKeys`', () => {
    expect(() => beginComparison(set, { maxBytes: 100 })).toThrow(InvalidOptionError);
    expect(() => answerComparison(set, beginComparison(set), { maxKeys: 0 })).toThrow(InvalidOptionError);
  });
});

it('a range comparison finds all differences when the ranges do not fit into one message', () => {
  // Neighbours share a long prefix, so the bounds of ranges are long.
  const names = Array.from({ length: 600 }, (_, at) => `${at % 60}${'\u4e2d'.repeat(200)}${at}`);
  const a = new Map(names.map((name) => [name, '1']));
  const b = new Map(names.map((name, at) => [name, at % 7 === 0 ? '2' : '1']));
  const found = compare(setOf(a), setOf(b), { maxBytes: 8192 });
  for (const side of found.keys) expect([...new Set(side)].sort()).toEqual(missing(a, b));
});

it('a range comparison rejects a key that is too long for a message', () => {
  const set = new RangeSet();
  set.set('x'.repeat(512), '1');
  expect(() => set.set('x'.repeat(513), '1')).toThrow(InvalidOptionError);
});
