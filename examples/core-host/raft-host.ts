import { randomUUID } from 'node:crypto';
import * as raft from 'quorate/raft/core';
import type { Entry, RaftCommand, RaftOutput, RaftRecord, SnapshotHeader } from 'quorate/raft/core';
import { Disk } from './disk.ts';
import { Host, type HostOptions } from './host.ts';

export class RaftHost extends Host<Entry, RaftRecord, SnapshotHeader, RaftCommand, RaftOutput> {
  /** The chunks of the snapshot that is being received. */
  #chunks: Uint8Array[] = [];

  static async open(options: HostOptions): Promise<RaftHost> {
    const host = new RaftHost(options, new Disk(options.journal, (record) => ('index' in record ? record.index : 0)));
    const machineOptions = {
      ...host.machineOptions(),
      maxAppendBytes: host.chunkBytes,
      snapshotChunkBytes: host.chunkBytes,
    };
    const state = raft.initialState(machineOptions);
    const voters = options.members.map((id) => ({ id, address: null }));
    const isAlone = voters.length === 1;
    const bootstrap: RaftRecord[] = [
      { type: 'identity', identity: randomUUID(), admitted: isAlone, introduced: isAlone },
      { type: 'configuration', index: 1, term: 1, data: raft.configurationOf(voters) },
    ];
    await host.disk.load(
      voters.length > 0 ? bootstrap : [],
      (header) => raft.replaySnapshot(state, header),
      (record) => raft.replay(state, record),
    );
    for (const { configuration } of state.configurations) host.#useConfiguration(configuration);
    await host.start(raft.create(machineOptions, state), raft.parseMessage);
    return host;
  }

  /** Hands leadership to a voter; by default to the one that is best prepared. */
  async transferLeadership(to: string | null = null): Promise<void> {
    await this.call((id) => ({ type: 'transfer', id, to }));
  }

  protected nameOf({ index, term }: { index: number; term: number }): string {
    return `${index} ${term}`;
  }

  protected entriesOf(records: RaftRecord[]): Entry[] {
    return records as Entry[];
  }

  protected deliver(output: RaftOutput): void {
    switch (output.type) {
      case 'accepted':
        return this.accepted(output.id, this.nameOf(output));
      case 'role':
        return void (this.leader = output.leader);
      case 'checkpoint': {
        const { index, term, configuration, firstIndex, carry } = output;
        return this.checkpoint({ index, term, configuration }, firstIndex, firstIndex, carry);
      }
      case 'readSnapshot':
        return this.#readChunk(output);
      case 'receiveSnapshot':
        return this.#receiveChunk(output);
      case 'abandonSnapshot':
        return void (this.#chunks = []);
      case 'configuration':
        return this.#useConfiguration(output.configuration);
      case 'transferred':
        return this.resolve(output.id);
      case 'drained':
      case 'removed':
        return; // notifications, which need no answer
      default:
        return this.deliverShared(output);
    }
  }

  #useConfiguration({ voters, outgoing, learners }: raft.Configuration): void {
    this.connectTo([...outgoing, ...voters, ...learners]);
  }

  #readChunk({ to, index, offset, maxBytes }: RaftOutput & { type: 'readSnapshot' }): void {
    const { header, data: all } = this.disk.snapshot!;
    const data = header.index === index ? all.subarray(offset, offset + maxBytes) : null;
    this.command({ type: 'snapshotRead', to, index, offset, data, done: offset + maxBytes >= all.length });
  }

  #receiveChunk(output: RaftOutput & { type: 'receiveSnapshot' }): void {
    const { index, term, configuration, offset, data, firstIndex = Infinity, carry } = output;
    if (offset === 0) this.#chunks = [];
    this.#chunks.push(data);
    this.command({ type: 'snapshotReceived', index, offset: offset + data.length });
    if (!output.done) return;
    const snapshot = { header: { index, term, configuration }, data: Buffer.concat(this.#chunks.splice(0)) };
    this.#useConfiguration(configuration);
    const stored = this.disk.save(async () => snapshot, firstIndex, carry);
    this.install(stored, () => ({ type: 'installed', index }), { type: 'installFailed', index });
  }
}
