import { sleep, sleepInBackground } from '../../../src/core/waiting/index.ts';
import type { Grant } from '../../../src/entries/coordination.ts';
import { errorResponse } from './api-server.ts';
import { GoCandidate } from './go-candidate.ts';
import { World, type Delivery, type Pod } from './world.ts';

/**
 * Simulates our candidates and a client-go candidate under pauses, partitions, delayed and lost messages, and clock
 * drift.
 */
export class Simulation extends World {
  readonly problems: string[] = [];
  /** The holder and start time of each term. */
  readonly terms: string[] = [];
  readonly #pods: Pod[] = [];
  /** Maps a process name to a check of whether that process is still entitled to the Lease. */
  readonly #holders = new Map<string, () => boolean>();
  #token = 0n;
  #faultsStopped = false;

  async play(): Promise<void> {
    this.#startGo();
    this.#startElection('a');
    this.#startElection('b');
    this.#startMutex('c');
    for (let step = 0; step < 40; step++) {
      this.#injectFault();
      await this.run(this.random() * 10_000);
    }
    this.#faultsStopped = true;
    await this.run(30_000); // the longest fault
    await this.until(() => [...this.#holders.values()].some((isEntitled) => isEntitled()));
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.random() * items.length)]!;
  }

  #join(name: string): Pod {
    const pod = this.pod(name, 0.996 + 0.008 * this.random());
    pod.wallOffsetMs = (this.random() - 0.5) * 7_200_000;
    pod.fateOf = () => this.#randomDelivery();
    this.#pods.push(pod);
    return pod;
  }

  #randomDelivery(): Delivery {
    if (this.#faultsStopped || this.random() < 0.8)
      return { requestMs: this.random() * 30, answerMs: this.random() * 30 };
    return this.#pick<Delivery>([
      { requestMs: this.random() * 20_000 },
      { answerMs: this.random() * 1000 },
      { answerMs: this.random() * 5000 },
      { requestMs: Infinity },
      { answerMs: Infinity },
      { answer: errorResponse(500, 'InternalError') },
    ]);
  }

  #injectFault(): void {
    const holder = this.server.lease?.spec.holderIdentity?.[0] ?? '';
    const pod = (this.random() < 0.5 && this.#pods[[...'gabc'].indexOf(holder)]) || this.#pick(this.#pods);
    const later = (end: () => void): unknown => this.clock.after(this.random() * 30_000, end);
    const cutOff = (): unknown => ((pod.isCutOff = true), later(() => (pod.isCutOff = false)));
    this.#pick<() => unknown>([
      () => (pod.pause(), later(() => pod.resume())),
      cutOff,
      () => {
        // Delay the response to the next write, then partition the pod.
        const answerMs = this.random() * 5000;
        pod.fateOf = ({ method }) => {
          if (method !== 'PUT') return {};
          pod.fateOf = () => this.#randomDelivery();
          this.clock.after(answerMs + 10, cutOff);
          return { answerMs };
        };
      },
      () => (pod.wallOffsetMs += (this.random() - 0.5) * 20_000),
      () => this.server.lease && this.server.edit({}, { labels: { at: this.clock.now() } }),
    ])();
  }

  #recordHolder(name: string, isEntitled: () => boolean): void {
    this.#holders.delete(name);
    for (const [other, isStill] of this.#holders) {
      if (isStill() && isEntitled()) this.problems.push(`${name} and ${other} hold at ${this.clock.now()}`);
    }
    this.#holders.set(name, isEntitled);
  }

  #startGo(): void {
    const pod = this.#join('go');
    const go = new GoCandidate(pod, 'go');
    let terms = 0;
    void go.run(this.random, () => {
      if (go.terms > terms) this.terms.push(`go ${this.clock.now()}`);
      terms = go.terms;
      this.#recordHolder('go', () => pod.now() < go.entitledUntil - 150); // minus the clock drift
    });
  }

  /**
   * Work is entitled to the Lease until it stops, but at most until its deadline plus the safety margin, minus the
   * clock drift.
   */
  async #work(name: string, pod: Pod, ttlMs: number, grant: Grant, workMs: number): Promise<void> {
    if (grant.token <= this.#token) this.problems.push(`the token ${grant.token} of ${name} follows ${this.#token}`);
    this.#token = grant.token;
    this.terms.push(`${name} ${this.clock.now()}`);
    this.#recordHolder(name, () => pod.now() < grant.validUntil + ttlMs / 3 - ttlMs / 100);
    await sleepInBackground(pod, workMs, grant.signal);
    await sleep(pod, this.random() * ttlMs);
    this.#holders.delete(name);
  }

  #startElection(name: string): void {
    const [pod, ttlMs] = [this.#join(name), this.#pick([3000, 6000, 15_000])];
    const election = pod.election({ ttlMs });
    void election.run((grant) => this.#work(name, pod, ttlMs, grant, Infinity));
    const resign = (): void => {
      election.resign().catch(() => {}); // times out if the work is slow to stop
      pod.after(this.random() * 60_000, resign);
    };
    resign();
  }

  /** Starts two callers that share one mutex and sometimes time out. */
  #startMutex(name: string): void {
    const [pod, ttlMs] = [this.#join(name), this.#pick([3000, 15_000])];
    const mutex = pod.mutex({ ttlMs });
    const call = async (caller: string): Promise<never> => {
      for (;;) {
        const taking = this.random() < 0.3 ? mutex.tryLock() : mutex.lock({ timeoutMs: this.random() * 30_000 });
        const grant = await taking.catch(({ code }: { code: string }) => {
          if (code !== 'timeout' && code !== 'unavailable') this.problems.push(`${caller} got ${code}`);
        });
        if (grant) await this.#work(caller, pod, ttlMs, grant, this.random() * 5000).then(() => grant.release());
        await sleep(pod, this.random() * 5000);
      }
    };
    for (const caller of [`${name}1`, `${name}2`]) void call(caller);
  }
}
