import type { Journal } from '../../../src/entries/core.ts';
import type { CommittedCommand } from '../../../src/entries/host.ts';
import { plainCommand, resultOf, type SessionAnswer } from '../../../src/entries/host/sessions.ts';
import type { AnyState } from '../../../src/entries/state.ts';
import { checkpointChunks } from '../../../src/host/driver/checkpoint.ts';
import { openSnapshot } from '../../../src/host/log/snapshot-header.ts';
import { toError, unwrapResult, type CallResult } from '../../../src/replication/state/call-result.ts';
import { withTimestamp } from '../../../src/replication/state/calls/stamp.ts';
import { encodeCall } from '../../../src/replication/state/command.ts';
import { CollectionMachine, type StateMachineOptions } from '../../../src/replication/state/machine.ts';
import { announcement } from '../../../src/replication/state/programs.ts';

/** A single-member in-memory log that applies commands immediately. */
export class StateLog {
  machine: CollectionMachine;
  index = 0;
  /** The proposer's wall clock. */
  wallMs = 1_700_000_000_000;
  readonly #state: AnyState;
  readonly #options: StateMachineOptions;

  constructor(state: AnyState, options: StateMachineOptions = {}) {
    this.#state = state;
    this.#options = options;
    this.machine = new CollectionMachine(state, options);
  }

  /** Applies calls in one batch. A call that throws has its error as its result. */
  all(...calls: readonly (readonly [name: string, ...args: readonly unknown[]])[]): unknown[] {
    return this.apply(calls.map(([name, ...args]) => this.callOf(name, ...args)));
  }

  apply(commands: readonly CommittedCommand[]): unknown[] {
    return (this.machine.apply(commands) as readonly SessionAnswer<CallResult>[]).map((answer) => {
      const result = resultOf(answer);
      return result !== undefined && 'error' in result ? toError(result.error) : unwrapResult(result);
    });
  }

  /** Encodes a call as the next log entry. */
  callOf(name: string, ...args: readonly unknown[]): CommittedCommand {
    return this.command(encodeCall({ name, args }));
  }

  /** Applies one call, and rethrows its error. */
  call(name: string, ...args: readonly unknown[]): unknown {
    const [result] = this.all([name, ...args]);
    if (result instanceof Error) throw result;
    return result;
  }

  query(name: string, ...args: readonly unknown[]): unknown {
    return unwrapResult(this.machine.query({ name, args }));
  }

  /** Announces the commands of a member's release. */
  announce(member: string, commands: readonly string[] | null): void {
    void this.machine.apply([this.command(encodeCall(announcement(member, commands)))]);
  }

  command(payload: Uint8Array): CommittedCommand {
    return { index: ++this.index, data: withTimestamp(plainCommand(payload), this.wallMs) };
  }

  /** Returns a new member restored from a snapshot. */
  async restored(chunks = this.machine.snapshot(), state = this.#state): Promise<StateLog> {
    const log = new StateLog(state, this.#options);
    await log.machine.restore(rechunk(chunks));
    log.index = this.index;
    return log;
  }
}

/** Returns a log restored from the latest snapshot in a member's journal. */
export async function restoredFrom(journal: Journal, state: AnyState): Promise<StateLog> {
  return new StateLog(state).restored((await openSnapshot(checkpointChunks(journal, 'raft'))).rest);
}

/** Splits the bytes into chunks of varying sizes. */
async function* rechunk(chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let size = 1;
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += size, size = (size * 7) % 1009) yield chunk.subarray(at, at + size);
  }
}
