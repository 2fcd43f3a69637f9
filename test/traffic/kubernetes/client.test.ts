import { describe, expect, it } from 'vitest';
import { processHolds } from '../../../src/core/waiting/process-hold.ts';
import { systemClock } from '../../../src/entries/core.ts';
import type { KubernetesError } from '../../../src/entries/kubernetes.ts';
import type { ApiCall } from '../../../src/traffic/kubernetes/calls.ts';
import { nextTurn } from '../../support/next-turn.ts';
import { MockApi, refused, reset, type Reply } from './mock-api.ts';

const resource = { group: 'coordination.k8s.io', version: 'v1', plural: 'leases' };
const update: ApiCall = { verb: 'update', resource, namespace: 'shop', name: 'jobs', body: { a: 1 } };

function answering(reply: Reply): MockApi {
  return Object.assign(new MockApi(), { answer: () => reply });
}

const errorOf = (call: Promise<unknown>): Promise<KubernetesError> =>
  call.then(
    () => expect.unreachable(),
    (error) => error as KubernetesError,
  );
const errorFor = (reply: Reply): Promise<KubernetesError> => errorOf(answering(reply).client().request(update));

describe('a request', () => {
  it("sends the call's method, path and body, and resolves with the response", async () => {
    const api = answering({ body: { kind: 'Lease' } });
    expect(await api.client().request({ ...update, name: 'a/b?c' })).toEqual({ kind: 'Lease' });
    const path = '/apis/coordination.k8s.io/v1/namespaces/shop/leases/a%2Fb%3Fc';
    expect(api.requests).toMatchObject([{ method: 'PUT', path, body: '{"a":1}', token: 'the-first-token' }]);
  });

  it.each([
    [400, 'invalid-input', 'failed'],
    [401, 'unauthorized', 'failed'],
    [403, 'unauthorized', 'failed'],
    [404, 'not-found', 'failed'],
    [409, 'conflict', 'failed'],
    [410, 'compacted', 'failed'],
    [413, 'too-large', 'failed'],
    [422, 'invalid-input', 'failed'],
    [429, 'rate-limited', 'failed'],
    [408, 'unavailable', 'unknown'],
    [500, 'unavailable', 'unknown'],
    [504, 'unavailable', 'unknown'],
    [302, 'wrong-server', 'unknown'],
  ])('is not retried after a %i, and rejects with %s and the outcome %s', async (status, code, outcome) => {
    const api = answering({ status, body: { kind: 'Status', reason: 'Why', message: 'its own words' } });
    const error = await errorOf(api.client().request(update));
    expect(error).toMatchObject({ name: 'KubernetesError', status, code, outcome, reason: 'Why' });
    expect(error.message).toContain(`${status} to update leases "jobs" in the namespace shop: its own words`);
    expect(api.requests).toHaveLength(1);
  });

  it.each([
    ['the header', { retryAfter: '3', body: { details: { retryAfterSeconds: 7 } } }, 3000],
    ['the Status object', { body: { details: { retryAfterSeconds: 7 } } }, 7000],
    [
      'neither source if both are invalid',
      { retryAfter: 'soon', body: { details: { retryAfterSeconds: -1 } } },
      undefined,
    ],
  ])('reads `retryAfterMs` from %s', async (_, reply, ms) => {
    expect((await errorFor({ status: 429, ...reply })).retryAfterMs).toBe(ms);
  });

  it('names user, verb, resource and the rule to add when a permission is missing', async () => {
    const message = 'leases "jobs" is forbidden: User "system:serviceaccount:shop:web" cannot update resource "leases"';
    expect((await errorFor({ status: 403, body: { message } })).message).toContain(
      'add the rule { apiGroups: ["coordination.k8s.io"], resources: ["leases"], verbs: ["update"] } to a Role in the ' +
        'namespace shop, and bind that Role to system:serviceaccount:shop:web',
    );
  });

  it('suggests no RBAC rule for the anonymous user, since it would grant access to everyone', async () => {
    const message = 'leases "jobs" is forbidden: User "system:anonymous" cannot update resource "leases"';
    expect((await errorFor({ status: 403, body: { message } })).message).toMatch(/"leases"; the token did not arrive/);
  });

  it('suggests no RBAC rule for a 403 that is unrelated to permissions', async () => {
    const message = 'unable to create new content in namespace shop because it is being terminated';
    expect((await errorFor({ status: 403, body: { message } })).message).toMatch(/being terminated$/);
  });

  it("shortens a proxy's error page to one line, and redacts the token", async () => {
    const body = `<h1>\n\u001b[2Jno route for Bearer the-first-token${'x'.repeat(5000)}`;
    const { message } = await errorFor({ status: 502, body });
    expect(message).toContain('<h1> [2Jno route for Bearer [token]xxx');
    expect(message.length).toBeLessThan(1200);
  });

  it('keeps the status of an error whose body is too large', async () => {
    expect(await errorFor({ status: 409, body: 'x'.repeat(100_001) })).toMatchObject({ code: 'conflict' });
  });

  it('has the outcome `failed` if the connection was refused', async () => {
    expect(await errorFor(refused())).toMatchObject({ code: 'unreachable', outcome: 'failed' });
  });

  it('has an unknown outcome if its connection broke', async () => {
    expect(await errorFor(reset())).toMatchObject({ code: 'connection-lost', outcome: 'unknown' });
  });

  it.each(['<html>', '', '[]', 'null'])('has an unknown outcome if a success has the body %j', async (body) => {
    expect(await errorFor({ body })).toMatchObject({ code: 'malformed', outcome: 'unknown' });
  });

  it('accepts a response of `maxAnswerBytes`, and rejects a larger one', async () => {
    const api = answering({ body: { a: 1 } });
    expect(await api.client({ maxAnswerBytes: 7 }).request(update)).toEqual({ a: 1 });
    await expect(api.client({ maxAnswerBytes: 6 }).request(update)).rejects.toMatchObject({
      code: 'too-large',
      outcome: 'unknown',
    });
  });
});

describe('a request whose token is refused', () => {
  it('is sent again with a new token', async () => {
    const api = new MockApi();
    api.token = (wasRefused) => (wasRefused ? 'new' : 'old');
    api.answer = ({ token }) => ({ status: token === 'new' ? 200 : 401 });
    await api.client().request(update);
    expect(api.requests.map(({ token, body }) => [token, body])).toEqual([
      ['old', '{"a":1}'],
      ['new', '{"a":1}'],
    ]);
  });

  it('is sent again only once, however many tokens there are', async () => {
    const api = answering({ status: 401 });
    api.token = () => `token-${api.requests.length}`;
    await expect(api.client().request(update)).rejects.toMatchObject({ status: 401 });
    expect(api.requests).toHaveLength(2);
  });
});

describe('a request without an answer', () => {
  it('is cancelled after `timeoutMs`', async () => {
    const api = answering('silence');
    const ended = errorOf(api.client().request(update, { timeoutMs: 500 }));
    await api.clock.run(500);
    expect(await ended).toMatchObject({ code: 'timeout', outcome: 'unknown' });
    expect(api.requests[0]!.signal.aborted).toBe(true);
  });

  it('is cancelled by its signal, and rejects with the reason', async () => {
    const [api, controller, reason] = [answering('silence'), new AbortController(), new Error('given up')];
    const ended = errorOf(api.client().request(update, { signal: controller.signal }));
    await nextTurn();
    controller.abort(reason);
    expect(await ended).toBe(reason);
    expect(api.requests[0]!.signal.aborted).toBe(true);
  });

  it('rejects with `closed` and the outcome `unknown` when the client is closed', async () => {
    const client = answering('silence').client();
    const ended = errorOf(client.request(update));
    await nextTurn();
    await client.close();
    expect(await ended).toMatchObject({ code: 'closed', outcome: 'unknown' });
    expect(await errorOf(client.request(update))).toMatchObject({ code: 'closed', outcome: 'failed' });
  });

  it.each([
    [false, 1],
    [true, 0],
  ])('with `letsProcessExit: %s`, adds %i references that keep the process alive', async (letsProcessExit, holds) => {
    const [client, before] = [answering('silence').client({ clock: systemClock }), processHolds()];
    const ended = errorOf(client.request(update, { letsProcessExit }));
    expect(processHolds() - before).toBe(holds);
    await client.close();
    await ended;
  });
});
