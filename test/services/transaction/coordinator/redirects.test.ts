import { expect, it, vi } from 'vitest';
import { saga, type Step } from '../../../../src/entries/transaction.ts';
import { Scene } from './scene.ts';

it('a coordinator warns of a step whose response came through a redirect', async () => {
  const scene = new Scene();
  const log = vi.fn();
  const response = Object.defineProperty(new Response(), 'redirected', { value: true });
  const order = saga('order', async (step: Step) => void (await step('book', () => response)));
  await scene.settle(scene.open([order], { log }).run(order, 't1'));
  expect(log).toHaveBeenCalledWith('warn', expect.stringContaining('followed a redirect'), expect.anything());
});
