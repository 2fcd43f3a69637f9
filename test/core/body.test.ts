import { expect, it, vi } from 'vitest';
import { readBody } from '../../src/core/body.ts';

it('readBody reads a multi-chunk body whose size equals the limit', async () => {
  const body = new ReadableStream<Uint8Array>({
    start(controller) {
      for (const piece of [[1], [2, 3], [], [4, 5]]) controller.enqueue(Uint8Array.from(piece));
      controller.close();
    },
  });
  expect([...(await readBody(body, 5, ''))]).toEqual([1, 2, 3, 4, 5]);
});

it('readBody cancels an endless body once it exceeds the limit', async () => {
  const cancel = vi.fn();
  const body = new ReadableStream<Uint8Array>({ pull: (controller) => controller.enqueue(new Uint8Array(2)), cancel });
  await expect(readBody(body, 5, 'send less')).rejects.toMatchObject({
    code: 'too-large',
    message: 'the body has more than 5 bytes; send less',
  });
  expect(cancel).toHaveBeenCalledOnce();
});
