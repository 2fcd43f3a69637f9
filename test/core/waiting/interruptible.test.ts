import { expect, it } from 'vitest';
import { Interruptible } from '../../../src/core/waiting/index.ts';

const never = (): Promise<never> => new Promise(() => {});

it('Interruptible.wait passes through results, rejections and synchronous errors', async () => {
  const waiting = new Interruptible();
  expect(await waiting.wait(() => 1)).toBe(1);
  expect(await waiting.wait(() => Promise.resolve(2))).toBe(2);
  await expect(waiting.wait(() => Promise.reject(new Error('late')))).rejects.toThrow('late');
  const throwing = (): never => {
    throw new Error('at once');
  };
  await expect(waiting.wait(throwing)).rejects.toThrow('at once');
});

it('Interruptible.end rejects the pending wait, and prevents new work from starting', async () => {
  const waiting = new Interruptible();
  const open = waiting.wait(never);
  waiting.end(new Error('over'));
  waiting.end(new Error('again'));
  await expect(open).rejects.toThrow('over');
  await expect(waiting.wait(() => expect.unreachable())).rejects.toThrow('over');
});
