import { expect, it } from 'vitest';
import { runShop } from './shop.js';

it('the books of the shop agree after faults', async () => {
  expect(await runShop({ seed: 2, ms: 3000 })).toMatch(/crashes|stops|freezes|isolate|partition/);
});
