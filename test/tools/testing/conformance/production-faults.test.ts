import { describe, expect, it } from 'vitest';
import { createStore, type EngineSession, type StoreEngine } from '../../../../src/entries/coordination.js';
import { systemClock } from '../../../../src/entries/core.js';
import { productionCases, type DisruptedPlace } from '../../../../src/entries/testing.js';
import { MemoryEngine } from '../../../../src/services/coordination/memory-engine.js';
import { clientOf } from '../../../services/coordination/owners.js';
import { failureOf } from './run-cases.js';

const quiet = { onError: () => {} };

/** The sessions of the exposed client end early, and it does not hear of it. */
function endingSessions(changes: Partial<StoreEngine> = {}): DisruptedPlace {
  const engine = new MemoryEngine(systemClock);
  const sessions: EngineSession[] = [];
  const open = (more: Partial<StoreEngine> = {}) =>
    createStore({ ...clientOf(engine, systemClock), ...changes, ...more }, quiet);
  const openSession = async (ttlMs: number) => sessions[sessions.push(await engine.openSession(ttlMs)) - 1]!;
  return {
    open: () => open(),
    openExposed: () => open({ openSession }),
    disrupt: () => sessions[0]!.end(),
    remove: () => engine.close(),
  };
}

describe('the cases for stores in production', () => {
  const name = 'keeps its promises when a local agent leaves';

  it('are only those of the conditions that are given', () => {
    expect(productionCases({ leavingAgent: endingSessions }).map((one) => one.name)).toEqual([name]);
  });

  it('find a lock that has two owners', async () => {
    const cases = productionCases({ leavingAgent: endingSessions, ttlMs: 60_000 });
    expect(await failureOf(cases, name)).toContain('validUntil of the old owner');
  });

  it('accept two owners where caps say so', async () => {
    const caps = { ...new MemoryEngine(systemClock).caps, keepsTtl: false };
    const [one] = productionCases({ leavingAgent: () => endingSessions({ caps }), ttlMs: 60_000 });
    await expect(one!.run()).resolves.toBeUndefined();
  });

  it('find a cluster that changes its name in a failover', async () => {
    const caps = { ...new MemoryEngine(systemClock).caps, keepsTtl: false };
    const killedLeader = (): DisruptedPlace => {
      const place = endingSessions({ caps, cluster: 'first' });
      const renamed = async () => Object.defineProperty(await place.open(), 'cluster', { value: 'second' });
      return { ...place, open: renamed };
    };
    const cases = productionCases({ killedLeader, ttlMs: 60_000 });
    expect(await failureOf(cases, 'keeps its promises when the leader is killed')).toContain('the same cluster');
  });

  it('find a task whose cost follows the length of its queue', async () => {
    const load = () => {
      const engine = new MemoryEngine(systemClock);
      let requests = 0;
      async function list(prefix: string) {
        const listing = await engine.list(prefix);
        requests += listing.entries.length;
        return listing;
      }
      const open = () => createStore({ ...clientOf(engine, systemClock), list }, quiet);
      return { open, requests: () => requests, remove: () => engine.close() };
    };
    const cases = productionCases({ load, tasks: 200 });
    expect(await failureOf(cases, 'runs a task at the same cost in a queue of ten times the length')).toContain(
      'a task',
    );
  });
});
