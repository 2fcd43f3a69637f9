/**
 * Status page support for locks, elections and service discovery, which it reads from their keys in a coordination
 * store.
 */
import { tryOrUndefined } from '../../../core/callback-results.ts';
import type { Entry } from '../../../services/coordination/entry.ts';
import type { CoordinationStore } from '../../../services/coordination/store.ts';
import type { Part } from '../part.ts';

/** How many entries of each kind are read. */
const MAX_ENTRIES = 1000;

/** The holder of a lock or the winner of an election, and the number of waiters. */
interface LockView {
  /** `locks/NAME`, or `elections/NAME`. */
  readonly name: string;
  /** The holder's `owner` option. */
  readonly owner: string;
  readonly waiting: number;
}

/**
 * Shows the lock holders, election winners and service instances of a store, on any engine:
 * `{ store, locks: coordinationPart(store) }`. Each status read costs three requests to the store, and reads the first
 * 1000 entries of each kind.
 */
export function coordinationPart(store: Pick<CoordinationStore, 'list'>): Part {
  const list = async (prefix: string): Promise<readonly Entry[]> =>
    (await store.list(prefix, { limit: MAX_ENTRIES })).entries;
  return {
    kind: 'coordination',
    async status() {
      const [locks, elections, services] = await Promise.all(['locks/', 'elections/', 'services/'].map(list));
      return { locks: [...lockViewsOf(locks!), ...lockViewsOf(elections!)], services: services!.map(instanceOf) };
    },
  };
}

/**
 * Groups entries by lock. Each holder or waiter has one key under the lock's name, and the oldest key holds the lock.
 */
function lockViewsOf(entries: readonly Entry[]): LockView[] {
  const queues = Map.groupBy(entries, (entry) => entry.key.slice(0, entry.key.lastIndexOf('/')));
  return Array.from(queues, ([name, contenders]) => {
    const holder = contenders.reduce((a, b) => (a.revision < b.revision ? a : b));
    return { name: decodeName(name), owner: holder.text, waiting: contenders.length - 1 };
  });
}

/**
 * Decodes a name. Locks, elections and services percent-encode names in their keys, but a key that was written by hand
 * may not be encoded.
 */
function decodeName(name: string): string {
  return tryOrUndefined(() => decodeURIComponent(name)) ?? name;
}

function instanceOf({ key, text }: Entry): object {
  const service = decodeName(key.split('/')[1]!);
  return tryOrUndefined(() => ({ service, ...(JSON.parse(text) as object) })) ?? { service, text };
}
