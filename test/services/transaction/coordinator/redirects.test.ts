import { expect, it, vi } from 'vitest';
import { saga, type Step } from '../../../../src/entries/transaction.ts';
import { Scene } from './scene.ts';

it('a step whose response came through a redirect is retried', async () => {
  const scene = new Scene();
  const book = vi
    .fn((): unknown => 'booked')
    .mockReturnValueOnce({ ok: true, redirected: true, url: 'https://a.test' });
  const order = saga('order', (step: Step) => step('book', book));
  await scene.settle(scene.open([order], { log() {} }).run(order, 't1'));
  expect(book).toHaveBeenCalledTimes(2);
});
