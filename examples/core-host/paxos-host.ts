import { randomUUID } from 'node:crypto';
import { openRequests } from 'quorate/host';
import * as paxos from 'quorate/paxos/core';
import type { LogEntry, MultiPaxosCommand, MultiPaxosOutput, MultiPaxosRecord } from 'quorate/paxos/core';
import type { Ballot, SnapshotHeader, VoteRecord } from 'quorate/paxos/core';
import { Disk, type Snapshot } from './disk.ts';
import { Host, type HostOptions } from './host.ts';

type Chunk = Snapshot<SnapshotHeader> & { readonly size: number };

/** How many bytes of a snapshot are requested ahead. It should be about three round trips' worth. */
const READ_AHEAD_BYTES = 1280 * 1024;

export class PaxosHost extends Host<LogEntry, MultiPaxosRecord, SnapshotHeader, MultiPaxosCommand, MultiPaxosOutput> {
  /** Serves the chunks of this server's snapshot, and fetches those of others. */
  readonly #requests = openRequests(this.options.transport.channel('snapshots'), {
    clock: this.options.clock,
    handler: (offset): Chunk => {
      const { header, data } = this.disk.snapshot!;
      return { header, size: data.length, data: data.subarray(Number(offset), Number(offset) + this.chunkBytes) };
    },
  });

  static async open(options: HostOptions): Promise<PaxosHost> {
    const host = new PaxosHost(
      options,
      new Disk(options.journal, (record) => ('number' in record ? record.number : 0)),
    );
    const machineOptions = { ...host.machineOptions(), maxAcceptBytes: host.chunkBytes };
    const state = paxos.initialMultiPaxosState(machineOptions);
    const membership = { voters: options.members.toSorted().map((id) => ({ id, address: null })), learners: [] };
    await host.disk.load(
      options.members.length > 0 ? [{ type: 'founding', membership, identity: randomUUID(), admitted: false }] : [],
      (header) => paxos.replayMultiPaxosSnapshot(state, header),
      (record) => paxos.replayMultiPaxos(state, record),
    );
    const machine = paxos.createMultiPaxos(machineOptions, state);
    for (const { data } of state.memberships) host.connectTo([...data.voters, ...data.learners]);
    await host.start(machine, paxos.parseMultiPaxosMessage);
    return host;
  }

  override close(): void {
    super.close();
    void this.#requests.close();
  }

  protected nameOf({ index, ballot }: { index: number; ballot: Ballot }): string {
    return `${index} ${ballot.round} ${ballot.proposer}`;
  }

  protected entriesOf(records: MultiPaxosRecord[]): LogEntry[] {
    return (records as VoteRecord[]).map(({ entry }) => entry);
  }

  protected deliver(output: MultiPaxosOutput): void {
    switch (output.type) {
      case 'accepted':
        return this.accepted(output.id, this.nameOf(output));
      case 'role':
        return void (this.leader = output.leader);
      case 'checkpoint':
        return this.checkpoint(output.header, output.header.firstIndex, output.keepFrom, output.carry);
      case 'fetchCheckpoint':
        return this.install(
          this.disk.save(() => this.#download(output), output.keepFrom, output.carry),
          ({ index, membership }) => ({ type: 'installed', index, membership }),
          { type: 'installFailed' },
        );
      case 'membership':
        return this.connectTo([...output.membership.voters, ...output.membership.learners]);
      default:
        return this.deliverShared(output);
    }
  }

  async #download(request: MultiPaxosOutput & { type: 'fetchCheckpoint' }): Promise<Snapshot<SnapshotHeader>> {
    const { header, size, data: first } = await this.#fetch(request.from, 0);
    if (header.index < request.index) throw new Error(`the snapshot of ${request.from} is too old`);
    const data = new Uint8Array(size);
    data.set(first);
    let next = first.length;
    const fetchRest = async (): Promise<void> => {
      for (let offset = next; offset < size; offset = next) {
        next += first.length;
        const chunk = await this.#fetch(request.from, offset);
        if (chunk.header.index !== header.index) throw new Error(`${request.from} has replaced its snapshot`);
        data.set(chunk.data, offset);
      }
    };
    await Promise.all(Array.from({ length: READ_AHEAD_BYTES / this.chunkBytes }, fetchRest));
    // The other server's header describes its own journal. This journal keeps the votes from `keepFrom` on.
    return { header: { ...header, firstIndex: header.index + 1, voteCount: request.keepFrom - 1 }, data };
  }

  async #fetch(from: string, offset: number, timeoutMs = 2000): Promise<Chunk> {
    try {
      return (await this.#requests.request(from, offset, { timeoutMs })) as Chunk;
    } catch (error) {
      if (timeoutMs > 20_000 || (this.leader ?? from) !== from) throw error;
      return this.#fetch(from, offset, 1.5 * timeoutMs);
    }
  }
}
