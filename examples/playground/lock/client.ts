import { createStore, type CoordinationStore, type EngineSession } from 'quorate/coordination';
import type { PutConditions, PutOptions, Session } from 'quorate/coordination';
import type { Cancel, Clock } from 'quorate/core';

/**
 * Returns a client of a store that runs on a clock of its own. While that clock is paused, the client renews no
 * session, and the store ends the session as a server would.
 */
export function clientOf(server: CoordinationStore, clock: Clock): CoordinationStore {
  const sessions = new Map<string, Session>();

  async function openSession(ttlMs: number): Promise<EngineSession> {
    const session = await server.openSession({ ttlMs });
    sessions.set(session.id, session);
    let cancelExpiry: Cancel | undefined;
    const end = async (): Promise<void> => {
      cancelExpiry?.();
      await session.close();
    };
    const renew = async (): Promise<boolean> => {
      cancelExpiry?.();
      cancelExpiry = server.clock.after(ttlMs, () => void end());
      return !session.signal.aborted;
    };
    await renew();
    return { id: session.id, ttlMs, renew, end };
  }

  const optionsOf = ({ ifRevision, guard, session }: PutConditions): PutOptions => ({
    ...(ifRevision !== undefined && { ifRevision }),
    ...(guard && { guard }),
    ...(session !== undefined && { session: sessions.get(session)! }),
  });

  return createStore({
    name: 'playground',
    caps: { ...server.caps, watch: 'poll' },
    clock,
    openSession,
    get: (key) => server.get(key),
    put: (key, value, conditions) => server.put(key, value, optionsOf(conditions)),
    delete: (key, conditions) => server.delete(key, optionsOf(conditions)),
    list: (prefix) => server.list(prefix),
    untilGone: (key, signal) => server.untilGone(key, { signal }),
    async close() {},
  });
}
