import { sleepInBackground, waitAtMost } from '../../../src/core/waiting/index.ts';
import type { LeaseObject, Method } from './api-server.ts';
import type { Pod } from './world.ts';

const [DURATION_MS, DEADLINE_MS, PERIOD_MS] = [15_000, 10_000, 2000];

/**
 * A model of a client-go leader election candidate with the default timings, written from its documentation. It never
 * releases the Lease.
 */
export class GoCandidate {
  /**
   * The time, on this candidate's clock, before which no rival may take the Lease: one lease duration after the start
   * of the last successful attempt.
   */
  entitledUntil = -Infinity;
  /** How many times this candidate has become leader. */
  terms = 0;
  readonly #pod: Pod;
  readonly #identity: string;
  #seen = { record: '', at: 0 };

  constructor(pod: Pod, identity: string) {
    this.#pod = pod;
    this.#identity = identity;
  }

  /** @param onWrite - called after each write that succeeded */
  async run(random: () => number, onWrite: () => void = () => {}): Promise<never> {
    const pod = this.#pod;
    for (let leadsUntil = -Infinity; ;) {
      const startedAt = pod.now();
      if (await this.#attempt()) {
        if (startedAt >= leadsUntil) this.terms++;
        this.entitledUntil = startedAt + DURATION_MS;
        leadsUntil = pod.now() + PERIOD_MS + DEADLINE_MS;
        onWrite();
      }
      await sleepInBackground(pod, PERIOD_MS * (pod.now() < leadsUntil ? 1 : 1 + 1.2 * random()));
    }
  }

  async #attempt(): Promise<boolean> {
    const pod = this.#pod;
    const [startedAt, time] = [pod.now(), new Date(pod.wall()).toISOString().replace('Z', '123Z')];
    const own = { holderIdentity: this.#identity, leaseDurationSeconds: DURATION_MS / 1000, renewTime: time };
    const read = await this.#request('GET');
    if (read?.status === 404) return this.#write('POST', {}, { ...own, acquireTime: time, leaseTransitions: 0 });
    if (read?.status !== 200) return false;
    const { metadata, spec } = read.body as LeaseObject;
    const { holderIdentity = '', leaseDurationSeconds = 0, leaseTransitions = 0 } = spec;
    const seconds = [spec.acquireTime, spec.renewTime].map((text) => text?.slice(0, 19));
    const record = JSON.stringify([holderIdentity, leaseDurationSeconds, leaseTransitions, seconds]);
    if (record !== this.#seen.record) this.#seen = { record, at: pod.now() };
    if (holderIdentity === this.#identity) return this.#write('PUT', metadata, { ...spec, ...own });
    if (holderIdentity !== '' && this.#seen.at + leaseDurationSeconds * 1000 > startedAt) return false;
    return this.#write('PUT', metadata, { ...own, acquireTime: time, leaseTransitions: leaseTransitions + 1 });
  }

  async #write(method: Method, metadata: LeaseObject['metadata'], spec: LeaseObject['spec']): Promise<boolean> {
    return ((await this.#request(method, { metadata, spec }))?.status ?? 500) < 300;
  }

  #request(method: Method, body?: LeaseObject) {
    return waitAtMost({ clock: this.#pod, timeoutMs: DEADLINE_MS / 2 }, this.#pod.exchange(method, body));
  }
}
