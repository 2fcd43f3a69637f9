import { randomInt } from 'node:crypto';
import { QuorateError, type Channel, type Clock, type Journal, type Machine, type Transport } from 'quorate/core';
import { ChannelDriver, NotLeaderError, type Member, type MembershipChange, type Refusal } from 'quorate/host';
import type { LogMachineCommand, LogMachineOptions, LogMachineOutput } from 'quorate/host';
import type { Disk, Snapshot } from './disk.ts';

/** The replicated state. The host calls one method at a time. */
export interface Application {
  /** Returns one result for each command. */
  apply(commands: Uint8Array[]): unknown[] | Promise<unknown[]>;
  snapshot(): Uint8Array | Promise<Uint8Array>;
  restore(data: Uint8Array): void | Promise<void>;
}

export interface HostOptions {
  readonly transport: Transport;
  readonly journal: Journal;
  readonly clock: Clock;
  readonly application: Application;
  /** The ids of the initial members, whose addresses the transport knows; none for a server that joins later. */
  readonly members: readonly string[];
  readonly snapshotEveryEntries: number;
  readonly tuning?: Partial<LogMachineOptions>;
  /** Called when a snapshot could not be stored, and when the host stops because of an error. */
  readonly onError: (error: unknown) => void;
}

type AnyEntry = { readonly type: string; readonly index: number; readonly data: unknown };
type Call = { resolve(result: unknown): void; reject(error: unknown): void };

const CALL_TIMEOUT_MS = 10_000;
const MAX_CHUNK_BYTES = 256 * 1024;

/** A refused request had no effect, except for a leadership transfer that timed out. */
function errorFor({ reason, leader }: { reason: Refusal; leader: string | null }): Error {
  if (reason === 'notLeader') return new NotLeaderError(leader);
  return new QuorateError(reason, `refused: ${reason}`, { outcome: reason === 'timeout' ? 'unknown' : 'failed' });
}

/** The part of a host that Raft and Multi-Paxos share. */
export abstract class Host<Entry extends AnyEntry, Record, Header extends { index: number }, Command, Output> {
  /** The leader, as far as this server knows. */
  leader: string | null = null;
  protected readonly options: HostOptions;
  protected readonly disk: Disk<Record, Header>;
  protected readonly channel: Channel;
  /** The size of batches and snapshot chunks. It leaves space for the encoding. */
  protected readonly chunkBytes: number;
  #driver!: ChannelDriver<unknown, Command | LogMachineCommand<Entry>, Output, Record, unknown>;
  readonly #calls = new Map<number, Call>();
  /** The ids of the accepted proposals, by the name of their entry. */
  readonly #proposals = new Map<string, number>();
  /** The confirmed reads: the index that each waits for, by id. */
  readonly #reads = new Map<number, number>();
  #lastId = 0;
  #applied = 0;
  #taken: Snapshot<number> | undefined;
  #takenAt = 0;
  #tasks = Promise.resolve();

  protected constructor(options: HostOptions, disk: Disk<Record, Header>) {
    this.options = options;
    this.disk = disk;
    this.channel = options.transport.channel('log');
    this.chunkBytes = Math.min(MAX_CHUNK_BYTES, Math.floor(this.channel.supports.maxBytes / 4));
  }

  /** Resolves with the command's result. Call it on the leader. */
  async propose(command: Uint8Array): Promise<unknown> {
    if (command.length > this.channel.supports.maxBytes - 1024)
      throw new QuorateError('too-large', 'the command does not fit into a message');
    return this.call((id) => ({ type: 'propose', id, payloads: [Uint8Array.from(command)] }));
  }

  /** Resolves once the application reflects every command that was acknowledged before the call. */
  async read(): Promise<void> {
    await this.call((id) => ({ type: 'read', id }));
  }

  /** Call it on the leader. Start a new server first, with an empty disk and no `members`. */
  async changeMembers(change: MembershipChange): Promise<void> {
    await this.call((id) => ({ type: 'changeMembers', id, change }));
  }

  /** Takes a snapshot. The machine then asks to store it, with the output `checkpoint`. */
  snapshot(): void {
    this.#enqueue(async () => {
      this.#taken = { header: (this.#takenAt = this.#applied), data: await this.options.application.snapshot() };
      this.command({ type: 'snapshot', index: this.#applied });
    });
  }

  close(): void {
    this.#driver.close();
  }

  /** Identifies an entry. A new leader may put another entry at the same index. */
  protected abstract nameOf(entry: Entry): string;
  protected abstract entriesOf(records: Record[]): Entry[];
  protected abstract deliver(output: Output): void;

  protected machineOptions(): LogMachineOptions {
    const { transport, tuning } = this.options;
    const { ordered } = this.channel.supports;
    return { id: transport.id, incarnation: randomInt(1, 2 ** 47), ordered, ...tuning };
  }

  /** Restores the application, and runs the machine: its timer, its messages and its writes. */
  protected async start<Message>(
    machine: Machine<Message, Command | LogMachineCommand<Entry>, Output, Record, unknown>,
    parse: (value: unknown) => Message | undefined,
  ): Promise<void> {
    if (this.disk.snapshot) await this.#restore(this.disk.snapshot);
    this.#driver = new ChannelDriver<unknown, Command | LogMachineCommand<Entry>, Output, Record, unknown>({
      machine,
      parse,
      clock: this.options.clock,
      channel: this.channel,
      store: (records) => this.disk.append(records),
      deliver: (output) => this.deliver(output),
      dropped: (peer) => this.command({ type: 'unreachable', peer }),
      ended: (reason) => this.#calls.forEach((call) => call.reject(reason)),
      failed: this.options.onError,
    });
  }

  protected command(command: Command | LogMachineCommand<Entry>): void {
    this.#driver.command(command);
  }

  /** Carries out the outputs that both machines have. */
  protected deliverShared(output: LogMachineOutput<Entry>): void {
    switch (output.type) {
      case 'apply':
        return this.#enqueue(() => this.#apply(output.entries));
      case 'readLog':
        return void this.disk.read(output.from, output.to, output.maxBytes).then(
          (records) => this.command({ type: 'logRead', reader: output.reader, entries: this.entriesOf(records) }),
          (error: unknown) => this.#driver.fail(error),
        );
      case 'readable':
        this.#reads.set(output.id, output.index);
        return this.#advanceTo(this.#applied);
      case 'membersChanged':
        return this.resolve(output.id);
      case 'refused':
        return this.#calls.get(output.id)?.reject(errorFor(output));
      case 'lost':
        return this.#calls
          .get(output.id)
          ?.reject(new QuorateError('lost', 'leadership was lost', { outcome: 'unknown' }));
      case 'tooLarge':
      case 'snapshotNeeded':
        return; // only after the command `limit`, which this host does not use
      case 'denied':
        return this.#driver.fail(new QuorateError('journal-lost', `${output.by} knows this server with another disk`));
    }
  }

  /** Gives the machine a request, and waits for the output with the same id. */
  protected async call(commandWith: (id: number) => Command | LogMachineCommand<Entry>): Promise<unknown> {
    this.#driver.requireOpen();
    const id = ++this.#lastId;
    const result = new Promise((resolve, reject) => this.#calls.set(id, { resolve, reject }));
    const cancelTimer = this.options.clock.after(CALL_TIMEOUT_MS, () => {
      this.#calls.get(id)!.reject(new QuorateError('timeout', 'no decision yet', { outcome: 'unknown' }));
      this.command({ type: 'cancelChange', id }); // an unfinished membership change would block all others
      for (const [name, proposal] of this.#proposals) if (proposal === id) this.#proposals.delete(name);
    });
    this.command(commandWith(id));
    return result.finally(() => (cancelTimer(), this.#calls.delete(id)));
  }

  protected resolve(id: number, result?: unknown): void {
    this.#calls.get(id)?.resolve(result);
  }

  /** Tells the transport where the members are. */
  protected connectTo(members: readonly Member[]): void {
    const { transport } = this.options;
    for (const { id, address } of members)
      if (address !== null && id !== transport.id) transport.setAddress(id, address);
  }

  protected accepted(id: number, entryName: string): void {
    if (this.#calls.has(id)) this.#proposals.set(entryName, id);
  }

  /** Stores this server's own snapshot. If that fails, the log stays as it is until the next snapshot. */
  protected checkpoint(header: Header, firstIndex: number, keepFrom: number, carry: readonly Record[]): void {
    if (this.#taken?.header !== header.index || this.disk.saving > 0) return;
    const snapshot = { header, data: this.#taken.data };
    this.#taken = undefined;
    this.disk
      .save(async () => snapshot, keepFrom, carry)
      .then(() => this.command({ type: 'compacted', index: header.index, firstIndex }), this.#report);
  }

  /** Once another server's snapshot is stored, restores the application from it, and answers the machine. */
  protected install(stored: Promise<void>, installed: (header: Header) => Command, failed: Command): void {
    stored.then(
      () => {
        const snapshot = this.disk.snapshot!;
        this.#enqueue(() => this.#restore(snapshot).then(() => this.command(installed(snapshot.header))));
      },
      (error: unknown) => {
        this.#report(error);
        this.command(failed);
      },
    );
  }

  /** Closing the journal interrupts a snapshot, which is no failure. */
  readonly #report = (error: unknown): void => {
    if (this.#driver.over === null) this.options.onError(error);
  };

  /** Runs the calls of the application one at a time. A failure stops the server, whose state is then unknown. */
  #enqueue(task: () => Promise<void>): void {
    this.#tasks = this.#tasks
      .then(() => (this.#driver.over === null ? task() : undefined))
      .catch((error: unknown) => this.#driver.fail(error));
  }

  async #apply(entries: readonly Entry[]): Promise<void> {
    const commands = entries.filter(({ type }) => type === 'command');
    const results = await this.options.application.apply(commands.map(({ data }) => data as Uint8Array));
    commands.forEach((entry, i) => {
      this.resolve(this.#proposals.get(this.nameOf(entry)) ?? 0, results[i]);
      this.#proposals.delete(this.nameOf(entry));
    });
    this.#advanceTo(entries.at(-1)!.index);
    this.command({ type: 'applied', index: this.#applied });
    if (this.#applied - this.#takenAt >= this.options.snapshotEveryEntries && this.disk.saving === 0) this.snapshot();
  }

  async #restore({ header, data }: Snapshot<Header>): Promise<void> {
    await this.options.application.restore(data);
    this.#advanceTo((this.#takenAt = header.index));
  }

  #advanceTo(applied: number): void {
    this.#applied = applied;
    for (const [id, index] of this.#reads) if (index <= applied && this.#reads.delete(id)) this.resolve(id);
  }
}
