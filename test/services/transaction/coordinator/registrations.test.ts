import { expect, it } from 'vitest';
import type { AnySaga } from '../../../../src/services/transaction/coordinator/saga.ts';
import { Registrations } from '../../../../src/services/transaction/coordinator/workers.ts';

const registrationOf = (name: string, version?: number) => ({ definition: { name, options: { version } } as AnySaga });
const [older, newer, refund] = [registrationOf('order', 3), registrationOf('order', 2), registrationOf('refund')];

it('each version of a saga goes to the newest registration that can run it', () => {
  const sagas = new Registrations();
  sagas.add([older, refund]);
  sagas.add([newer]);
  expect(Object.fromEntries(sagas.byName)).toEqual({ order: newer, 'order~v2': newer, 'order~v3': older, refund });
});

it('removing a registration restores the previous one, and leaves a map that is in use unchanged', () => {
  const sagas = new Registrations();
  sagas.add([older, newer, refund]);
  const inUse = sagas.byName;
  sagas.remove([newer, refund]);
  expect([...sagas.byName.values()]).toEqual([older, older, older]);
  expect([sagas.has(older), sagas.has(newer), inUse.get('order')]).toEqual([true, false, newer]);
});
