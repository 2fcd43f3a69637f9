import { joinBytes } from '../../core/bytes.ts';
import { INTERNALS } from '../../core/copies.ts';
import { QuorateError } from '../../core/errors.ts';
import { internalsOf } from '../../host/log/node-internals.ts';
import type { CommittedCommand, StateMachine } from '../../host/log/state-machine.ts';
import { encodeCount, SnapshotReader } from '../../host/sessions/snapshot-reader.ts';
import type { CommandAnswer } from './call-result.ts';
import type { ReplicaNode } from './replica.ts';

/*
 * Several state machines share one log, and the first byte of an entry selects its machine. Entries of the host
 * (machine 0, which owns the log) are logged unchanged; their first byte is below TAG. An entry of guest N is prefixed
 * with the byte TAG + N. TAG itself prefixes the first command, which all machines apply.
 *
 * A snapshot holds the number of machines, then each machine's length-prefixed chunks, terminated by a 0.
 */
const TAG = 0xa0;

type Machine = StateMachine<CommandAnswer>;
type Chunks = ReturnType<Machine['snapshot']>;

/**
 * Lets several replicas share one log and one snapshot. The host owns the node, and each guest gets a
 * {@link guestNode}. Each replica keeps its own sessions, versions and kind of entries.
 */
export class SharedMachine implements Machine {
  readonly snapshotIsFrozen = true;
  readonly #machines: Machine[];

  constructor(host: Machine) {
    this.#machines = [host];
  }

  /** Returns the number of the guest. Add all guests before the node opens, always in the same order. */
  addGuest(machine: Machine): number {
    return this.#machines.push(machine) - 1;
  }

  apply(entries: readonly CommittedCommand[]): readonly CommandAnswer[] {
    const answers: CommandAnswer[] = [];
    while (answers.length < entries.length) {
      const tag = tagOf(entries[answers.length]!.data);
      let end = answers.length + 1;
      while (end < entries.length && tagOf(entries[end]!.data) === tag) end++;
      const sameTagEntries = entries
        .slice(answers.length, end)
        .map(({ index, data }) => ({ index, data: stripTag(data) }));
      const [results] = this.#machinesOf(tag).map(
        (machine) => machine.apply(sameTagEntries) as readonly CommandAnswer[],
      );
      for (const result of results!) answers.push(result);
    }
    return answers;
  }

  #machinesOf(tag: number | null): readonly Machine[] {
    if (tag === TAG) return this.#machines;
    const number = tag === null ? 0 : tag - TAG;
    if (number >= this.#machines.length) throw this.#unknownFormat(`an entry of the log is for state ${number + 1}`);
    return [this.#machines[number]!];
  }

  checkCommand(entry: Uint8Array): void {
    for (const machine of this.#machinesOf(tagOf(entry))) machine.checkCommand!(stripTag(entry));
  }

  proposalsLost(): void {
    for (const machine of this.#machines) machine.proposalsLost?.();
  }

  firstCommand(): Uint8Array {
    return joinBytes([Uint8Array.of(TAG), this.#machines[0]!.firstCommand!()]);
  }

  async restoredFromBackup(index: number): Promise<void> {
    for (const machine of this.#machines) await machine.restoredFromBackup!(index);
  }

  snapshot(): Chunks {
    return frameSnapshots(this.#machines.map((machine) => machine.snapshot()));
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const reader = new SnapshotReader(chunks);
    const count = await reader.count('the number of states');
    if (count !== this.#machines.length) throw this.#unknownFormat(`the snapshot has ${count} states`);
    for (const machine of this.#machines) await machine.restore(readFramedChunks(reader));
  }

  #unknownFormat(problem: string): QuorateError {
    const remedy = 'install the version of quorate that wrote it';
    return new QuorateError('unknown-format', `${problem}, and this member has ${this.#machines.length}; ${remedy}`);
  }
}

function tagOf(entry: Uint8Array): number | null {
  return entry[0]! >= TAG ? entry[0]! : null;
}

function stripTag(entry: Uint8Array): Uint8Array {
  return tagOf(entry) === null ? entry : entry.subarray(1);
}

async function* frameSnapshots(snapshots: readonly Chunks[]): AsyncGenerator<Uint8Array> {
  yield encodeCount(snapshots.length);
  for (const snapshot of snapshots) {
    for await (const chunk of snapshot) if (chunk.length > 0) yield joinBytes([encodeCount(chunk.length), chunk]);
    yield encodeCount(0);
  }
}

async function* readFramedChunks(reader: SnapshotReader): AsyncGenerator<Uint8Array> {
  for (;;) {
    const length = await reader.count('the size of a chunk');
    if (length === 0) return;
    yield await reader.bytes('a chunk', length);
  }
}

/**
 * The node of a {@link SharedMachine} as a guest uses it. A guest cannot close it.
 *
 * @param stop - stops the host. The guest serves clients until then
 */
export function guestNode(node: ReplicaNode, guest: number, stop: () => Promise<void>): ReplicaNode {
  const tag = Uint8Array.of(TAG + guest);
  const close = async (): Promise<void> => {};
  const view: ReplicaNode = {
    propose: (command, options) => node.propose(joinBytes([tag, command]), options),
    read: (options) => node.read(options),
    ready: (options) => node.ready(options),
    on: (event, listener) => node.on(event, listener),
    status: () => node.status(),
    snapshot: () => node.snapshot(),
    changeMembers: (change, options) => node.changeMembers(change, options),
    stop,
    close,
    [Symbol.asyncDispose]: close,
  };
  return Object.assign(view, { [INTERNALS]: internalsOf(node) });
}
