/** Gives the hosts of the guide `hosting-a-core.md` the part of a node's interface that the stress cluster uses. */
import { buffer } from 'node:stream/consumers';
import { vi } from 'vitest';
import type { MembershipChange } from 'quorate/host';
import type { RaftNodeOptions } from 'quorate/raft';
import { Host, type Application, type HostOptions } from '../../../examples/core-host/host.ts';
import { PaxosHost } from '../../../examples/core-host/paxos-host.ts';
import { RaftHost } from '../../../examples/core-host/raft-host.ts';

interface DigestMachine {
  apply(commands: { data: Uint8Array }[]): Promise<number[]>;
  snapshot(): AsyncIterable<Uint8Array>;
  restore(chunks: Uint8Array[]): Promise<void>;
}

interface LogMachine {
  state(): { log: { bytes: number } };
}

function applicationOf(machine: DigestMachine): Application & { isRestoring: boolean } {
  return {
    isRestoring: false,
    apply: (commands) => machine.apply(commands.map((data) => ({ data }))),
    snapshot: () => buffer(machine.snapshot()),
    async restore(data) {
      this.isRestoring = true;
      await machine.restore([data]);
      this.isRestoring = false;
    },
  };
}

function coreNode(open: (options: HostOptions) => Promise<RaftHost | PaxosHost>) {
  return {
    async open({ transport, journal, clock, members, stateMachine, ...options }: RaftNodeOptions<number>) {
      const { seed = 1, trailingEntries = 10_000, snapshotEveryEntries = 100_000, logMemoryBytes = 64 << 20 } = options;
      const application = applicationOf(stateMachine as unknown as DigestMachine);
      let failed: unknown = null;
      const start = vi.spyOn(Host.prototype as unknown as { start(machine: LogMachine): void }, 'start');
      const host = await open({
        ...{
          transport,
          journal,
          clock: clock!,
          snapshotEveryEntries,
          tuning: { seed, trailingEntries, logMemoryBytes },
        },
        members: Object.keys(members ?? {}),
        application,
        // A snapshot transfer may fail, but the host must not stop.
        onError: () => void host.read().catch((error) => error.cause?.code === 'node-failed' && (failed = error)),
      });
      const state = start.mock.lastCall![0].state();
      start.mockRestore();
      const { id } = transport;
      const snapshotIndex = (): number => (application.isRestoring ? 0 : (host['disk'].snapshot?.header.index ?? 0));
      return {
        status: () => ({
          id,
          role: host.leader === id ? 'leader' : 'follower',
          snapshotIndex: snapshotIndex(),
          queues: { logBytes: state.log.bytes },
          failed,
        }),
        propose: (command: Uint8Array) => host.propose(command),
        changeMembers: (change: MembershipChange) => host.changeMembers(change),
        async snapshot() {
          const before = snapshotIndex();
          host.snapshot();
          while (snapshotIndex() === before) await new Promise<void>((resolve) => clock!.after(10, resolve));
        },
        close: async () => host.close(),
      };
    },
  };
}

export const CORE_NODES = { 'Raft core': coreNode(RaftHost.open), 'Multi-Paxos core': coreNode(PaxosHost.open) };
