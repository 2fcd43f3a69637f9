import { Readable } from 'node:stream';
import { expect, it, vi } from 'vitest';
import { onNodeFailure, notifyNodeFailure } from '../../../src/host/log/node-failure.ts';
import { internalsOf } from '../../../src/host/log/node-internals.ts';
import type { CommittedCommand } from '../../../src/host/log/state-machine.ts';
import { guestNode, SharedMachine } from '../../../src/replication/state/shared-log.ts';

function share(count: number) {
  const machines = Array.from({ length: count }, (_, number) => ({
    apply: vi.fn((entries: CommittedCommand[]) =>
      entries.map(({ index, data }) => `${number} ${index} ${data.join()}`),
    ),
    firstCommand: () => Uint8Array.of(9),
    checkCommand: vi.fn(),
    restoredFromBackup: vi.fn(),
    snapshot: () => [Uint8Array.of(number), new Uint8Array(0), Uint8Array.of(7, 8)],
    restored: [] as number[],
    async restore(chunks: AsyncIterable<Uint8Array>) {
      for await (const chunk of chunks) this.restored.push(...chunk);
    },
  }));
  const shared = new SharedMachine(machines[0] as never);
  for (const guest of machines.slice(1)) shared.addGuest(guest as never);
  return { shared, machines };
}

it('a shared log routes each entry to the state machine that owns the entry', () => {
  const { shared, machines } = share(3);
  const entries = [shared.firstCommand(), [0xa2, 1], [0xa2, 2], [5, 3], [0xa1, 4]];
  const answers = shared.apply(entries.map((bytes, index) => ({ index, data: Uint8Array.from(bytes) })));
  expect(answers).toEqual(['0 0 9', '2 1 1', '2 2 2', '0 3 5,3', '1 4 4']);
  for (const { apply } of machines) expect(apply).toHaveBeenCalledTimes(2);
  shared.checkCommand(Uint8Array.of(0xa1, 6));
  expect(machines[1]!.checkCommand).toHaveBeenCalledWith(Uint8Array.of(6));
  expect(() => shared.checkCommand(Uint8Array.of(0xa3))).toThrow('is for state 4, and this member has 3');
});

it('a shared log restores all state machines, and rejects a snapshot with a different machine count', async () => {
  const { shared, machines } = share(3);
  await expect(shared.restore(Readable.from(share(4).shared.snapshot()))).rejects.toThrow('has 4 states');
  await shared.restore(Readable.from(shared.snapshot()));
  await shared.restoredFromBackup(500);
  expect(machines.map(({ restored }) => restored.join())).toEqual(['0,7,8', '1,7,8', '2,7,8']);
  for (const { restoredFromBackup } of machines) expect(restoredFromBackup).toHaveBeenCalledWith(500);
});

it("a guest node shares its host's cluster id and failure notifications", () => {
  const node = {};
  internalsOf(node).clusterId = 'id' as never;
  const view = guestNode(node as never, 1, async () => {});
  const failed = vi.fn();
  onNodeFailure(view, failed);
  notifyNodeFailure(node);
  expect(internalsOf({ ...view }).clusterId).toBe('id');
  expect(failed).toHaveBeenCalledOnce();
});
