import { unlessAborted } from '../../src/core/waiting/index.ts';
import type { CoordinationStore } from '../../src/entries/coordination.ts';
import { ClosedError, type Clock } from '../../src/entries/core.ts';
import { Owners } from '../services/coordination/owners.ts';

/** A store whose `get` has no answer until the store closes. */
export function silentStore(clock: Clock): CoordinationStore {
  const closed = new AbortController();
  return new Owners().open({
    clock,
    get: () => unlessAborted(new Promise<never>(() => {}), closed.signal),
    close: async () => closed.abort(new ClosedError('the engine')),
  });
}
