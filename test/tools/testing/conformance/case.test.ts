import { describe, expect, it } from 'vitest';
import { ClosedError, TimeoutError } from '../../../../src/entries/core.ts';
import { ConformanceError, rejects, throws } from '../../../../src/tools/testing/conformance/case.ts';

const closed = new ClosedError('the journal');
const throwing = (error: Error) => (): never => {
  throw error;
};

describe.each<[string, (call: () => unknown) => Promise<void>]>([
  ['a thrown code', (call) => Promise.resolve().then(() => throws('append', 'closed', call))],
  ['a rejection with a code', (call) => rejects('append', 'closed', () => Promise.resolve().then(call))],
  ['a rejection with a given error', (call) => rejects('append', closed, () => Promise.resolve().then(call))],
])('a case that expects %s', (_, check) => {
  it('passes when the expected error is thrown', async () => {
    await expect(check(throwing(closed))).resolves.toBeUndefined();
  });

  it.each([
    ['an error with a different code', throwing(new TimeoutError('append', 1))],
    ['a plain error with the same code', throwing(Object.assign(new Error(closed.message), { code: 'closed' }))],
    ['an error that is returned instead of thrown', () => closed],
  ])('fails for %s', async (_, call) => {
    await expect(check(call)).rejects.toBeInstanceOf(ConformanceError);
  });
});

it('`rejects` fails when the thrown error is a copy rather than the expected instance', async () => {
  const copy = new ClosedError('the journal');
  await expect(rejects('append', closed, () => Promise.reject(copy))).rejects.toBeInstanceOf(ConformanceError);
});
