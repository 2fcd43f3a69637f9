import { expect, it, onTestFinished } from 'vitest';
import { isQuorateError } from '../../../src/entries/core.ts';
import type { ReplicaRouter } from '../../../src/entries/replicas.ts';
import type { Database } from '../../../src/entries/sql.ts';
import { Relay } from '../../support/relay.ts';
import {
  find,
  insert,
  newId,
  REPLICAS_ONLY,
  statusOf,
  untilRoles,
  writeNote,
  type RealCluster,
} from './real-cluster.ts';

/** Defines the tests shared by all three database engines, which run while `a` is the primary. */
export function testReads(cluster: RealCluster): void {
  it('finds the primary as an ordinary user, and reads there unless a read opts in', async () => {
    const router = await cluster.open({ servers: cluster.databases('cab') });
    await untilRoles(router, { a: 'primary', b: 'replica', c: 'replica' });
    expect(await router.read(find(await writeNote(router)))).toEqual({ server: 'a', isThere: true });
  });

  it('reads stale rows without a session token, and falls back to the primary when given a token', async () => {
    const router = await cluster.open();
    await untilRoles(router, { b: 'replica', c: 'replica' });
    await cluster.holdBack('b', 'c');
    const session = router.session();
    const id = await writeNote(router, session);
    expect(await router.read(find(id), { session: router.session() })).toMatchObject({ isThere: false });
    expect(await router.read(find(id), { session })).toEqual({ server: 'a', isThere: true });
  });

  it('avoids a lagging replica when given a session token from another router', async () => {
    const writer = await cluster.open({ servers: cluster.databases('abc', 'app', 1) });
    const reader = await cluster.open({ servers: cluster.databases('abc', 'app', 1), ...REPLICAS_ONLY });
    await cluster.holdBack('b');
    for (let round = 0; round < 10; round++) {
      const session = writer.session();
      const id = await writeNote(writer, session);
      expect(await reader.read(find(id), { session: reader.session(session.token) })).toEqual({
        server: 'c',
        isThere: true,
      });
    }
  });

  it('captures the token after the commit, since an earlier token would not cover the row', async () => {
    const router = await cluster.open({ servers: cluster.databases('ab'), ...REPLICAS_ONLY });
    const [early, session, id] = [router.session(), router.session(), newId()];
    await router.write(
      async (query) => {
        await insert(id)(query);
        await router.noteWrite(early);
        expect(await router.read(find(id), { session: early })).toEqual({ server: 'b', isThere: false });
        await cluster.holdBack('b');
      },
      { session },
    );
    await expect(router.read(find(id), { session, timeoutMs: 100 })).rejects.toMatchObject({ code: 'replica-behind' });
    await cluster.set.b.resume();
    expect(await router.read(find(id), { session })).toEqual({ server: 'b', isThere: true });
  });

  it('treats an idle replica as fresh and a disconnected replica as behind', async () => {
    const { a, b } = cluster.set;
    const router = await cluster.open({ servers: cluster.databases('ab'), ...REPLICAS_ONLY });
    expect(await router.read(find(await writeNote(router)), { maxAgeMs: 0 })).toEqual({ server: 'b', isThere: true });
    await expect.poll(() => statusOf(router, 'b').lagMs).toBe(0);
    await b.cut();
    onTestFinished(() => b.follow(a));
    const id = await writeNote(router);
    await expect.poll(() => statusOf(router, 'b').lagMs).toBeGreaterThan(100);
    await expect(router.read(find(id), { maxAgeMs: 50, timeoutMs: 50 })).rejects.toMatchObject({
      code: 'replica-behind',
    });
    expect(await router.read(find(id), { maxAgeMs: 600_000 })).toEqual({ server: 'b', isThere: false });
  });

  it('treats no replica as fresh while the primary is unresponsive, and recovers afterwards', async () => {
    const relay = await Relay.open(cluster.set.a.server.port);
    onTestFinished(() => relay.close());
    const servers = { a: cluster.connect(relay.port), ...cluster.databases('b') };
    const router = await cluster.open({ servers, pollTimeoutMs: 500, ...REPLICAS_ONLY });
    relay.stall();
    await expect.poll(() => statusOf(router, 'a').problem).toMatch(/had no answer/);
    await expect(router.read(find(0), { maxAgeMs: 100, timeoutMs: 50 })).rejects.toMatchObject({
      code: 'replica-behind',
    });
    relay.resume();
    expect(await router.read(find(0), { maxAgeMs: 100 })).toEqual({ server: 'b', isThere: true });
  });

  it("keeps a session's reads monotonic even when the last poll of its replica is outdated", async () => {
    const router = await cluster.open({ pollMs: 600_000, waitMs: 0 });
    await cluster.holdBack('b');
    const id = await writeNote(router);
    await expect.poll(() => cluster.set.c.run(`SELECT id FROM notes WHERE id = ${id}`)).toHaveLength(1);
    for (let round = 0; round < 20; round++) {
      const session = router.session();
      const first = await router.read(find(id), { session });
      const second = await router.read(find(id), { session });
      expect([first.isThere, second.isThere]).not.toEqual([true, false]);
    }
  });

  it('refuses a read that writes on a replica, and keeps using the replica', async () => {
    const router = await cluster.open({ servers: cluster.databases('ab'), ...REPLICAS_ONLY });
    await expect(router.read(insert(newId()), { maxAgeMs: 60_000 })).rejects.toMatchObject({ code: 'read-only' });
    expect(statusOf(router, 'b').role).toBe('replica');
  });

  it('refuses a writable server that is named as a replica', async () => {
    await expect(cluster.open({ replicaOnly: ['a'] })).rejects.toThrow('a takes writes, though it is in replicaOnly');
  });

  it('preserves read-your-writes when the position of a committed write cannot be read', async () => {
    const relay = await Relay.open(cluster.set.a.server.port);
    onTestFinished(() => relay.close());
    const router = await cluster.open({
      monitors: { a: cluster.connect(relay.port) },
      pollTimeoutMs: 500,
      ...REPLICAS_ONLY,
    });
    await cluster.holdBack('b');
    const [session, id] = [router.session(), newId()];
    await router.write((query) => (relay.stall(), insert(id)(query)), { session });
    expect(session.token).toContain('db.w.');
    relay.resume();
    expect(await router.read(find(id), { session })).toEqual({ server: 'c', isThere: true });
  });
}

const READS = process.env['TEST_LOAD'] === 'full' ? 10_000 : 400;
const CLIENTS = 8;

/**
 * Runs clients that read back each of their writes, alternating between two routers, and calls `promote` halfway.
 * Returns the counts of outcomes. A client whose session is lost starts a new session.
 */
async function readOwnWrites(routers: readonly ReplicaRouter[], promote: () => Promise<void>) {
  const seen = { reads: 0, stale: 0, lost: 0, failedWrites: 0, by: {} as Record<string, number> };
  let promoted: Promise<void> | undefined;
  let isPromoted = false;
  const client = async (): Promise<void> => {
    let token = '';
    for (let round = 0; seen.reads < READS; round++) {
      const [writer, reader] = [routers[round % 2]!, routers[(round + 1) % 2]!];
      try {
        const written = writer.session(token);
        const id = await writeNote(writer, written);
        const session = reader.session(written.token);
        const { server, isThere } = await reader.read(find(id), { session });
        token = session.token;
        const key = `${server} ${isPromoted ? 'after' : 'before'}`;
        seen.by[key] = (seen.by[key] ?? 0) + 1;
        seen.stale += Number(!isThere);
        if (++seen.reads >= READS / 2) promoted ??= promote().then(() => void (isPromoted = true));
        if (seen.reads >= READS * 0.75) await promoted;
      } catch (error) {
        if (isQuorateError(error, 'session-lost')) [token, seen.lost] = ['', seen.lost + 1];
        else if (isQuorateError(error, 'commit-unknown') || isQuorateError(error, 'database-unavailable'))
          seen.failedWrites++;
        else throw error;
      }
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, client));
  if (READS === 10_000) console.log(JSON.stringify(seen));
  return seen;
}

/**
 * Defines a test that kills `a` under load and fails over to `b`. `c` is never ahead of `b`, and follows it afterwards.
 */
export function testPromotion(
  cluster: RealCluster,
  databases: () => Record<string, Database>,
  kill: NodeJS.Signals,
): void {
  it('guarantees read-your-writes on replicas and across a promotion', { timeout: 900_000 }, async () => {
    const { a, b, c } = cluster.set;
    const routers = [
      await cluster.open({ servers: databases(), ...REPLICAS_ONLY }),
      await cluster.open({ servers: databases(), ...REPLICAS_ONLY }),
    ];
    const seen = await readOwnWrites(routers, async () => {
      await c.cut();
      const id = newId();
      await a.run(`INSERT INTO notes VALUES (${id})`);
      await expect.poll(() => b.run(`SELECT id FROM notes WHERE id = ${id}`), { interval: 5 }).toHaveLength(1);
      await b.cut(); // writes acknowledged from now on are lost
      a.server.process.kill(kill);
      await b.promote();
      await c.follow(b);
    });
    expect(seen.stale).toBe(0);
    expect(seen.by).toHaveProperty('c after');
    expect(routers[0]!.status()).toMatchObject({ primary: 'b', failovers: 1 });
  });
}
