import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { etcdGateway, type GatewayHandler } from '../../../../src/entries/coordination/etcd-gateway.ts';
import { seededRandom } from '../../../../src/entries/core.ts';
import { budget, FIRST_SEED, isThorough } from '../../../support/budget.ts';
import { startEtcd } from '../../../support/servers/etcd.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { embeddedFixture } from '../embedded/store-fixture.ts';
import { linesOf } from './lines.ts';
import { LEASES, RandomRequests } from './random-requests.ts';
import { base64, type GatewayCall } from './requests.ts';
import { parse, RECORDED, recordTranscript } from './transcript.ts';

/**
 * Starts etcd and the gateway for a suite. The returned function sends a request to both, and lists etcd's response
 * first.
 */
function useBothServers(): (call: GatewayCall, signal?: AbortSignal) => Promise<[Response, Response]> {
  let port: number;
  let gateway: GatewayHandler;
  let stop: () => Promise<unknown>;
  beforeAll(async () => {
    const [etcd, place] = await Promise.all([startEtcd(), embeddedFixture(['a'])]);
    stop = () => Promise.all([etcd.stop(), place.remove!()]);
    [port, gateway] = [etcd.port, etcdGateway(await place.open())];
  });
  afterAll(() => stop());
  return ([path, given], signal) => {
    const body = typeof given === 'string' ? given : JSON.stringify(given);
    const request = (): Request =>
      new Request(`http://127.0.0.1:${port}/v3/${path}`, { method: 'POST', body, ...(signal && { signal }) });
    return Promise.all([fetch(request()).then(asOlderGateway), gateway(request())]);
  };
}

const FAILED_PRECONDITION = 9;

/** Ours answers as etcd 3.4 does. Newer releases omit the field `error`, and answer a failed precondition with 400. */
async function asOlderGateway(response: Response): Promise<Response> {
  if (response.ok) return response;
  const text = await response.text();
  const body = JSON.parse(text) as { code: number; error?: unknown; message: string };
  if ('error' in body) return new Response(text, response);
  const status = body.code === FAILED_PRECONDITION ? 412 : response.status;
  return Response.json({ ...body, error: body.message }, { status });
}

/** Asserts that both servers respond identically to `call`, and resolves with the response's revision. */
async function expectSameResponse(
  ask: ReturnType<typeof useBothServers>,
  call: GatewayCall,
  dropped?: readonly string[],
): Promise<number> {
  const request = JSON.stringify(call).slice(0, 2000);
  const shown = async (response: Response) => {
    const lines = (await response.text()).trim().split('\n');
    return { request, status: response.status, lines: lines.map((line) => parse(line, dropped)) };
  };
  const [expected, found] = await Promise.all((await ask(call)).map(shown));
  expect(found).toEqual(expected);
  return Number((expected!.lines[0] as { header?: { revision: string } }).header?.revision ?? 0);
}

describe.runIf(isInstalled('etcd'))('the gateway of an embedded store', () => {
  describe('with hand-picked requests', () => {
    const ask = useBothServers();

    it('the recorded transcript matches a real etcd server', async () => {
      await expect(await recordTranscript(async (...call) => (await ask(call))[0])).toMatchFileSnapshot(RECORDED);
    });

    it.each([
      ['kv/put', '{"key":"YQ==","lease":9223372036854775808}'],
      ['kv/put', '{"key":"YQ==","lease":1.5}'],
      ['kv/range', '{"key":"YQ=="'],
    ])('rejects %s %s with the same status and code as etcd', async (...call) => {
      await expectSameResponse(ask, call, ['error', 'message']);
    });
  });

  describe('with random requests', () => {
    const ask = useBothServers();

    it.runIf(isThorough)(`returns the same responses as etcd (seed ${FIRST_SEED})`, async () => {
      for (const ID of LEASES) await expectSameResponse(ask, ['lease/grant', { ID, TTL: 3600 }]);
      const requests = new RandomRequests(seededRandom(FIRST_SEED));
      for (let left = budget(500, 10_000); left > 0; left--) {
        requests.revision = (await expectSameResponse(ask, requests.next())) || requests.revision;
      }
    });
  });

  describe('with watches', () => {
    const ask = useBothServers();
    const [a, b] = [base64('a'), base64('b')];
    const create = (request: object): string => JSON.stringify({ create_request: request });
    beforeAll(async () => {
      for (const key of [a, b, a, b]) await expectSameResponse(ask, ['kv/put', { key, value: key }]);
      await expectSameResponse(ask, ['kv/deleterange', { key: a }]);
    });

    /** Compares the first `count` lines from both servers, ignoring the order between watches. */
    async function expectSameLines(body: string, count: number): Promise<void> {
      const stop = new AbortController();
      const read = async ({ body: stream }: Response): Promise<unknown[]> => {
        const lines = linesOf(stream!);
        const found: { result: { watch_id?: string; compact_revision?: string } }[] = [];
        while (found.length < count) found.push((await lines.next()) as never);
        found.sort((one, other) => Number(one.result.watch_id ?? 0) - Number(other.result.watch_id ?? 0));
        return found.map((line) => parse(JSON.stringify(line), line.result.compact_revision ? ['header'] : []));
      };
      const [expected, found] = await Promise.all((await ask(['watch', body], stop.signal)).map(read));
      stop.abort();
      expect(found).toEqual(expected);
    }

    it.each<[string, string, number]>([
      ['from the first revision', create({ key: a, start_revision: 1, prev_kv: true }), 2],
      ['with a filter', create({ key: a, start_revision: 2, filters: ['NOPUT'] }), 2],
      ['without a key', create({}), 1],
      ['of all keys', create({ range_end: base64('\0'), start_revision: 2 }), 2],
      ['of an empty range', create({ key: b, range_end: a }), 1],
      ['with an id', create({ key: a, start_revision: 2, watch_id: 7 }), 2],
      [
        'that shares its stream',
        `${create({ key: a, start_revision: 2 })}\n${create({ key: b, start_revision: 2 })}`,
        4,
      ],
      ['with a duplicate id', create({ key: a, watch_id: 1 }).repeat(2) + create({ key: a }).repeat(2), 4],
      ['that is cancelled', `${create({ key: a, watch_id: 3 })}{"cancel_request":{"watch_id":3}}`, 2],
      ['with a progress request', `${create({ key: a })}{"progress_request":{}}`, 2],
    ])('matches etcd for a watch %s', (_, body, count) => expectSameLines(body, count));

    it('refuses a watch with a key that is not base64', async () => {
      // etcd 3.4 refuses it too, whereas 3.5.30 never answers.
      const place = await embeddedFixture(['a']);
      onTestFinished(() => place.remove!());
      const request = new Request('http://127.0.0.1/v3/watch', { method: 'POST', body: create({ key: '!' }) });
      expect((await etcdGateway(await place.open())(request)).status).toBe(400);
    });

    it.each([3, 4, 5])('matches etcd for a watch from revision %i after compaction at revision 4', async (start) => {
      await expectSameResponse(ask, ['kv/compaction', { revision: 4 }]);
      await expectSameLines(create({ key: a, start_revision: start }), 2);
    });
  });
});
