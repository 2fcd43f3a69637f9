import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { Fifo } from '../../src/quorum/hints.ts';

it('Fifo behaves like an array used with `push` and `shift`', async () => {
  await fc.assert(
    fc.property(fc.array(fc.boolean(), { maxLength: 60 }), (pushes) => {
      const fifo = new Fifo<number>();
      const plain: number[] = [];
      for (const [value, isPush] of pushes.entries()) {
        if (isPush) {
          fifo.push(value);
          plain.push(value);
        } else if (plain.length > 0) {
          expect(fifo.first).toBe(plain.shift());
          fifo.removeFirst();
        }
        expect([fifo.length, fifo.toArray()]).toEqual([plain.length, plain]);
      }
    }),
  );
});

it('Fifo compacts its array only occasionally, not on every removal', () => {
  const fifo = new Fifo<number>();
  for (let value = 0; value < 10_000; value++) fifo.push(value);
  const splice = vi.spyOn(Array.prototype, 'splice');
  for (let value = 0; value < 10_000; value++) fifo.removeFirst();
  const moves = splice.mock.calls.length;
  splice.mockRestore();
  expect(moves).toBeLessThan(20);
});
