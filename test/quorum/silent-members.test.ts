import { describe, expect, it } from 'vitest';
import { gather, majority, readRepair, readWriteCounts, sloppyQuorum } from 'quorate/quorum';
import { VirtualClock } from 'quorate/testing';

const homes = majority([...'abc']);

/** Members that answer after the given time, fail after a negative time, or are silent without one. */
function members(delays: Record<string, number>) {
  const clock = new VirtualClock();
  const sent: { member: string; signal: AbortSignal; hintFor: string | null; at: number }[] = [];
  const request = (member: string, signal: AbortSignal, hintFor: string | null = null) =>
    new Promise<{ member: string }>((resolve, reject) => {
      sent.push({ member, signal, hintFor, at: clock.now() });
      const ms = delays[member];
      if (ms !== undefined) clock.after(Math.abs(ms), () => (ms < 0 ? reject(new Error('down')) : resolve({ member })));
    });
  return {
    clock,
    request,
    finish: async <T>(call: Promise<T>) => (await Promise.all([call, clock.run(10_000)]))[0],
    hints: () =>
      sent.filter(({ hintFor }) => hintFor).map(({ member, hintFor, at }) => `${member} for ${hintFor} at ${at}`),
    open: () => sent.filter(({ signal }) => !signal.aborted).map(({ member }) => member),
  };
}

describe('sloppyQuorum', () => {
  it('contacts the next fallback for an unresponsive home node after half of the remaining time', async () => {
    const { clock, request, finish, hints } = members({ a: 1, b: 1, y: 1 });
    await finish(sloppyQuorum(request, homes, { fallbacks: [...'xyz'], clock }));
    expect(hints()).toEqual(['x for c at 2500', 'y for c at 3750']);
  });

  it.each([
    ['are silent', {}],
    ['have failed meanwhile', { b: -110, c: -110 }],
  ])('reuses a fallback once its slow home node responds, if the other home nodes %s', async (_, others) => {
    const { clock, request, finish, hints, open } = members({ a: 120, x: 5, ...others });
    const { yes } = await finish(
      sloppyQuorum(request, homes, { fallbacks: ['x'], hedgeAfterMs: 100, stopRest: true, clock }),
    );
    expect(hints()).toEqual(['x for a at 100', 'x for b at 120']);
    expect([[...yes.values()].map(({ by }) => by), open()]).toEqual([[...'ax'], [...'ax']]);
  });

  it('does not let one fallback stand in for two unresponsive home nodes', async () => {
    const { clock, request, finish } = members({ x: 5 });
    await expect(finish(sloppyQuorum(request, homes, { fallbacks: ['x'], clock }))).rejects.toMatchObject({
      code: 'quorum-not-reached',
    });
  });

  it('aborts the request to a slow home node whose response is not part of the result', async () => {
    const { clock, request, finish, open } = members({ a: 1, b: 1, c: 200, x: 5 });
    await finish(sloppyQuorum(request, homes, { fallbacks: ['x'], hedgeAfterMs: 100, clock }));
    expect(open()).toEqual([...'abx']);
  });
});

describe('readRepair', () => {
  function read(delays: Record<string, number>, options: { first?: string[] } = {}) {
    const { clock, request, finish, open } = members(delays);
    const write = (member: string) => new Promise((resolve) => member in delays && resolve(null));
    const systems = readWriteCounts([...'abcdefg'], { read: 3, write: 5 });
    const compare = (x: { member: string }, y: { member: string }) =>
      Number(x.member === 'd') - Number(y.member === 'd');
    return { open, result: finish(readRepair({ systems, read: request, write, compare, clock, ...options })) };
  }

  it.each([{}, { first: [...'abc'] }])(
    'succeeds despite two unresponsive members, and aborts every read except the returned read (%j)',
    async (options) => {
      const { result, open } = read({ c: 1, d: 2, e: 3, f: 9, g: 9 }, options);
      expect([(await result).value.member, open()]).toEqual(['d', ['d']]);
    },
  );

  it('aborts all reads if they reach no quorum', async () => {
    const { result, open } = read({ c: 1, d: 2 });
    await expect(result).rejects.toMatchObject({ code: 'quorum-not-reached' });
    expect(open()).toEqual([]);
  });

  it('aborts all reads if the write-back fails', async () => {
    const { result, open } = read({ c: 1, d: 2, e: 3 });
    await expect(result).rejects.toMatchObject({ code: 'quorum-not-reached' });
    expect(open()).toEqual([]);
  });
});

it.each([true, false])(
  '`gather` does not abort a request whose accepted response is an object (`stopRest`: %s)',
  async (stopRest) => {
    const { clock, request, finish, open } = members({ a: 1, b: 1 });
    await finish(gather(request, homes, { stopRest, clock }));
    expect(open()).toEqual([...'ab']);
  },
);
