import { describe, expect, it } from 'vitest';
import { errorResponse, type FakeApiResponse } from './api-server.ts';
import { watch, World } from './world.ts';

const page = (status: number): FakeApiResponse => ({ status, body: '<html>no route</html>' });

describe('an admission webhook that mutates a Lease', () => {
  const changes = [
    ['holderIdentity', ''],
    ['leaseDurationSeconds', 2],
    ['renewTime', '2001-01-01T00:00:00.000000Z'],
  ] as const;

  it.each(changes)('`lock` fails and leaves the Lease free if the webhook sets %s to %j', async (field, value) => {
    const world = new World();
    world.server.admitted = { [field]: value };
    await expect(world.settled(world.pod('a').mutex().lock())).rejects.toMatchObject({
      code: 'invalid-config',
      message: expect.stringContaining(field),
    });
    await world.run(100);
    expect(world.spec.holderIdentity).toBe('');
  });

  it.each(changes)('a grant is lost at the first renewal in which the webhook sets %s to %j', async (field, value) => {
    const world = new World();
    const grant = await world.settled(world.pod('a').mutex().lock());
    world.server.admitted = { [field]: value };
    await world.run(2100);
    expect(grant.signal.reason).toMatchObject({ code: 'session-lost', message: expect.stringContaining(field) });
  });

  it('a webhook that extends the lease duration is tolerated', async () => {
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
  it("a proxy's 404 is not mistaken for a free Lease", async () => {
    const world = new World();
    const a = world.pod('a');
    a.fateOf = () => ({ answer: page(404) });
    await expect(world.settled(a.mutex().holder())).rejects.toThrow('no route');
  });

  it('a grant survives a temporary 404 from a proxy', async () => {
    const world = new World();
    const a = world.pod('a');
    const grant = await world.settled(a.mutex().lock());
    a.fateOf = ({ at }) => (at < 4000 ? { answer: page(404) } : {});
    await world.run(12_000);
    expect(grant.signal.aborted).toBe(false);
  });

  it.each([page(200), page(403), page(404), page(409), errorResponse(401, 'Unauthorized')])(
    'a candidate retries when a proxy answers its first write with $status',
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

describe('an API server that responds with 429', () => {
  const busy = (retryAfterSeconds: number): FakeApiResponse => ({
    status: 429,
    body: { details: { retryAfterSeconds } },
  });

  describe.each(['campaign', 'observe'])('the next read by %s', (call) => {
    it.each([
      ['waits for the requested retry delay', 8, 8000],
      ['waits at most ttlMs, even if a longer delay is requested', 3600, 15_000],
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

  it("`tryLock` fails at the client's timeout, regardless of the lease duration", async () => {
    const world = new World();
    const a = world.pod('a');
    a.isCutOff = true;
    const taking = a.mutex({ ttlMs: 3_600_000 }).tryLock();
    await expect(world.settled(taking)).rejects.toThrow('10000 ms');
  });
});
