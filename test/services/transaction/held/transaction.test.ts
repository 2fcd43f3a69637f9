import { expect, it } from 'vitest';
import { HeldTransaction } from '../../../../src/services/transaction/held/transaction.ts';
import { MockServer } from '../mock-server.ts';

it('a held transaction votes no once it has begun to roll back', async () => {
  const held = new HeldTransaction(new MockServer('postgres').database, 1000, () => 7);
  await held.result;
  expect(await Promise.all([held.end('abort'), held.vote()])).toEqual(['abort', false]);
});
