import { describe, expect, it } from 'vitest';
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
