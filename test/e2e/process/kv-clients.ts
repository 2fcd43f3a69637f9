import { KvClient } from '../../../examples/replicated-kv/client.ts';
import { CONTENDED_KEYS, Contention } from '../../../examples/replicated-kv/contention.ts';
import { recordCall, type Call, type History, type Return } from '../../../examples/replicated-kv/history.ts';
import { CLUSTER, KV_CHANNEL, type GetReply, type StatusReply } from '../../../examples/replicated-kv/protocol.ts';
import { RecordedHistory, type Consistency } from '../../../examples/replicated-kv/recorded-history.ts';
import { systemClock, type Cancel, type NodeId } from '../../../src/entries/core.ts';
import { openRequests, type Requests } from '../../../src/entries/host.ts';
import { openTcpTransport, type TcpTransport } from '../../../src/entries/transport/tcp.ts';

/** A generous timeout for every wait in this file. */
const TIMEOUT_MS = 10_000;
/** The read timeout. It is longer than any pause or partition in the tests. */
const READ_TIMEOUT_MS = 20_000;
const READ_EVERY_MS = 50;
const STATUS_TIMEOUT_MS = 250;
const STATUS_POLL_MS = 20;
/** The expected number of calls: low enough that the history keeps every call. */
const CALLS = 10_000;

/** Counts the puts that were acknowledged. */
class PutCounter implements History {
  acknowledged = 0;
  readonly #open = new Set<number>();
  readonly #watchers = new Set<() => void>();
  #calls = 0;

  call({ op }: Call): number {
    const id = ++this.#calls;
    if (op === 'put') this.#open.add(id);
    return id;
  }

  returned(id: number, { outcome }: Return): void {
    if (!this.#open.delete(id) || outcome !== 'ok') return;
    this.acknowledged++;
    for (const check of this.#watchers) check();
  }

  close(): void {}

  /** Resolves when `count` puts have been acknowledged. */
  reached(count: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const timeout = AbortSignal.timeout(TIMEOUT_MS);
      const end = (settle: () => void): void => {
        this.#watchers.delete(check);
        timeout.removeEventListener('abort', onTimeout);
        settle();
      };
      const check = (): void => (this.acknowledged >= count ? end(resolve) : undefined);
      const onTimeout = (): void =>
        end(() => reject(new Error(`${count} puts: only ${this.acknowledged} acknowledged`)));
      this.#watchers.add(check);
      timeout.addEventListener('abort', onTimeout);
      check();
    });
  }
}

/**
 * Clients for the replicated-kv example. Some follow the leader, and write and read a few shared keys. Others keep
 * reading those keys from every server, even a follower or an unresponsive one. All calls are recorded and finally
 * checked for linearizability.
 */
export class KvClients {
  readonly #ids: readonly NodeId[];
  readonly #leaderClient: KvClient;
  readonly #transport: TcpTransport;
  readonly #requests: Requests;
  readonly #puts = new PutCounter();
  readonly #history = new RecordedHistory(this.#puts, CALLS);
  readonly #contention: Contention;
  readonly #contending: Promise<void>;
  #stopReading: Cancel = () => {};
  readonly #pendingReads: Map<NodeId, Set<Promise<void>>>;
  #processes = Contention.processes;

  private constructor(ids: readonly NodeId[], leaderClient: KvClient, transport: TcpTransport) {
    this.#ids = ids;
    this.#leaderClient = leaderClient;
    this.#transport = transport;
    this.#requests = openRequests(transport.channel(KV_CHANNEL), { clock: systemClock, timeoutMs: READ_TIMEOUT_MS });
    this.#pendingReads = new Map(ids.map((id) => [id, new Set()]));
    this.#contention = new Contention(leaderClient, this.#history, 0);
    this.#contending = this.#contention.run();
    this.#contending.catch(() => {}); // `finish` reports the error
    this.#readEverywhere();
  }

  /** Connects, and starts writing and reading. */
  static async open(addresses: Readonly<Record<NodeId, string>>): Promise<KvClients> {
    const options = { id: 'readers', cluster: CLUSTER, listen: null, addresses, reconnectMaxMs: 200 };
    return new KvClients(Object.keys(addresses), await KvClient.open(addresses), await openTcpTransport(options));
  }

  /** Resolves when `count` more puts have been acknowledged. */
  waitForPuts(count: number): Promise<void> {
    return this.#puts.reached(this.#puts.acknowledged + count);
  }

  /** Resolves once a server is leader in a term after `term`. */
  leaderAfter(term: number): Promise<StatusReply> {
    return this.#waitForStatus(
      `a leader after term ${term}`,
      (status) => status.role === 'leader' && status.term > term,
    );
  }

  /** Resolves once the server is a follower in `term` or later, and has applied the log up to `commitIndex`. */
  follower(id: NodeId, { term, commitIndex }: StatusReply): Promise<StatusReply> {
    const follows = (status: StatusReply): boolean =>
      status.node === id && status.role === 'follower' && status.term >= term && status.appliedIndex >= commitIndex;
    return this.#waitForStatus(`${id} as a follower in term ${term} with entry ${commitIndex}`, follows);
  }

  /** The pending reads to a server. Each resolves when the read succeeds or fails. */
  pendingReads(id: NodeId): readonly Promise<void>[] {
    return [...this.#pendingReads.get(id)!];
  }

  /** Stops the workload and checks the history for linearizability. */
  async finish(): Promise<Consistency> {
    this.#contention.stop();
    await this.#contending;
    this.#stopReading();
    await this.#contention.settle();
    await this.close();
    return this.#history.check();
  }

  /** Aborts all calls in flight. */
  async close(): Promise<void> {
    this.#stopReading();
    this.#contention.stop();
    await this.#leaderClient.close();
    await this.#requests.close();
    await this.#transport.close();
  }

  async #waitForStatus(what: string, holds: (status: StatusReply) => boolean): Promise<StatusReply> {
    const giveUpAt = performance.now() + TIMEOUT_MS;
    while (performance.now() < giveUpAt) {
      const requests = this.#ids.map((id) =>
        this.#requests.request(id, { op: 'status' }, { timeoutMs: STATUS_TIMEOUT_MS }),
      );
      for (const reply of await Promise.allSettled(requests)) {
        if (reply.status === 'fulfilled' && holds(reply.value as StatusReply)) return reply.value as StatusReply;
      }
      // Poll: the servers push no events.
      await new Promise<void>((resolve) => systemClock.after(STATUS_POLL_MS, resolve));
    }
    throw new Error(`there was not, within ${TIMEOUT_MS} ms: ${what}`);
  }

  #readEverywhere(): void {
    for (const [id, waiting] of this.#pendingReads) {
      const read = this.#read(id).finally(() => waiting.delete(read));
      waiting.add(read);
    }
    this.#stopReading = systemClock.after(READ_EVERY_MS, () => this.#readEverywhere());
  }

  /**
   * Reads once from one server. Each read gets a new process id, because a process in a history makes one call at a
   * time.
   */
  async #read(id: NodeId): Promise<void> {
    const key = CONTENDED_KEYS[this.#processes % CONTENDED_KEYS.length]!;
    await recordCall(
      this.#history,
      { op: 'get', process: this.#processes++, key },
      {
        make: () => this.#requests.request(id, { op: 'get', key }) as Promise<GetReply>,
        repeats: false,
        describe: (reply) => ({ outcome: 'ok', ...reply }),
      },
    ).catch(() => {}); // the history has already recorded the failure
  }
}
