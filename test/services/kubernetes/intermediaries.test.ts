import { describe, expect, it } from 'vitest';
import { refusal, type Answer } from './api-server.js';
import { watch, World } from './world.js';

const page = (status: number): Answer => ({ status, body: '<html>no route</html>' });

describe('admission that changes a Lease', () => {
  const changes = [
    ['holderIdentity', ''],
    ['leaseDurationSeconds', 2],
    ['renewTime', '2001-01-01T00:00:00.000000Z'],
  ] as const;

  it.each(changes)('gives no grant if it sets %s to %j, and leaves the Lease free', async (field, value) => {
    const world = new World();
    world.server.admitted = { [field]: value };
    await expect(world.settled(world.pod('a').mutex().lock())).rejects.toMatchObject({
      code: 'invalid-config',
      message: expect.stringContaining(field),
    });
    await world.run(100);
    expect(world.spec.holderIdentity).toBe('');
  });

  it.each(changes)('ends a grant at the first renewal in which it sets %s to %j', async (field, value) => {
    const world = new World();
    const grant = await world.settled(world.pod('a').mutex().lock());
    world.server.admitted = { [field]: value };
    await world.run(2100);
    expect(grant.signal.reason).toMatchObject({ code: 'session-lost', message: expect.stringContaining(field) });
  });

  it('may make the duration longer', async () => {
    const world = new World();
    const a = world.pod('a');
    world.server.admitted = { leaseDurationSeconds: 60 };
    const grant = await world.settled(a.mutex().lock());
    await world.run(2100);
    await world.settled(grant.release());
    expect([world.spec.holderIdentity, a.errors]).toEqual(['', []]);
  });
});

describe('a proxy that answers in place of the API server', () => {
  it('does not make a Lease look free by a 404', async () => {
    const world = new World();
    const a = world.pod('a');
    a.fateOf = () => ({ answer: page(404) });
    await expect(world.settled(a.mutex().holder())).rejects.toThrow('no route');
  });

  it('does not end a grant by a 404 that passes', async () => {
    const world = new World();
    const a = world.pod('a');
    const grant = await world.settled(a.mutex().lock());
    a.fateOf = ({ at }) => (at < 4000 ? { answer: page(404) } : {});
    await world.run(12_000);
    expect(grant.signal.aborted).toBe(false);
  });

  it.each([page(200), page(403), page(404), page(409), refusal(401, 'Unauthorized')])(
    'does not end a candidate whose first write it answers with $status',
    async (answer) => {
      const world = new World();
      world.server.edit({ holderIdentity: '' });
      const a = world.pod('a');
      a.once('PUT', { answer });
      await world.settled(a.mutex().lock());
      expect(world.spec.holderIdentity).toMatch(/^a_/);
    },
  );
});

describe('an API server that is too busy', () => {
  const busy = (retryAfterSeconds: number): Answer => ({ status: 429, body: { details: { retryAfterSeconds } } });

  describe.each(['campaign', 'observe'])('gets the next read of %s', (call) => {
    it.each([
      ['when it asks for it', 8, 8000],
      ['after ttlMs at the latest', 3600, 15_000],
    ])('%s', async (_, seconds, ms) => {
      const world = new World();
      const a = world.pod('a');
      a.once('GET', { answer: busy(seconds) });
      watch(call === 'campaign' ? a.election().campaign() : a.election().observe().next());
      await world.until(() => a.sent.length > 1);
      expect(a.sent[1]!.at).toBeGreaterThanOrEqual(ms);
      expect(a.sent[1]!.at).toBeLessThan(ms + 4500);
    });
  });

  it('is given up at the time limit of the client, however long the Lease lasts', async () => {
    const world = new World();
    const a = world.pod('a');
    a.isCutOff = true;
    const taking = a.mutex({ ttlMs: 3_600_000 }).tryLock();
    await expect(world.settled(taking)).rejects.toThrow('10000 ms');
  });
});
