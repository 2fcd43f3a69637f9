import { expect, it } from 'vitest';
import { markCall, type BranchContext } from '../../../../src/services/transaction/branch.ts';
import { HeldSlots } from '../../../../src/services/transaction/held/slots.ts';
import { VirtualClock } from '../../../../src/tools/testing/virtual-clock.ts';

const poolOf = (maxOpen: number) => ({ maxOpen, maxHoldMs: 500, lockTimeoutMs: 100 });

function setup() {
  const clock = new VirtualClock();
  /** Requests a slot. Its state is `waiting`, `granted`, or the code of an error. */
  function take(pool: ReturnType<typeof poolOf>, transaction: string, isNewStep = true) {
    const controller = new AbortController();
    const context = { transaction, signal: controller.signal } as BranchContext;
    if (isNewStep) markCall(context, { isFirst: true });
    const slot = { state: 'waiting', release: () => {}, controller };
    const grant = (release: () => void) => Object.assign(slot, { state: 'granted', release });
    const result = HeldSlots.of(clock).take(pool, context);
    if (typeof result === 'function') grant(result);
    else result.then(grant, ({ code }: { code: string }) => (slot.state = code));
    return slot;
  }
  async function statesAfter(ms: number, ...slots: { state: string }[]) {
    await clock.run(ms);
    return slots.map(({ state }) => state);
  }
  return { take, statesAfter };
}

it('up to `maxOpen` slots are granted synchronously, and a call outside a saga is then refused', () => {
  const [{ take }, pool] = [setup(), poolOf(3)];
  for (const id of 'abc') expect(take(pool, id, false).state).toBe('granted');
  expect(() => take(pool, 'd', false)).toThrow(expect.objectContaining({ code: 'overloaded' }));
});

it('a single slot passes to waiting steps in order', async () => {
  const [{ take, statesAfter }, pool] = [setup(), poolOf(1)];
  const [a, b, c] = [take(pool, 'a'), take(pool, 'b'), take(pool, 'c')];
  a.release();
  expect(await statesAfter(1, b, c)).toEqual(['granted', 'waiting']);
  b.release();
  expect(await statesAfter(1, c)).toEqual(['granted']);
});

it('a request waits for `lockTimeoutMs`, or for `maxHoldMs` if its transaction has a slot', async () => {
  const [{ take, statesAfter }, pool] = [setup(), poolOf(2)];
  for (const id of 'ab') take(pool, id);
  const requests = [take(pool, 'c'), take(pool, 'a', false)];
  expect(await statesAfter(99, ...requests)).toEqual(['waiting', 'waiting']);
  expect(await statesAfter(2, ...requests)).toEqual(['overloaded', 'waiting']);
  expect(await statesAfter(400, ...requests)).toEqual(['overloaded', 'overloaded']);
});

it('a request that timed out or was aborted takes no slot later', async () => {
  const [{ take, statesAfter }, pool] = [setup(), poolOf(1)];
  const [a, b, c] = [take(pool, 'a'), take(pool, 'b'), take(pool, 'c')];
  c.controller.abort({ code: 'closed' });
  expect(await statesAfter(101, b, c)).toEqual(['overloaded', 'closed']);
  a.release();
  expect(take(pool, 'd').state).toBe('granted');
});

it.each([
  ['a transaction that has a slot', 'b', true],
  ['a call that cannot wait', 'f', false],
])('while steps wait, the last slot is kept for %s', async (_, transaction, isNewStep) => {
  const [{ take, statesAfter }, pool, other] = [setup(), poolOf(3), poolOf(1)];
  for (const id of 'xy') take(other, id);
  const [a, , , d] = [take(pool, 'a'), take(pool, 'b'), take(pool, 'c'), take(pool, 'd')];
  a.release();
  expect(await statesAfter(1, d, take(pool, 'e'))).toEqual(['waiting', 'waiting']);
  expect(take(pool, transaction, isNewStep).state).toBe('granted');
});

it('steps that wait in one pool do not reserve a slot in another', () => {
  const [{ take }, pool, other] = [setup(), poolOf(2), poolOf(1)];
  for (const id of 'xy') take(other, id);
  for (const id of 'ab') expect(take(pool, id).state).toBe('granted');
});

it('a transaction with a slot in another pool overtakes earlier requests', async () => {
  const [{ take, statesAfter }, pool] = [setup(), poolOf(1)];
  take(poolOf(1), 'c');
  const [a, b, c] = [take(pool, 'a'), take(pool, 'b'), take(pool, 'c')];
  a.release();
  expect(await statesAfter(1, b, c)).toEqual(['waiting', 'granted']);
});

it('a chain of waiting requests fails only when it becomes a deadlock, and only the newest request fails', async () => {
  const [{ take, statesAfter }, x, y, z] = [setup(), poolOf(1), poolOf(1), poolOf(1)];
  const [, , c] = [take(x, 'a'), take(y, 'b'), take(z, 'c')];
  const chain = [take(y, 'a'), take(z, 'b')];
  expect(await statesAfter(1, ...chain)).toEqual(['waiting', 'waiting']);
  expect(await statesAfter(1, ...chain, take(x, 'c'))).toEqual(['waiting', 'waiting', 'lock-timeout']);
  c.release();
  expect(await statesAfter(1, ...chain)).toEqual(['waiting', 'granted']);
});
