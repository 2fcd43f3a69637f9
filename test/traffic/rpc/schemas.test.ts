import { describe, expect, it } from 'vitest';
import { method, type } from 'quorate/rpc';
import { mathScene } from './math-service.ts';

describe('an asynchronous schema', () => {
  it('rejects invalid input with the outcome `failed`, and invalid output with `unknown`', async () => {
    const { time, half } = await mathScene({}, { onError() {} });
    expect(await time.settled(half(4))).toBe(2);
    const details = { issues: [{ message: 'odd', path: ['n'] }] };
    expect(await time.rejection(half(1))).toMatchObject({ code: 'invalid-input', outcome: 'failed', details });
    expect(await time.rejection(half(2))).toMatchObject({ code: 'internal', outcome: 'unknown' });
  });

  it.each([
    [1, 'invalid-input'],
    [2, 'internal'],
  ])('fails a stream when its second item (%d) does not validate', async (second, code) => {
    const { time, halves } = await mathScene({}, { onError() {} });
    const items = halves([4, second]);
    expect(await time.settled(items.next())).toMatchObject({ value: 2 });
    expect(await time.rejection(items.next())).toMatchObject({ code, outcome: 'unknown' });
  });
});

it('an input cannot be declared as a Buffer, since bytes arrive as a Uint8Array', () => {
  const generic = <T>() => method({ input: type<T>(), output: type<T>() });
  const methods = [
    // @ts-expect-error -- a Buffer
    method({ input: type<Buffer>(), stream: 'client' }),
    // @ts-expect-error -- a Buffer in a list
    method({ input: type<{ files: { data?: Buffer }[] }>() }),
    method({ input: type<{ data: Buffer | Uint8Array | string }>() }),
    method({ input: type<{ data: Uint8Array; at: Date }>(), output: type<Buffer>() }),
    generic<string>(),
  ];
  expect(methods.map(({ stream }) => stream)).toEqual(['client', 'none', 'none', 'none', 'none']);
});
