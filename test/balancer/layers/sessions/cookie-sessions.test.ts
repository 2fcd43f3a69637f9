import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isQuorateError, QuorateError } from 'quorate/core';
import { NoNodeError, replaceNodes, RoundRobin } from 'quorate/balancer';
import {
  ConnectionLimits,
  CookieSessions,
  type CookieSessionsOptions,
  HealthGate,
  hedged,
  pickExcept,
  retrying,
} from 'quorate/balancer/layers';
import { hmacSigner } from 'quorate/balancer/node';
import { codePoint } from '../../../support/code-point.ts';

const signer = hmacSigner('a secret of 32 bytes, or thereby');
const START = 1_700_000_000_000;

/** Creates CookieSessions over a HealthGate and round robin, with a manual clock. */
function sessionsOf(options: Partial<CookieSessionsOptions> = {}, nodes = ['a', 'b', 'c']) {
  const time = { wall: START };
  const balancer = new HealthGate(new RoundRobin());
  for (const node of nodes) balancer.add(node);
  const sessions = new CookieSessions(balancer, { name: 'SRV', wall: () => time.wall, ...options });
  const pick = (cookies?: string) => sessions.pick(undefined, cookies);
  const nodeOf = (cookies?: string): string => pick(cookies).lease.node;
  /** The cookie that a client stores after a response in which the application sets no cookies. */
  const cookieOf = (cookies?: string): string | undefined => pick(cookies).respond([])[0]?.split(';')[0];
  return { balancer, sessions, time, pick, nodeOf, cookieOf };
}

describe('CookieSessions in insert mode', () => {
  it('sets a cookie on the first response, and routes later requests by that cookie', () => {
    const { pick, sessions } = sessionsOf();
    const first = pick('theme=dark');
    expect([first.lease.node, first.forward]).toEqual(['a', 'theme=dark']);
    const other = 'id=42; Path=/; Expires=Wed, 21 Oct 2026 07:28:00 GMT';
    expect(first.respond([other])).toEqual([other, 'SRV=a; Path=/; HttpOnly']);
    const second = pick('theme=dark; SRV=a');
    expect([second.lease.node, second.forward]).toEqual(['a', 'theme=dark']);
    expect(second.respond([other])).toEqual([other]);
    expect(sessions.status()).toEqual({ kept: 1, started: 1, moved: 0, expired: 0, unknown: 0, invalid: 0 });
  });

  it.each([
    ['SRV=b', ''],
    ['SRV=b; x=1', 'x=1'],
    ['x=1; SRV=b; y="2"', 'x=1; y="2"'],
    ['x=1;SRV=b;y=2', 'x=1;y=2'],
    [' x = 1 ; SRV = b ', 'x = 1'],
    ['SRV=zzz; SRV=b; x=1; SRV=c', 'x=1'],
    ['x=SRV=b; SRV=b', 'x=SRV=b'],
    ['SRVX=c; srv=c; xSRV=c; SRV=b', 'SRVX=c; srv=c; xSRV=c'],
    ['flag; SRV=b; =c', 'flag; =c'],
  ])('routes the header %j to node b, and forwards %j', (cookies, forward) => {
    const { pick } = sessionsOf();
    const { lease, forward: passed } = pick(cookies);
    expect([lease.node, passed]).toEqual(['b', forward]);
  });

  it('forwards a Cookie header unchanged if it lacks the session cookie', () => {
    const { pick } = sessionsOf();
    for (const cookies of ['', ' a=1;; b ', ';']) expect(pick(cookies).forward).toBe(cookies);
  });

  it('forwards the session cookie with `indirect: false`', () => {
    expect(sessionsOf({ indirect: false }).pick('SRV=b; x=1').forward).toBe('SRV=b; x=1');
  });

  it("strips an application Set-Cookie that has the session cookie's name", () => {
    const { pick } = sessionsOf();
    expect(pick('SRV=b').respond(['SRV=evil; Path=/', 'x=1'])).toEqual(['x=1']);
    expect(pick().respond([' SRV = evil', 'x=1'])).toEqual(['x=1', 'SRV=a; Path=/; HttpOnly']);
  });

  it('lets the application clear the session cookie with `preserve: true`', () => {
    const { pick } = sessionsOf({ preserve: true });
    const ended = ['SRV=; Max-Age=0; Path=/'];
    expect(pick().respond(ended)).toEqual(ended);
    expect(pick().respond(['x=1'])).toEqual(['x=1', 'SRV=b; Path=/; HttpOnly']);
  });

  it('writes the configured cookie attributes', () => {
    const options = { path: '/app', domain: 'example.com', secure: true, httpOnly: false, sameSite: 'None' } as const;
    expect(sessionsOf(options).pick().respond()).toEqual([
      'SRV=a; Path=/app; Domain=example.com; Secure; SameSite=None',
    ]);
  });

  it('sets the cookie to the node that responded after a retry', () => {
    const { pick } = sessionsOf();
    expect(pick('SRV=a').respond([], 'b')).toEqual(['SRV=b; Path=/; HttpOnly']);
    expect(pick().respond([], 'c')).toEqual(['SRV=c; Path=/; HttpOnly']);
  });

  it('encodes any node name as a valid cookie value', () => {
    const nodes = ['10.0.0.1:80', '[fd00::1]:80', 'a b;c=d|e~f"\\,', 'nöde \ud800'];
    const { nodeOf, cookieOf } = sessionsOf({ signer }, nodes);
    const cookies = nodes.map(() => cookieOf()!);
    expect(cookies[0]).toMatch(/^SRV=10\.0\.0\.1:80\|/);
    for (const cookie of cookies) expect(cookie).toMatch(/^SRV=[!#-+\--:<-[\]-~]+$/); // RFC 6265
    expect(cookies.map((cookie) => nodeOf(cookie))).toEqual(nodes);
  });

  it('hides node names behind `idOf`, including nodes added later', () => {
    const { balancer, nodeOf, cookieOf } = sessionsOf({ idOf: (node) => signer.sign(node) });
    const cookie = cookieOf();
    expect(cookie).toMatch(/^SRV=[\w-]{22}$/);
    balancer.add('d');
    expect(nodeOf(`SRV=${signer.sign('d')}`)).toBe('d');
    expect(nodeOf(cookie)).toBe('a');
  });

  it('rejects ids that are duplicated or not valid in a cookie', () => {
    expect(() => sessionsOf({ idOf: () => 's' }).pick('SRV=s')).toThrow(
      'idOf is a function; it must be a function that returns different ids for a and b',
    );
    for (const id of ['', 'a b', 'a|b', 'a~b', 'ü', 'x'.repeat(1025)])
      expect(() =>
        sessionsOf({ idOf: () => id }, ['a'])
          .pick()
          .respond(),
      ).toThrow('id of a is');
  });
});

describe('CookieSessions in rewrite mode', () => {
  it("replaces the value of the application's cookie, and keeps its attributes", () => {
    const { pick, nodeOf } = sessionsOf({ mode: 'rewrite', name: 'APP' });
    expect(pick().respond(['APP="x y"; Path=/; Max-Age=60', 'other=1'])).toEqual([
      'APP=a; Path=/; Max-Age=60',
      'other=1',
    ]);
    expect(pick().respond(['APP=;HttpOnly', 'APP = x ; a'])).toEqual(['APP=b;HttpOnly', 'APP = b ; a']);
    expect(nodeOf('APP=b')).toBe('b');
  });

  it('sets no cookie unless the application does, and forwards cookies unchanged', () => {
    const { pick } = sessionsOf({ mode: 'rewrite', name: 'APP' });
    const { forward, respond } = pick('APP=c; x=1');
    expect([forward, respond(['x=2'])]).toEqual(['APP=c; x=1', ['x=2']]);
  });
});

describe('CookieSessions in prefix mode', () => {
  const options = { mode: 'prefix', name: 'JSESSIONID' } as const;

  it('prefixes the cookie value with the node in responses, and strips the prefix from requests', () => {
    const { pick } = sessionsOf(options);
    const set = pick().respond(['JSESSIONID=i12KJF23JKJ1EKJ21213KJ; Path=/app', 'x=1']);
    expect(set).toEqual(['JSESSIONID=a~i12KJF23JKJ1EKJ21213KJ; Path=/app', 'x=1']);
    const { lease, forward, respond } = pick('x=1; JSESSIONID=b~i12KJF23JKJ1EKJ21213KJ; y=2');
    expect([lease.node, forward]).toEqual(['b', 'x=1; JSESSIONID=i12KJF23JKJ1EKJ21213KJ; y=2']);
    expect(respond(['x=1'])).toEqual(['x=1']);
  });

  it('keeps the quotes around a quoted value', () => {
    const { pick } = sessionsOf(options);
    expect(pick().respond(['JSESSIONID="q"'])).toEqual(['JSESSIONID="a~q"']);
    const { lease, forward } = pick('JSESSIONID="c~q"');
    expect([lease.node, forward]).toEqual(['c', 'JSESSIONID="q"']);
  });

  it('preserves values that contain the separator, and forwards unprefixed values unchanged', () => {
    const { pick } = sessionsOf({ ...options, signer });
    const [set] = pick().respond(['JSESSIONID=x~y~z']);
    expect(pick(set).forward).toBe('JSESSIONID=x~y~z');
    expect(pick('JSESSIONID=x~y').forward).toBe('JSESSIONID=x~y');
    expect(pick('JSESSIONID=xy').forward).toBe('JSESSIONID=xy');
  });

  it('strips a prefix even if its node is gone or its signature is invalid', () => {
    const { balancer, pick } = sessionsOf(options);
    balancer.remove('b');
    expect(pick('JSESSIONID=b~x').forward).toBe('JSESSIONID=x');
    const old = sessionsOf({ ...options, signer: hmacSigner('another secret of 32 bytes......') });
    const [set] = old.pick().respond(['JSESSIONID=x']);
    expect(sessionsOf({ ...options, signer }).pick(set).forward).toBe('JSESSIONID=x');
  });

  it('round-trips any cookie value', async () => {
    const value = fc.string({ unit: fc.constantFrom(...'ab~|"=%'), maxLength: 12 });
    await fc.assert(
      fc.property(value, fc.boolean(), (text, signed) => {
        const { pick } = sessionsOf({ ...options, ...(signed && { signer }) });
        const { lease, respond } = pick();
        const [set] = respond([`JSESSIONID=${text}; Path=/`]);
        const back = pick(set!.split(';')[0]);
        expect([back.lease.node, back.forward]).toEqual([lease.node, `JSESSIONID=${text}`]);
      }),
    );
  });
});

describe('a signed cookie', () => {
  it('is accepted only if unmodified', () => {
    const { cookieOf, nodeOf, sessions } = sessionsOf({ signer, maxIdleMs: 60_000 });
    const cookie = cookieOf()!;
    expect(nodeOf(cookie)).toBe('a');
    for (let i = 'SRV='.length; i < cookie.length; i++)
      nodeOf(cookie.slice(0, i) + (cookie[i] === 'b' ? 'c' : 'b') + cookie.slice(i + 1));
    for (const other of ['SRV=a', 'SRV=a|', `${cookie}=`, `${cookie}|`, cookie.slice(0, -1)]) nodeOf(other);
    expect(sessions.status()).toMatchObject({ kept: 1, invalid: cookie.length - 'SRV='.length + 5 });
  });

  it('is invalid under a different cookie name or mode', () => {
    const value = sessionsOf({ signer }).cookieOf()!.slice('SRV='.length);
    for (const options of [{ name: 'OTHER' }, { mode: 'rewrite' as const }]) {
      const { sessions, nodeOf } = sessionsOf({ signer, ...options });
      nodeOf(`${options.name ?? 'SRV'}=${value}`);
      expect(sessions.status()).toMatchObject({ invalid: 1, kept: 0 });
    }
  });

  it('stays valid after secret rotation while the old secret is listed in `previous`', () => {
    const [old, now] = ['the old secret, of 16 bytes', 'the new secret, of 16 bytes'];
    const cookie = sessionsOf({ signer: hmacSigner(old) }).cookieOf();
    const during = sessionsOf({ signer: hmacSigner(now, { previous: [old] }) });
    expect([during.nodeOf(), during.nodeOf(cookie)]).toEqual(['a', 'a']);
    const after = sessionsOf({ signer: hmacSigner(now) });
    expect([after.nodeOf(), after.nodeOf(cookie)]).toEqual(['a', 'b']);
    expect(after.nodeOf(during.cookieOf())).toBe('b');
  });

  it('stays valid after secret rotation when `idOf` uses a separate secret', () => {
    const idOf = hmacSigner('a third secret, which stays').sign;
    const cookie = sessionsOf({ idOf, signer }).cookieOf();
    const now = hmacSigner('the new secret, of 16 bytes', { previous: ['a secret of 32 bytes, or thereby'] });
    const { nodeOf, sessions } = sessionsOf({ idOf, signer: now });
    expect([nodeOf(cookie), sessions.status().kept]).toEqual(['a', 1]);
  });

  it('cannot be created with a signature that is not valid in a cookie', () => {
    const bad = { sign: () => 'a b', verify: () => true };
    expect(() => sessionsOf({ signer: bad }).pick().respond()).toThrow('signer is an object; it must be a signer');
  });
});

describe('a session with expiry', () => {
  it('expires after `maxIdleMs` without a request, and is renewed by each response', () => {
    const { cookieOf, nodeOf, sessions, time } = sessionsOf({ maxIdleMs: 60_000, signer });
    let cookie = cookieOf();
    for (let i = 0; i < 5; i++) {
      time.wall += 60_000;
      cookie = cookieOf(cookie);
    }
    expect(sessions.status()).toMatchObject({ kept: 5, expired: 0 });
    time.wall += 60_001;
    expect(nodeOf(cookie)).toBe('b');
    expect(sessions.status()).toMatchObject({ kept: 5, started: 2, expired: 1 });
  });

  it('does not renew its cookie within the same second', () => {
    const { cookieOf, time } = sessionsOf({ maxIdleMs: 60_000 });
    const cookie = cookieOf();
    time.wall += 999;
    expect(cookieOf(cookie)).toBeUndefined();
    time.wall += 1;
    expect(cookieOf(cookie)).toBeDefined();
  });

  it('expires `maxLifeMs` after it began, however often it is used', () => {
    const { cookieOf, sessions, time } = sessionsOf({ maxIdleMs: 60_000, maxLifeMs: 100_000 });
    let cookie = cookieOf();
    time.wall += 50_000;
    cookie = cookieOf(cookie);
    time.wall += 50_000;
    cookie = cookieOf(cookie);
    expect(sessions.status().kept).toBe(2);
    time.wall += 1000;
    expect(cookieOf(cookie)).toMatch(/^SRV=b/);
    expect(sessions.status()).toMatchObject({ kept: 2, expired: 1 });
  });

  it('keeps its original `maxLifeMs` deadline after failing over to another node', () => {
    const { balancer, cookieOf, nodeOf, time } = sessionsOf({ maxLifeMs: 100_000 });
    const cookie = cookieOf();
    time.wall += 60_000;
    expect(cookieOf(cookie)).toBeUndefined();
    balancer.setHealthy('a', false);
    const moved = cookieOf(cookie);
    expect(moved).toMatch(/^SRV=b/);
    time.wall += 41_000;
    expect(nodeOf(moved)).toBe('c'); // not b again
  });

  it('expires when the clock is set back by more than `maxIdleMs`', () => {
    const { cookieOf, nodeOf, sessions, time } = sessionsOf({ maxIdleMs: 60_000, signer });
    const cookie = cookieOf();
    time.wall -= 50_000;
    expect(nodeOf(cookie)).toBe('a');
    time.wall -= 50_000;
    nodeOf(cookie);
    expect(sessions.status()).toMatchObject({ kept: 1, expired: 1 });
  });

  it('treats a cookie without timestamps as invalid', () => {
    const { nodeOf, sessions } = sessionsOf({ maxIdleMs: 60_000 });
    nodeOf('SRV=a');
    expect(sessions.status().invalid).toBe(1);
  });
});

describe('cookie session failover', () => {
  it('moves a session off a node that is down, and does not move it back on recovery', () => {
    const { balancer, cookieOf, sessions } = sessionsOf();
    balancer.setHealthy('a', false);
    const cookie = cookieOf('SRV=a');
    expect(cookie).toBe('SRV=b');
    balancer.setHealthy('a', true);
    expect(cookieOf(cookie)).toBeUndefined();
    expect(sessions.status()).toMatchObject({ kept: 1, moved: 1 });
  });

  it('with `whenUnavailable: refuse`, rejects a session until its node recovers', () => {
    const { balancer, nodeOf } = sessionsOf({ whenUnavailable: 'refuse' });
    balancer.setAvailable('b', false);
    try {
      nodeOf('SRV=b');
      expect.unreachable();
    } catch (error) {
      expect(isQuorateError(error, 'session-unavailable')).toBe(true);
      expect(error).toMatchObject({ node: 'b', outcome: 'failed' });
    }
    balancer.setAvailable('b', true);
    expect(nodeOf('SRV=b')).toBe('b');
  });

  it('moves a session off a removed node, even with `whenUnavailable: refuse`', () => {
    const { balancer, nodeOf, sessions } = sessionsOf({ whenUnavailable: 'refuse' });
    expect(nodeOf('SRV=b')).toBe('b');
    balancer.remove('b');
    expect(nodeOf('SRV=b')).toBe('a');
    expect(nodeOf('SRV=zzz')).toBe('c');
    expect(sessions.status().unknown).toBe(1);
  });

  it('keeps existing sessions on a draining node, but sends it no new sessions', () => {
    const { balancer, nodeOf } = sessionsOf();
    balancer.add('a', 0);
    expect([nodeOf('SRV=a'), nodeOf(), nodeOf(), nodeOf(), nodeOf('SRV=a')]).toEqual(['a', 'b', 'c', 'b', 'a']);
  });

  it("throws NoNodeError when the session's node is down and there is no other node", () => {
    const { balancer, nodeOf } = sessionsOf({}, ['a']);
    balancer.setAvailable('a', false);
    expect(() => nodeOf('SRV=a')).toThrow(NoNodeError);
  });
});

describe('a retry', () => {
  it('moves the session cookie to the node that handled the retry', () => {
    const { balancer, pick } = sessionsOf();
    const { lease, respond } = pick('SRV=a');
    const other = pickExcept(balancer, undefined, [lease.node]);
    expect(respond([], other.node)).toEqual([`SRV=${other.node}; Path=/; HttpOnly`]);
  });
});

describe('untrusted cookies', () => {
  it('arbitrary cookie headers never cause an exception', async () => {
    const text = fc.oneof(
      fc.string({ unit: codePoint }),
      fc.string({ unit: fc.constantFrom(...'SRV=;|~" a0%') }).map((rest) => `SRV=${rest}`),
    );
    const mode = fc.constantFrom('insert' as const, 'rewrite' as const, 'prefix' as const);
    await fc.assert(
      fc.property(text, fc.array(text, { maxLength: 3 }), mode, fc.boolean(), (cookies, setCookies, how, signed) => {
        const expiry = how === 'insert' && signed && { maxIdleMs: 1000, maxLifeMs: 1000 };
        const { sessions, pick } = sessionsOf({ mode: how, ...(signed && { signer }), ...expiry });
        const { respond, forward } = pick(cookies);
        const given = respond(setCookies);
        if (how !== 'insert') expect(given).toHaveLength(setCookies.length);
        expect((forward ?? '').length).toBeLessThanOrEqual(cookies.length);
        if (signed) expect(sessions.status().kept).toBe(0);
      }),
    );
  });

  it('at most eight session cookies of up to 4096 characters are examined', () => {
    const long = 'x'.repeat(4097);
    const many = (count: number): string => 'SRV=zzz; '.repeat(count);
    const { sessions, nodeOf } = sessionsOf({ idOf: (node) => node });
    nodeOf(`SRV=${long}`);
    expect(sessions.status().invalid).toBe(1);
    expect(nodeOf(`${many(7)}SRV=c`)).toBe('c');
    nodeOf(`${many(8)}SRV=c`);
    expect(sessions.status()).toMatchObject({ kept: 1, unknown: 15 });
  });

  it('unknown session ids cause no extra `idOf` calls', () => {
    let made = 0;
    const { nodeOf } = sessionsOf({ idOf: (node) => `${node}${made++}` });
    for (let i = 0; i < 1000; i++) nodeOf(`SRV=zzz${i}`);
    expect(made).toBe(3);
  });
});

describe('options of CookieSessions', () => {
  it.each<[Partial<CookieSessionsOptions>, string]>([
    [{ name: 'a b' }, 'name is "a b"; it must be a name of letters'],
    [{ name: '' }, 'name is ""'],
    [{ maxIdleMs: 999 }, 'maxIdleMs is 999; it must be a number at least 1000'],
    [{ maxLifeMs: NaN }, 'maxLifeMs is NaN; it must be a number at least 1000'],
    [{ mode: 'prefix', maxIdleMs: 1000 }, 'maxIdleMs is 1000; it must be left out in mode prefix'],
    [{ mode: 'rewrite', secure: true }, 'secure is true; it must be left out in mode rewrite'],
    [{ path: '/;x' }, 'path is "/;x"; it must be a path'],
    [{ path: '/\r\nx' }, 'path is "/\\r\\nx"; it must be a path'],
    [{ domain: 'a;b' }, 'domain is "a;b"; it must be a domain'],
    [{ sameSite: 'lax' as never }, `sameSite is "lax"; it must be 'Strict', 'Lax' or 'None'`],
    [{ sameSite: 'None' }, 'secure is false; it must be true'],
    [{ name: '__Secure-s' }, 'secure is false; it must be true'],
    [{ name: '__Http-s' }, 'secure is false; it must be true'],
    [{ name: '__Http-s', secure: true, httpOnly: false }, 'httpOnly is false; it must be true'],
    [{ name: '__Host-Http-s', secure: true, httpOnly: false }, 'httpOnly is false; it must be true'],
    [{ name: '__Host-s', secure: true, path: '/app' }, 'name is "__Host-s"; it must be a name without __Host-'],
  ])('rejects %j with: %s', (options, message) => {
    expect(() => sessionsOf(options)).toThrow(message);
  });
});

describe('CookieSessions with retries, hedging and queues', () => {
  const failed = new QuorateError('refused', 'the connection was refused', { outcome: 'failed' });
  const request = { headers: { cookie: 'x=1; SRV=b' } };

  it('`retrying` gives each attempt its own `forward` and `respond`', async () => {
    const { sessions } = sessionsOf();
    const tried: string[] = [];
    const set = await retrying(sessions, request, (node, { attempt, forward, respond }) => {
      tried.push(`${node} ${forward}`);
      if (attempt === 1) throw failed;
      return respond();
    });
    expect(tried).toEqual(['b x=1', 'a x=1']);
    expect(set).toEqual(['SRV=a; Path=/; HttpOnly']);
  });

  it('`hedged` routes by the session cookie', async () => {
    const { sessions } = sessionsOf();
    const send = (node: string, { forward }: { forward: string }): string => `${node} ${forward}`;
    expect(await hedged(sessions, request, send, { idempotent: true, delayMs: 100 })).toBe('b x=1');
  });

  it("`acquire` waits for the session's server, even while another is free", async () => {
    const limits = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1 });
    const sessions = new CookieSessions(limits, { name: 'SRV' });
    replaceNodes(limits, ['a', 'b']);
    const leases = [await sessions.acquire(request), await sessions.acquire({ headers: {} })];
    expect(leases.map(({ node }) => node)).toEqual(['b', 'a']);
    const waiting = sessions.acquire(request);
    expect(limits.queued).toBe(1);
    leases[1]!.done();
    leases[0]!.done();
    expect((await waiting).node).toBe('b');
    await limits.close();
  });
});

describe('CookieSessions argument handling', () => {
  it.each([null, undefined])('forwards an empty string when the Cookie header is %s', (cookies) => {
    expect(sessionsOf().sessions.pick(undefined, cookies).forward).toBe('');
  });

  it.each([
    ['from node:http', { headers: { cookie: 'x=1; SRV=b' } }],
    ['from fetch', { headers: new Headers({ cookie: 'x=1; SRV=b' }) }],
  ])('reads the cookies of a request %s', (_, request) => {
    const { node, forward } = sessionsOf().sessions.pick(request);
    expect([node, forward]).toEqual(['b', 'x=1']);
  });

  it("prefers an explicit cookies argument to the request's Cookie header", () => {
    const request = { headers: { cookie: 'SRV=b' } };
    const sessions = new CookieSessions<typeof request>(new RoundRobin(['a', 'b', 'c']), { name: 'SRV' });
    expect(sessions.pick(request, 'SRV=c').node).toBe('c');
    expect(sessions.pick(request, null).node).toBe('a');
  });

  it('`respond` returns a new array instead of its input', () => {
    const fields = Object.freeze(['SRV=x']);
    const { respond } = sessionsOf({ preserve: true }).sessions.pick({ headers: {} });
    expect(respond(fields).concat(respond(fields))).toEqual(['SRV=x', 'SRV=x']);
    expect(respond(fields)).not.toBe(fields);
  });

  it.each([
    [
      'an array as the Cookie header',
      () => sessionsOf().sessions.pick(undefined, ['SRV=a'] as never),
      'cookies is an array',
    ],
    [
      'a single string as the Set-Cookie list',
      () =>
        sessionsOf()
          .pick()
          .respond('x=1' as never),
      'setCookies is "x=1"',
    ],
  ])('refuses %s', (_, call, message) => {
    expect(call).toThrow(message);
  });
});

describe('CookieSessions around a balancer with only the required methods', () => {
  function setUp() {
    const inner = new RoundRobin(['a', 'b', 'c']);
    const balancer = {
      get nodes() {
        return inner.nodes;
      },
      add: inner.add.bind(inner),
      remove: inner.remove.bind(inner),
      setAvailable: inner.setAvailable.bind(inner),
      pick: inner.pick.bind(inner),
      pickNode: inner.pickNode.bind(inner),
    };
    return { inner, sessions: new CookieSessions(balancer, { name: 'SRV', whenUnavailable: 'refuse' }) };
  }

  it('routes to a server that was added later', () => {
    const { inner, sessions } = setUp();
    expect(sessions.pick(undefined, 'SRV=c').node).toBe('c');
    inner.add('d');
    expect(sessions.pick(undefined, 'SRV=d').node).toBe('d');
  });

  it('rejects a session while its server is down, and moves it once the server is removed', () => {
    const { inner, sessions } = setUp();
    inner.setAvailable('c', false);
    expect(() => sessions.pick(undefined, 'SRV=c')).toThrow(QuorateError);
    inner.remove('c');
    expect(sessions.pick(undefined, 'SRV=c').node).toBe('a');
  });

  it('`acquire` works without a queue in the balancer', async () => {
    expect((await setUp().sessions.acquire({ headers: {} })).node).toBe('a');
  });

  it('still sets the cookie for a server that was removed during the request', () => {
    const { inner, sessions } = setUp();
    const picked = sessions.pick(undefined);
    inner.remove('a');
    expect(picked.respond()).toEqual(['SRV=a; Path=/; HttpOnly']);
  });
});

it('a __Host- cookie is allowed only without a domain', () => {
  const options = { name: '__Host-s', secure: true };
  expect(sessionsOf(options).cookieOf()).toBe('__Host-s=a');
  expect(() => sessionsOf({ ...options, domain: 'shop.test' })).toThrow('without __Host-');
});

it('a cookie follows its server to a new address if `idOf` is stable', () => {
  const balancer = new RoundRobin(['a:1', 'b:1', 'c:1']);
  const sessions = new CookieSessions(balancer, { name: 'SRV', idOf: (node) => node[0]! });
  const nodeOfSession = () => sessions.pick({ headers: { cookie: 'SRV=b' } }).node;
  expect(nodeOfSession()).toBe('b:1');
  balancer.remove('b:1');
  balancer.add('b:2');
  expect(nodeOfSession()).toBe('b:2');
});
