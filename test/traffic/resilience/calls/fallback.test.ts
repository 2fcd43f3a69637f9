import { describe, expect, it } from 'vitest';
import { InvalidOptionError, OverloadedError } from 'quorate/core';
import { Fallback } from 'quorate/resilience';

const fail = (error: Error) => (): Promise<string> => Promise.reject(error);

describe('Fallback', () => {
  it('calls `use` when a call fails, and `useWhenRefused` when it is refused', async () => {
    const fallback = new Fallback({ use: (error) => `stored, ${String(error)}`, useWhenRefused: () => 'busy' });
    expect(await fallback.run(() => 'new')).toBe('new');
    expect(await fallback.run(fail(new Error('no')))).toBe('stored, Error: no');
    expect(await fallback.run(fail(new OverloadedError('it', 1)))).toBe('busy');
    expect(fallback.status()).toEqual({ used: 2, inFlight: 0 });
  });

  it('does not mask an InvalidOptionError', async () => {
    const fallback = new Fallback({ use: () => 'stored' });
    await expect(fallback.run(fail(new InvalidOptionError('x', 1, 'a text')))).rejects.toThrow('x is 1');
  });

  it('is not used if the caller aborts while the task runs', async () => {
    const caller = new AbortController();
    const result = new Fallback({ use: () => 'stored' }).run(fail(new Error('enough')), { signal: caller.signal });
    caller.abort();
    await expect(result).rejects.toThrow('enough');
  });

  it('is not used if the signal is already aborted', async () => {
    const signal = AbortSignal.abort(new Error('enough'));
    await expect(new Fallback({ use: () => 'stored' }).run(() => 'new', { signal })).rejects.toThrow('enough');
  });

  it.each([
    ['a value', { use: (): string => 'stored' }],
    ['a promise', { use: (): Promise<string> => Promise.resolve('stored') }],
    ['a value, whatever maxConcurrent is', { use: (): string => 'stored', maxConcurrent: 1 }],
  ])('serves 500 callers that fail together when `use` returns %s', async (_, options) => {
    const [fallback, load] = [new Fallback<string>(options), fail(new Error('down'))()];
    const results = await Promise.all(Array.from({ length: 500 }, () => fallback.run(() => load)));
    expect(new Set(results)).toEqual(new Set(['stored']));
  });

  it('runs at most `maxConcurrent` fallbacks at a time', async () => {
    const fallback = new Fallback({ use: () => new Promise<string>(() => {}), maxConcurrent: 1 });
    void fallback.run(fail(new Error('first')));
    await Promise.resolve();
    await expect(fallback.run(fail(new Error('second')))).rejects.toThrow('second');
  });
});

it('`applies` selects which errors trigger the fallback', async () => {
  const fallback = new Fallback({ use: () => 'stored', applies: (error) => error instanceof InvalidOptionError });
  expect(await fallback.run(fail(new InvalidOptionError('a', 1, '2')))).toBe('stored');
  await expect(fallback.run(fail(new Error('no')))).rejects.toThrow('no');
});
