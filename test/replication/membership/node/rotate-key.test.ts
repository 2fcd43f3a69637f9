import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../../src/entries/core.ts';
import { handleKeyQueries, rotateKey } from '../../../../src/replication/membership/node/rotate-key.ts';

/** Fakes a group whose keyring has two old keys. Member b misses query number `missed`. */
function group(missed = 0) {
  const calls: string[] = [];
  const keyring = {
    add: (secret: string) => (calls.push(`add ${secret}`), 'new'),
    use: vi.fn((id: string) => calls.push(`use ${id}`)),
    remove: (id: string) => calls.push(`remove ${id}`),
    status: () => ['old', 'new', 'older'].map((id) => ({ id })),
  };
  const handlers = new Map<string, (value: unknown) => unknown>();
  const given: object[] = [];
  const query = async (name: string, value: unknown, options: object) => ({
    answers: new Map([['a', handlers.get(name)?.(value)]]),
    missing: given.push(options) === missed ? ['b'] : [],
  });
  const membership = { answer: handlers.set.bind(handlers), query } as never;
  handleKeyQueries(membership, keyring as never);
  return { calls, keyring, given, rotate: (options = {}) => rotateKey(membership, keyring as never, 's', options) };
}
const STEPS = ['add s', 'add s', 'use new', 'remove old', 'remove older'];

it("key rotation passes the caller's options to each step: add, make primary, remove old keys", async () => {
  const { rotate, calls, given } = group();
  const options = { timeoutMs: 7, signal: new AbortController().signal };
  expect(await rotate(options)).toEqual({ id: 'new', isDone: true, missing: [] });
  expect(calls).toEqual(STEPS);
  expect(given).toEqual([options, options, options]);
});

it.each([
  [1, 2],
  [2, 3],
  [3, 5],
])('key rotation stops when a member misses step %i', async (missed, count) => {
  const { rotate, calls } = group(missed);
  expect(await rotate()).toEqual({ id: 'new', isDone: false, missing: ['b'] });
  expect(calls).toEqual(STEPS.slice(0, count));
});

it('key rotation removes no old key when a member cannot use the new key', async () => {
  const { rotate, calls, keyring } = group();
  keyring.use.mockImplementation(() => {
    throw new QuorateError('not-found', 'no such key');
  });
  expect(await rotate()).toMatchObject({ isDone: false, missing: ['a'] });
  expect(calls).toEqual(STEPS.slice(0, 2));
});

it('key rotation stops before using the new key if a member rejects that key', async () => {
  const query = vi.fn().mockResolvedValue({ answers: new Map([['b', false]]), missing: [] });
  const rotation = await rotateKey({ query } as never, { add: () => 'id' } as never, 'secret');
  expect([rotation, query.mock.calls.length]).toEqual([{ id: 'id', isDone: false, missing: ['b'] }, 1]);
});
