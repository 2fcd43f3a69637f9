import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import type { ApiServer } from '../../../examples/kubernetes-store/api-server.ts';
import { cacheEvents } from '../../../examples/kubernetes-store/cache.ts';
import { configMap } from '../../../examples/kubernetes-store/objects.ts';
import {
  judge,
  type Change,
  type Observations,
  type WatchItem,
  type Write,
} from '../../../examples/kubernetes-store/verdict.ts';
import { Watch } from '../../../examples/kubernetes-store/watch.ts';
import { Writers } from '../../../examples/kubernetes-store/writers.ts';

const acknowledged = (step: Write['step'], revision?: number): Write => ({ step, outcome: 'acknowledged', revision });
const unknown = (step: Write['step']): Write => ({ step, outcome: 'unknown' });
const change = (step: Write['step'], revision: number, name = 'x'): Change => ({ name, step, revision });

const TWO_WRITES = [acknowledged(1, 11), acknowledged(2, 12)];
const [FIRST, SECOND] = [change(1, 11), change(2, 12)];

/** Judges a run with one object, one list and one watch. */
function verdictOf(writes: Write[], stored: Change[], received: WatchItem[], more: Partial<Observations> = {}) {
  const [lists, watches] = [new Map([['a list', stored]]), new Map([['it', received]])];
  const verdict = judge({ history: new Map([['x', writes]]), lists, stored, revision: 20, watches, ...more });
  return { ...verdict, kinds: verdict.findings.map(({ kind }) => kind) };
}

describe('the checker of the kubernetes-store example', () => {
  it('reports nothing if every write is stored and every event was received', () => {
    const verdict = verdictOf([...TWO_WRITES, acknowledged('deleted')], [], [FIRST, SECOND, change('deleted', 13)]);
    expect(verdict).toMatchObject({ acknowledged: 3, unknown: 0, eventsExpected: 3, kinds: [] });
  });

  it.each<[string, Write[], Change[], number]>([
    ['a missing object', TWO_WRITES, [], 2],
    ['an object that was rolled back', TWO_WRITES, [FIRST], 1],
    ['a deleted object that reappeared', [...TWO_WRITES, acknowledged('deleted')], [SECOND], 1],
    ['a rolled-back object whose last write has an unknown outcome', [...TWO_WRITES, unknown(3)], [FIRST], 1],
  ])('counts the lost writes of %s', (_, writes, stored, lost) => {
    expect(verdictOf(writes, stored, [], { watches: new Map() }).kinds).toEqual(Array(lost).fill('lost'));
  });

  it('reports a write missing from several lists as one loss, and names those lists', () => {
    const lists = new Map(Object.entries({ a: [FIRST], b: [SECOND], c: [FIRST] }));
    const { findings } = verdictOf(TWO_WRITES, [SECOND], [FIRST, SECOND], { lists });
    expect(findings).toEqual([{ kind: 'lost', text: 'write 2 of x is not in a, c' }]);
  });

  it('reports a write as lost if its content is stored at a different revision', () => {
    expect(verdictOf([acknowledged(1, 11)], [change(1, 15)], [FIRST]).kinds).toEqual(['unexpected', 'lost']);
  });

  it.each<[string, WatchItem[], string[]]>([
    ['a missed event followed by a later event', [SECOND], ['missed']],
    ['reordered events', [SECOND, FIRST], ['outOfOrder']],
    ['a duplicate event', [FIRST, FIRST, SECOND], ['outOfOrder']],
    ['an event that arrives after the bookmark for its revision', [FIRST, { bookmark: 12 }, SECOND], ['outOfOrder']],
    ['a write that took effect twice', [FIRST, SECOND, change(2, 13)], ['unexpected']],
    ["an event whose revision differs from its write's", [FIRST, change(2, 13)], ['unexpected', 'missed']],
    ['an event of an object that was never written', [FIRST, SECOND, change(1, 13, 'y')], ['unexpected']],
  ])('reports %s', (_, received, kinds) => {
    expect(verdictOf(TWO_WRITES, [SECOND], received).kinds).toEqual(kinds);
  });

  describe.each<[string, Write[], Change[], Change[], Change]>([
    ['creation', [unknown(1)], [], [FIRST], FIRST],
    ['update', [acknowledged(1, 11), unknown(2)], [FIRST], [SECOND], SECOND],
    ['deletion', [acknowledged(1, 11), unknown('deleted')], [FIRST], [], change('deleted', 12)],
  ])('a write (%s) with an unknown outcome', (_, writes, before, after, event) => {
    it('accepts the history whether or not the write took effect', () => {
      expect(verdictOf(writes, after, [...before, event])).toMatchObject({ unknown: 1, unknownStored: 1, kinds: [] });
      expect(verdictOf(writes, before, before)).toMatchObject({ unknown: 1, unknownStored: 0, kinds: [] });
    });

    it('reports a missed event if the write took effect but its event never arrived', () => {
      expect(verdictOf(writes, after, before).kinds).toEqual(['missed']);
    });

    it('reports an unexpected event if the write did not take effect', () => {
      expect(verdictOf(writes, before, [...before, event]).kinds).toEqual(['unexpected']);
    });

    it('accepts a write that takes effect after the last list', () => {
      expect(verdictOf(writes, before, [...before, { ...event, revision: 21 }]).kinds).toEqual([]);
    });
  });
});

describe('the watch of the kubernetes-store example', () => {
  it('relists after a 410 error in the stream, and counts the skipped events as missed', async () => {
    const line = (type: string, object: object): Buffer => Buffer.from(`${JSON.stringify({ type, object })}\n`);
    const streams: Record<string, Buffer[]> = {
      10: [line('ADDED', configMap('x', 1, 11)), line('MODIFIED', configMap('x', 2, 12)).subarray(0, -1)],
      11: [line('ERROR', { code: 410 })],
      12: [line('MODIFIED', configMap('x', 3, 13))],
    };
    const api = {
      get: async () => JSON.stringify({ metadata: { resourceVersion: '12' }, items: [configMap('x', 2, 12)] }),
      async open(_: string, path: string) {
        const pieces = streams[path.split('=').at(-1)!] ?? (await new Promise<never>(() => {}));
        return Object.assign(Readable.from(pieces), { statusCode: 200 });
      },
    };
    const watch = new Watch(cacheEvents(api as unknown as ApiServer), 10);
    await expect.poll(() => watch.revision).toBe(13);
    const { findings } = verdictOf([...TWO_WRITES, acknowledged(3, 13)], [change(3, 13)], watch.received);
    expect(findings).toEqual([{ kind: 'missed', text: 'the watch of it never got write 2 of x' }]);
    expect(watch.gaps).toBe(1);
  });
});

describe('the writers of the kubernetes-store example', () => {
  it.each<[string, number | Error, Write[], number]>([
    ['a 500 has an unknown outcome', 500, [unknown(2)], 0],
    ['a lost connection has an unknown outcome', new Error('reset'), [unknown(2)], 0],
    ['a 429 is not recorded as a write', 429, [], 0],
    ['a 409 is reported as a finding', 409, [], 1],
  ])('stops writing to an object after a failure: %s', async (_, failure, rest, findings) => {
    const answers = [201, failure, 200];
    const writers = new Writers({
      async call() {
        const status = answers.shift()!;
        if (status instanceof Error) throw status;
        return { status, text: JSON.stringify(configMap('x', 1, 11)) };
      },
    });
    expect(await writers.live([1, 2, 3])).toEqual([acknowledged(1, 11), ...rest]);
    expect(writers.findings).toHaveLength(findings);
  });
});
