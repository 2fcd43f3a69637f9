import { describe, expect, it } from 'vitest';
import { replaceNodes, RoundRobin, type Balancer, type Lease } from 'quorate/balancer';
import { ConnectionLimits, CookieSessions, hedged, SessionTable } from 'quorate/balancer/layers';
import { VirtualClock } from 'quorate/testing';

const request = (session: string) => ({ headers: { cookie: `s=${session}` } });
type SessionRequest = ReturnType<typeof request>;

it("CookieSessions hedges to another server while the first attempt fills the session's server", async () => {
  const clock = new VirtualClock();
  const limits = new ConnectionLimits<SessionRequest>(new RoundRobin(), { maxPerNode: 1, clock });
  replaceNodes(limits, [...'ab']);
  const sessions = new CookieSessions(limits, { name: 's', idOf: String });
  const send = (node: string) => new Promise((resolve) => clock.after(node === 'a' ? 100 : 1, () => resolve(node)));
  const result = hedged(sessions, request('a'), send, { idempotent: true, delayMs: 50, clock });
  await clock.run(200);
  expect(await result).toBe('b');
});

describe.each(['SessionTable', 'CookieSessions'])('%s', (name) => {
  /** Sessions a and b each fill the server of that name. */
  function setUp() {
    const clock = new VirtualClock();
    const limits = new ConnectionLimits<SessionRequest>(new RoundRobin(), { maxPerNode: 1, clock });
    const balancer: Balancer<SessionRequest> =
      name === 'SessionTable'
        ? new SessionTable<SessionRequest>(limits, { key: ({ headers }) => headers.cookie })
        : limits;
    replaceNodes(balancer, [...'ab']);
    const sessions = balancer === limits ? new CookieSessions(limits, { name: 's', idOf: String }) : balancer;
    const pick = (session: string): Lease => sessions.pick(request(session));
    const acquire = async (session: string): Promise<string> => (await sessions.acquire!(request(session))).node;
    return { balancer, pick, acquire, a: pick('a'), b: pick('b') };
  }

  it("throws `overloaded` from `pick` while the session's server is full", () => {
    const { pick, b } = setUp();
    b.done();
    expect(() => pick('a')).toThrow(expect.objectContaining({ code: 'overloaded' }));
  });

  it("waits for the session's server, without holding up other sessions", async () => {
    const { acquire, a, b } = setUp();
    const [first, second] = [acquire('a'), acquire('b')];
    b.done();
    expect(await second).toBe('b');
    a.done();
    expect(await first).toBe('a');
  });

  it('moves a session whose server was removed', () => {
    const { balancer, pick, b } = setUp();
    b.done();
    balancer.remove('a');
    expect(pick('a').node).toBe('b');
  });

  it('moves a waiting session when its server goes down', async () => {
    const { balancer, acquire, b } = setUp();
    b.done();
    const waiting = acquire('a');
    balancer.setAvailable('a', false);
    expect(await waiting).toBe('b');
  });
});
