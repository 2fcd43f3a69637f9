import { describe, expect, it } from 'vitest';
import { createStore, type EngineSession, type StoreEngine } from '../../../../src/entries/coordination.ts';
import { systemClock, type Clock } from '../../../../src/entries/core.ts';
import { productionCases, type DisruptedPlace } from '../../../../src/entries/testing.ts';
import { MemoryEngine } from '../../../../src/services/coordination/memory-engine.ts';
import { clientOf } from '../../../services/coordination/owners.ts';
import { failureOf } from './run-cases.ts';

const quiet = { onError: () => {} };

/** A fixture whose `disrupt` ends the exposed client's session early, without notifying that client. */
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

describe('productionCases', () => {
  const name = 'keeps its promises when a local agent leaves';

  it('returns only the cases for the configured conditions', () => {
    expect(productionCases({ leavingAgent: endingSessions }).map((one) => one.name)).toEqual([name]);
  });

  it('passes an engine that backs off on its clock, as after a transaction conflict', async () => {
    const engine = new MemoryEngine(systemClock);
    function open(clock: Clock = systemClock) {
      async function openSession(ttlMs: number) {
        await new Promise<void>((resolve) => clock.after(2, resolve));
        return engine.openSession(ttlMs);
      }
      return createStore({ ...clientOf(engine, clock), openSession }, quiet);
    }
    const [one] = productionCases({ operatorSettings: () => ({ open, remove: () => engine.close() }), ttlMs: 2000 });
    await expect(one!.run()).resolves.toBeUndefined();
  });

  it('detects a lock that has two owners', async () => {
    const cases = productionCases({ leavingAgent: endingSessions, ttlMs: 60_000 });
    expect(await failureOf(cases, name)).toContain('validUntil of the old owner');
  });

  it('allows two owners when `caps.keepsTtl` is false', async () => {
    const caps = { ...new MemoryEngine(systemClock).caps, keepsTtl: false };
    const [one] = productionCases({ leavingAgent: () => endingSessions({ caps }), ttlMs: 60_000 });
    await expect(one!.run()).resolves.toBeUndefined();
  });

  it('detects a cluster that changes its name during a failover', async () => {
    const caps = { ...new MemoryEngine(systemClock).caps, keepsTtl: false };
    const killedLeader = (): DisruptedPlace => {
      const fixture = endingSessions({ caps, cluster: 'first' });
      const renamed = async () => Object.defineProperty(await fixture.open(), 'cluster', { value: 'second' });
      return { ...fixture, open: renamed };
    };
    const cases = productionCases({ killedLeader, ttlMs: 60_000 });
    expect(await failureOf(cases, 'keeps its promises when the leader is killed')).toContain('the same cluster');
  });

  it('detects a task whose cost grows with the length of its queue', async () => {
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
