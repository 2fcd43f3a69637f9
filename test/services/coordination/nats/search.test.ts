import { describe, expect, it } from 'vitest';
import { lastBefore } from '../../../../src/services/coordination/nats/search.ts';

async function search(sequences: readonly number[], before: number) {
  let requests = 0;
  const next = async (from: number) => {
    requests++;
    const sequence = sequences.find((each) => each >= from);
    return sequence === undefined ? null : { sequence };
  };
  const found = await lastBefore(next, before);
  return { found: found && found.sequence, requests };
}

describe('lastBefore', () => {
  it('finds the preceding message for every subset of nine sequence numbers', async () => {
    for (let bits = 0; bits < 512; bits++) {
      const earlier = [1, 2, 3, 4, 5, 6, 7, 8, 9].filter((n) => (bits >> (n - 1)) & 1);
      expect((await search([...earlier, 10], 10)).found).toBe(earlier.at(-1) ?? null);
    }
  });

  it('needs no more requests when the queue is ten times as long', async () => {
    const cost = async (length: number) =>
      (
        await search(
          Array.from({ length }, (_, n) => 3 * n + 3),
          3 * length,
        )
      ).requests;
    expect(await cost(1000)).toBe(await cost(100));
  });

  it('returns `undefined` if the server has not yet seen the starting sequence number', async () => {
    for (const seen of [[], [1], [1, 2, 3]]) expect((await search(seen, 10)).found).toBeUndefined();
  });
});
