import { describe, expect, it } from 'vitest';
import { InvalidOptionError, OverloadedError } from '../../src/entries/core.ts';
import { Hints } from '../../src/entries/quorum.ts';

/** Delivers into a list; the delivery of `failAt` rejects. */
function receiver(failAt?: number): { readonly got: number[]; deliver: (value: number) => Promise<void> } {
  const got: number[] = [];
  const deliver = async (value: number): Promise<void> => {
    if (value === failAt) throw new Error(`no ${value}`);
    got.push(value);
  };
  return { got, deliver };
}

describe('Hints', () => {
  it('hands off the hints for one member in order, and keeps the hints for other members', async () => {
    const hints = new Hints<number>();
    for (const value of [1, 2, 3]) hints.add('a', value);
    hints.add('b', 9);
    const { got, deliver } = receiver();
    expect(await hints.handOff('a', deliver)).toBe(3);
    expect(got).toEqual([1, 2, 3]);
    expect(hints.status()).toEqual({ hints: 1, perMember: new Map([['b', 1]]) });
    expect(await hints.handOff('a', deliver)).toBe(0);
    expect(await hints.handOff('nobody', deliver)).toBe(0);
  });

  it('keeps a hint whose delivery returns a response with status 503', async () => {
    const hints = new Hints<number>();
    hints.add('a', 1);
    const handOff = hints.handOff('a', async () => new Response(null, { status: 503 }));
    await expect(handOff).rejects.toMatchObject({ code: 'not-received' });
    expect(hints.status().hints).toBe(1);
  });

  it('stops at the first failed delivery, keeping that hint and all later hints', async () => {
    const hints = new Hints<number>();
    for (const value of [1, 2, 3]) hints.add('a', value);
    const first = receiver(2);
    await expect(hints.handOff('a', first.deliver)).rejects.toThrow('no 2');
    expect([first.got, hints.entries()]).toEqual([
      [1],
      [
        ['a', 2],
        ['a', 3],
      ],
    ]);
    const second = receiver();
    expect([await hints.handOff('a', second.deliver), second.got]).toEqual([2, [2, 3]]);
    const broken = (): never => {
      throw new Error('at once');
    };
    hints.add('a', 4);
    await expect(hints.handOff('a', broken)).rejects.toThrow('at once');
    expect(hints.status().hints).toBe(1);
  });

  it('removes a hint only after delivery, and also delivers hints added during the handoff', async () => {
    const hints = new Hints<number>();
    hints.add('a', 1);
    const seen: number[] = [];
    await hints.handOff('a', async (value) => {
      await Promise.resolve();
      if (value < 3) hints.add('a', value + 1);
      seen.push(hints.status().hints);
    });
    expect([seen, hints.status().hints]).toEqual([[2, 2, 1], 0]);
  });

  it('allows one handoff per member at a time, but concurrent handoffs to different members', async () => {
    const hints = new Hints<number>({
      entries: [
        ['a', 1],
        ['b', 2],
      ],
    });
    let release = (): void => {};
    const blocked = hints.handOff('a', () => new Promise<void>((resolve) => (release = resolve)));
    const { got, deliver } = receiver();
    const again = hints.handOff('a', deliver);
    await expect(again).rejects.toThrow(OverloadedError);
    await expect(again).rejects.toThrow('hand-offs to a reached its limit of 1');
    expect(await hints.handOff('b', deliver)).toBe(1);
    release();
    expect(await blocked).toBe(1);
    hints.add('a', 3);
    expect([await hints.handOff('a', deliver), got]).toEqual([1, [2, 3]]);
  });

  it('stops between two deliveries when it is aborted', async () => {
    const hints = new Hints<number>({
      entries: [
        ['a', 1],
        ['a', 2],
      ],
    });
    const controller = new AbortController();
    const deliver = async (_: number, signal: AbortSignal | undefined): Promise<void> => {
      expect(signal).toBe(controller.signal);
      controller.abort('enough');
    };
    await expect(hints.handOff('a', deliver, { signal: controller.signal })).rejects.toBe('enough');
    expect(hints.entries()).toEqual([['a', 2]]);
    await expect(hints.handOff('a', deliver, { signal: controller.signal })).rejects.toBe('enough');
    expect(hints.status().hints).toBe(1);
  });

  it('enforces `maxHints` and `maxHintsPerMember`', async () => {
    const hints = new Hints<number>({ maxHints: 3, maxHintsPerMember: 2 });
    hints.add('a', 1);
    hints.add('a', 2);
    expect(() => hints.add('a', 3)).toThrow('the number of hints for a reached its limit of 2; try again later');
    hints.add('b', 4);
    expect(() => hints.add('c', 5)).toThrow('the number of hints reached its limit of 3; try again later');
    expect(() => hints.add('c', 5)).toThrow(OverloadedError);
    expect(hints.status()).toEqual({
      hints: 3,
      perMember: new Map([
        ['a', 2],
        ['b', 1],
      ]),
    });
    await hints.handOff('a', receiver().deliver);
    hints.add('c', 5);
    expect(hints.entries()).toEqual([
      ['b', 4],
      ['c', 5],
    ]);
  });

  it('defaults `maxHintsPerMember` to half of `maxHints`', () => {
    const hints = new Hints<number>({ maxHints: 5 });
    for (const value of [1, 2, 3]) hints.add('a', value);
    expect(() => hints.add('a', 4)).toThrow('limit of 3');
    const many = new Hints<number>();
    for (let i = 0; i < 5000; i++) many.add('a', i);
    expect(() => many.add('a', 0)).toThrow('limit of 5000');
  });

  it('can be restored from its exported entries', () => {
    const hints = new Hints<number>({
      entries: [
        ['a', 1],
        ['b', 2],
        ['a', 3],
      ],
    });
    const entries = JSON.parse(JSON.stringify(hints.entries()));
    const restored = new Hints<number>({ entries });
    expect(restored.entries()).toEqual([
      ['a', 1],
      ['a', 3],
      ['b', 2],
    ]);
    expect(restored.status()).toEqual(hints.status());
    expect(() => new Hints<number>({ maxHints: 2, entries })).toThrow(OverloadedError);
  });

  it.each([[{ maxHints: 0 }], [{ maxHintsPerMember: 0.5 }], [{ maxHints: Number.NaN }]])('refuses %o', (options) => {
    expect(() => new Hints(options)).toThrow(InvalidOptionError);
  });
});

it('an interrupted handoff frees capacity for exactly the hints that it delivered', async () => {
  const hints = new Hints<number>({ maxHints: 5, maxHintsPerMember: 9 });
  for (let value = 0; value < 5; value++) hints.add('a', value);
  for (const first of [2, 4, 6]) {
    const deliver = (value: number) => (value < first ? Promise.resolve() : Promise.reject(new Error('down')));
    await expect(hints.handOff('a', deliver)).rejects.toThrow('down');
    hints.add('a', first + 3);
    hints.add('a', first + 4);
    expect(() => hints.add('b', 0)).toThrow('the number of hints');
    expect(hints.entries().map(([, value]) => value - first)).toEqual([0, 1, 2, 3, 4]);
  }
});

it('an aborted hand-off waits for its running delivery, so that the next hand-off cannot overtake it', async () => {
  const hints = new Hints<number>({ entries: [1, 2].map((value) => ['a', value]) });
  const controller = new AbortController();
  let finish = (): void => {};
  const running = new Promise<void>((resolve) => (finish = resolve));
  const handOff = hints.handOff('a', () => running, { signal: controller.signal }).catch((error: unknown) => error);
  controller.abort('enough');
  await new Promise(setImmediate);
  await expect(hints.handOff('a', receiver().deliver)).rejects.toMatchObject({ code: 'overloaded' });
  finish();
  expect([await handOff, hints.entries()]).toEqual(['enough', [['a', 2]]]);
});
