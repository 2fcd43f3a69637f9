import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { sleep, sleepInBackground } from '../../../src/core/waiting/index.ts';
import { systemClock } from '../../../src/entries/core.ts';
import { connectKubernetes, LeaseMutex, type LeaseOptions } from '../../../src/entries/kubernetes.ts';
import { budget, isThorough } from '../../support/budget.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { startKubernetes, type KubernetesServer } from '../../support/servers/kubernetes.ts';
import { LeaseServer, type FakeApiResponse, type LeaseObject, type Method } from './api-server.ts';
import { startGo, startOurs, TTL_MS, type Rival, type Term } from './rivals.ts';

const LEASES = '/apis/coordination.k8s.io/v1/namespaces/default/leases';
const VERBS = ['get', 'create', 'update'];

/** Each side is frozen in one of four rounds, and cut off in another. */
const ROUNDS = Number(process.env['ROUNDS'] ?? budget(2, 4));

let server: KubernetesServer;

const account = (name: string, verbs: readonly string[]): Promise<string> =>
  server.serviceAccount(name, [{ apiGroups: ['coordination.k8s.io'], resources: ['leases'], verbs }]);

const read = async (name: string): Promise<LeaseObject> =>
  (await server.request<LeaseObject>('GET', `${LEASES}/${name}`)).body;

async function mutex(name: string, token = server.token, options: LeaseOptions = {}): Promise<LeaseMutex> {
  const client = await connectKubernetes({ url: server.url, ca: server.ca, token });
  onTestFinished(() => client.close());
  return new LeaseMutex(client, name, { ttlMs: 60_000, retryPeriodMs: 100, onError: () => {}, ...options });
}

/** Sends each request whose response the election relies on, and returns the results by request name. */
async function probe(send: (method: Method, lease?: LeaseObject) => Promise<FakeApiResponse>, remove: () => unknown) {
  const answers: Record<string, unknown> = {};
  const ask = async (what: string, method: Method, metadata?: object, spec: object = {}): Promise<LeaseObject> => {
    const { status, body } = await send(
      method,
      metadata && { metadata: { name: 'probe', ...metadata }, spec: { ...spec } },
    );
    answers[what] = status;
    return body as LeaseObject;
  };
  await ask('missing', 'GET');
  await ask('three decimals', 'POST', {}, { renewTime: '2030-01-01T00:00:00.000Z' });
  await ask('duration 0', 'POST', {}, { leaseDurationSeconds: 0 });
  await ask('too many transitions', 'POST', {}, { leaseTransitions: 2 ** 31 });
  const first = await ask('create', 'POST', {}, { renewTime: '2030-01-01T00:00:00.000000Z' });
  await ask('create twice', 'POST', {});
  await ask('no version', 'PUT', {});
  answers['no change keeps the version'] =
    ((await send('PUT', first)).body as LeaseObject).metadata.resourceVersion === first.metadata.resourceVersion;
  const { metadata } = await ask('update', 'PUT', first.metadata, { holderIdentity: 'a' });
  await ask('stale version', 'PUT', first.metadata);
  await remove();
  await ask('deleted, with uid', 'PUT', metadata);
  await ask('deleted, without uid', 'PUT', { resourceVersion: metadata.resourceVersion });
  return answers;
}

/**
 * A contest between our candidate and the Go candidate. In each round, the leader is frozen or partitioned until its
 * rival takes over.
 */
class Contest {
  /** For each Go term that ended in a freeze: when the freeze began, and the last `renewTime` that Go wrote. */
  readonly freezes = new Map<Term, { readonly at: number; readonly renewedAt: number }>();
  readonly faults = { 'ours frozen': 0, 'ours cut off': 0, 'Go frozen': 0, 'Go cut off': 0, short: 0 };
  readonly #random = seededRandom(1);
  readonly #ours: Rival;
  readonly #go: Rival;

  constructor(ours: Rival, go: Rival) {
    this.#ours = ours;
    this.#go = go;
  }

  /** The side whose term began last. */
  get leader(): Rival {
    const began = ({ terms }: Rival): number => terms.at(-1)?.from ?? 0;
    return began(this.#ours) > began(this.#go) ? this.#ours : this.#go;
  }

  async play(round: number): Promise<void> {
    // The other side must respect renewals for longer than the Lease lasts.
    if (round % 8 < 2) await sleep(systemClock, TTL_MS + 1500);
    if (round >= 4) await this.#injectShortFault();
    await this.untilRenewed();
    const { leader } = this;
    const [term, at] = [leader.terms.at(-1)!, Date.now()];
    const fault = round % 4 < 2 ? 'frozen' : 'cut off';
    const heal = await leader.injectFault(fault);
    for (let renewedAt = 0; this.leader === leader; await sleepInBackground(systemClock, 100)) {
      const { spec } = await read('contest');
      if (!spec.holderIdentity!.startsWith('ours_')) renewedAt = Date.parse(spec.renewTime!);
      if (fault === 'frozen' && leader === this.#go) this.freezes.set(term, { at, renewedAt });
    }
    await heal();
    this.faults[`${leader === this.#go ? 'Go' : 'ours'} ${fault}`]++;
  }

  /** Waits until the leader has renewed and its rival has logged the end of its own term. */
  async untilRenewed(): Promise<void> {
    const renewTime = async () => ((await read('contest')) as Partial<LeaseObject>).spec?.renewTime;
    await expect.poll(renewTime).not.toBe(await renewTime());
    const leading = () => [this.#ours, this.#go].filter(({ terms }) => terms.at(-1)?.to === Infinity);
    await expect.poll(() => leading().length === 1 && leading()[0] === this.leader).toBe(true);
  }

  /** Injects a fault shorter than the Go candidate's safety margin, so its deadline must still hold. */
  async #injectShortFault(): Promise<void> {
    await this.untilRenewed();
    const side = this.#random() < 0.5 ? this.#ours : this.#go;
    const heal = await side.injectFault(this.#random() < 0.5 ? 'frozen' : 'cut off');
    await sleep(systemClock, this.#random() * 2000);
    if (this.#random() < 0.5) side.relay.cut();
    await heal();
    this.faults.short++;
  }
}

if (isInstalled('kubernetes')) {
  describe('Leases on kube-apiserver', () => {
    beforeAll(async () => void (server = await startKubernetes()), 180_000);
    afterAll(() => server.stop());

    it('the fake LeaseServer returns the same statuses as the real server', async () => {
      const model = new LeaseServer();
      const pathOf = (method: Method): string => (method === 'POST' ? LEASES : `${LEASES}/probe`);
      const real = await probe(
        (method, lease) => server.request(method, pathOf(method), lease),
        () => server.request('DELETE', pathOf('GET')),
      );
      expect(real).toMatchObject({ 'three decimals': 400, 'deleted, with uid': 409, 'deleted, without uid': 201 });
      expect(
        await probe(
          async (...request) => model.handle(...request),
          () => (model.lease = null),
        ),
      ).toEqual(real);
    });

    it('locking needs only get, create and update, and preserves labels and strategy', async () => {
      const given = { metadata: { name: 'kept', labels: { app: 'shop' } }, spec: { strategy: 'example.com/own' } };
      const created = (await server.request<LeaseObject>('POST', LEASES, given)).body;
      await (
        await mutex('kept', await account('three', VERBS))
      ).run(async () => {
        const { metadata } = await read('kept');
        await expect.poll(async () => (await read('kept')).metadata.resourceVersion).not.toBe(metadata.resourceVersion);
      });
      expect(await read('kept')).toMatchObject({
        metadata: given.metadata,
        spec: { ...created.spec, holderIdentity: '', leaseDurationSeconds: 1, leaseTransitions: 1 },
      });
    });

    it('after a delete, the next holder gets a higher token and the former holder loses its grant', async () => {
      const first = await (await mutex('deleted')).lock();
      await server.request('DELETE', `${LEASES}/deleted`);
      await using second = await (await mutex('deleted')).tryLock();
      expect(second!.token).toBeGreaterThan(first.token);
      await expect.poll(() => first.signal.reason as unknown).toMatchObject({ code: 'session-lost' });
    });

    it.each(VERBS)('the error names the RBAC rule to add when the verb %s is missing', async (verb) => {
      if (verb === 'update') await server.request('POST', LEASES, { metadata: { name: verb } });
      const token = await account(
        `no-${verb}`,
        VERBS.filter((other) => other !== verb),
      );
      await expect((await mutex(verb, token)).lock()).rejects.toThrow(`resources: ["leases"], verbs: ["${verb}"]`);
    });

    it('`lock` rejects if the namespace does not exist', async () => {
      const locking = (await mutex('jobs', server.token, { namespace: 'missing' })).lock();
      await expect(locking).rejects.toThrow('namespaces "missing" not found');
    });

    // client-go cannot detect a freeze: after waking, it keeps leading until its renewals have failed for the renew
    // deadline. Such a term therefore counts only until the freeze, and our term must begin a full lease duration after
    // Go's last renewal. All other terms count in full.
    it.runIf(isThorough)(
      'there are never two leaders when competing with kube-controller-manager',
      { timeout: ROUNDS * 60_000 },
      async () => {
        await using ours = await startOurs(server, 'contest', await account('candidate', VERBS));
        await using go = await startGo(server, 'contest');
        const contest = new Contest(ours, go);
        for (let round = 0; round < ROUNDS; round++) await contest.play(round);
        await contest.untilRenewed();
        await go.stop('SIGKILL');
        await expect.poll(() => contest.leader === ours && ours.terms.at(-1)!.to === Infinity).toBe(true);
        expect(await ours.stop('SIGTERM')).toBe(0);
        expect((await read('contest')).spec.holderIdentity).toBe('');

        const endOf = (term: Term): number => {
          const freeze = contest.freezes.get(term);
          return freeze === undefined ? term.to : Math.min(term.to, Math.max(freeze.at, freeze.renewedAt + TTL_MS));
        };
        const overlaps = go.terms.flatMap((theirs) =>
          ours.terms.filter(({ from, to }) => from < endOf(theirs) && theirs.from < to).map((term) => [term, theirs]),
        );
        expect(overlaps).toEqual([]);
        expect(Math.min(ours.terms.length, go.terms.length)).toBeGreaterThanOrEqual(Math.floor(ROUNDS / 2));
        const tokens = ours.terms.map(({ token }) => token!);
        expect(tokens.filter((token, index) => token <= (tokens[index - 1] ?? 0n))).toEqual([]);
        if (process.env['ROUNDS'] === undefined) return;
        const late = [...contest.freezes.keys()].map(
          ({ from, to }) => to - ours.terms.find((next) => next.from > from)!.from,
        );
        const terms = { ours: ours.terms.length, go: go.terms.length };
        console.log({ terms, faults: contest.faults, 'ms that Go led on after a freeze': late.map(Math.round).join() });
      },
    );
  });
}
