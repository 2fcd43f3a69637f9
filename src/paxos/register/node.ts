import { sizeOf } from '../../core/codec/plain-size.ts';
import { ClosedError, InvalidOptionError } from '../../core/errors.ts';
import type { FixedMembers } from '../../core/members.ts';
import { isNodeId, type NodeId } from '../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import type { ReportOptions } from '../../core/report.ts';
import { systemSeed } from '../../core/system.ts';
import type { Channel } from '../../core/transport.ts';
import { sleepInBackground } from '../../core/waiting/index.ts';
import { Lifetime } from '../../core/waiting/lifetime.ts';
import { ChannelDriver, type NodeStatus } from '../../host/driver/channel-driver.ts';
import { Emitter, type NodeEmitter } from '../../host/driver/emitter.ts';
import { resolveSizeOption, maxPayloadBytes } from '../../host/driver/group.ts';
import { setAddresses } from '../../host/driver/member-addresses.ts';
import type { Member } from '../../host/driver/members.ts';
import { callListeners, emitFailure } from '../../host/driver/node-events.ts';
import {
  resolveNodeOptions,
  type NodeOptions,
  resolveReporting,
  type Reporting,
} from '../../host/driver/node-options.ts';
import type { OptionGuard } from '../../host/driver/option-guard.ts';
import { RecordCheckpoints } from '../../host/driver/record-checkpoints.ts';
import { waitUntilReady, type ReadyOptions } from '../../host/log/ready.ts';
import { checkCallOptions, type CallOptions } from '../../host/requests/call-options.ts';
import { openCall, OpenCalls, type OpenCall } from '../../host/requests/open-calls.ts';
import { findQuorumProblems } from '../quorum-problems.ts';
import { guardFixedQuorums } from '../quorums-check.ts';
import type { Once, RegisterCommand, RegisterOutput } from './commands.ts';
import { callError, type CallType } from './errors.ts';
import { encodeCheckpoint, encodeRecords, recoverRegisters } from './journal.ts';
import { RegisterMachine } from './machine.ts';
import type { RegisterMessage } from './messages.ts';
import {
  MAX_MS,
  resolveRegisterOptions,
  type ChangeFunctions,
  type RegisterOptions,
  type ResolvedRegisterOptions,
} from './options.ts';
import { isRegisterKey, parseRegisterMessage } from './parse.ts';
import type { WithoutBufferParameters, WithPlainBytes } from './plain-bytes.ts';
import type { RegisterRecord, RegisterState } from './state.ts';
import { deepCopy, getOwn } from './value.ts';

/** Options of a {@link RegisterNode}. */
export interface RegisterNodeOptions<Changes extends ChangeFunctions = ChangeFunctions>
  extends NodeOptions, ReportOptions, Omit<RegisterOptions, 'id' | 'members' | 'changes' | 'changeTimeoutMs'> {
  /**
   * All nodes that hold the registers, by id, with the addresses at which the others reach them (`null` when the
   * transport knows them already). Must be the same on every node, and never change.
   */
  readonly members: FixedMembers;
  /**
   * The change functions, by name. A node needs only the functions that its own callers use. They get bytes as a plain
   * `Uint8Array`, even if a `Buffer` was stored.
   */
  readonly changes: Changes & NoInfer<WithoutBufferParameters<Changes>>;
  /**
   * The timeout for a change or read, in milliseconds. After a timeout, the outcome is `unknown` if the change was
   * already proposed, otherwise `failed`.
   * @defaultValue 10000
   */
  readonly callTimeoutMs?: number;
  /**
   * The number of bytes of records after which the journal is replaced by a checkpoint of all registers. If the last
   * checkpoint was larger, its size is used instead. The journal thus needs at most about three times the size of the
   * registers, plus this value.
   * @defaultValue 16 MiB: a restart reads that much in a fraction of a second
   */
  readonly checkpointEveryBytes?: number;
}

const OPTION_KEYS = `transport journal clock group onError log members changes callTimeoutMs
  checkpointEveryBytes quorums repeatMs backoffMs collectEveryMs maxRegisters maxValueBytes maxClients
  maxPendingChanges maxMessageBytes maxUnstoredBytes seed`;

/** {@link RegisterNodeOptions} after validation, with the defaults filled in. */
interface ResolvedRegisterNodeOptions extends Required<NodeOptions>, Reporting {
  readonly members: readonly Member[];
  readonly registers: ResolvedRegisterOptions;
  readonly channel: Channel;
  readonly checkpointEveryBytes: number;
}

/**
 * Checks options, fills in the defaults, and tells the transport where the members are.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 * @throws DisjointQuorumsError when a quorum of phase 1 and one of phase 2 have no member in common
 */
function resolveRegisterNodeOptions(options: RegisterNodeOptions): ResolvedRegisterNodeOptions {
  checkOptionKeys('RegisterNode.open', options, OPTION_KEYS);
  const node = resolveNodeOptions(options, 'registers');
  const { transport, members } = node;
  const callTimeoutMs = options.callTimeoutMs ?? 10_000;
  checkNumber('callTimeoutMs', callTimeoutMs, { min: 1, max: MAX_MS, integer: false });
  const base = resolveRegisterOptions({
    ...options,
    changeTimeoutMs: callTimeoutMs,
    id: transport.id,
    members: members.map(({ id }) => id).sort(),
    seed: options.seed ?? systemSeed(),
  });
  const channel = transport.channel(node.group);
  const maxBytes = maxPayloadBytes(channel) - APPLIED_BYTES * (base.minClients + members.length);
  const registers = {
    ...base,
    maxValueBytes: resolveSizeOption('maxValueBytes', options, base, maxBytes),
    maxMessageBytes: resolveSizeOption('maxMessageBytes', options, base, maxBytes),
  };
  setAddresses(transport, members);
  const checkpointEveryBytes = options.checkpointEveryBytes ?? 16 * 1024 * 1024;
  checkNumber('checkpointEveryBytes', checkpointEveryBytes, { min: 1 });
  return { ...node, ...resolveReporting(options), registers, channel, checkpointEveryBytes };
}

/** The bytes reserved in a message for each entry of `applied`: the last change of a client or member. */
const APPLIED_BYTES = 160;

/** The register that `ready` reads. Any key would do. */
const READY_KEY = 'quorate/ready';

type OpenRegisterCall = OpenCall<unknown> & { readonly type: CallType };

/** The events of a {@link RegisterNode}, with the arguments of their listeners. */
export interface RegisterNodeEvents {
  /** The node now takes part, and calls made earlier start. Emitted once in the life of a journal. */
  admitted: [];
  /** The journal failed: open the node again. Without a listener, the error is uncaught. */
  failed: [error: unknown];
}

/** Options of a change. */
export interface ChangeOptions extends CallOptions {
  /**
   * Makes the change safe to retry after an unknown outcome, on any node: it is applied at most once, and a retry
   * resolves with the first result. This holds until `maxClients` other clients have changed the register, or it is
   * deleted. A register keeps 64 KiB of results; a retry whose result is gone rejects with `superseded`.
   * @defaultValue none: a repeated call applies the change again
   */
  readonly once?: Once;
}

/**
 * The parameters of `change` after the function's name: its argument, if it takes one, and options.
 *
 * @typeParam Change - the function
 */
export type ChangeArguments<Change extends (...parameters: never) => unknown> =
  Parameters<Change> extends [unknown, unknown]
    ? [argument: Parameters<Change>[1], options?: ChangeOptions]
    : [argument?: Parameters<Change>[1], options?: ChangeOptions];

/** The type of the register values that the given change functions work on. */
export type RegisterValue<Changes extends ChangeFunctions> = WithPlainBytes<ReturnType<Changes[keyof Changes]>> | null;

/** The status of a {@link RegisterNode}. */
export interface RegisterNodeStatus extends NodeStatus {
  /** The members whose data this node still needs before it takes part. */
  readonly waitingFor: readonly NodeId[];
  /** The number of registers on this node, including deleted ones that are not yet forgotten. */
  readonly registers: number;
  /** Pending calls on this node. */
  readonly pending: number;
}

/**
 * One node of a set of linearizable registers: runs a {@link RegisterMachine} on a transport, a journal and a clock.
 * Every node takes calls for every register, and a majority of the nodes suffices. Made by {@link RegisterNode.open}.
 *
 * Use it for independent values: counters, leases, settings. It cannot change several registers atomically. If many
 * nodes change one register at the same time, they conflict, and a log with a leader is faster (`quorate/raft`).
 *
 * - If the records of `once` do not fit alongside the value in `maxMessageBytes`, the default of `maxClients` shrinks,
 *   to no less than 100.
 * - A deleted key uses a little memory until every node has learned of the deletion. `delete` also forgets the
 *   register's `once` records. After a change returns `null`, they stay for at least six times `callTimeoutMs`, unless
 *   more than half of `maxRegisters` is in use.
 * - Nodes that change the same register take turns: once a change has waited for ten times `backoffMs`, the nodes with
 *   younger changes pause until it is proposed. A distant node therefore slows the others while it writes.
 * - Limits bound memory and disk: `maxRegisters`, `maxValueBytes`, `maxPendingChanges`, `checkpointEveryBytes`. A node
 *   with a slow disk queues at most `maxUnstoredBytes`, while the other nodes continue.
 */
export class RegisterNode<Changes extends ChangeFunctions = ChangeFunctions>
  extends Emitter<RegisterNodeEvents>
  implements AsyncDisposable
{
  readonly #options: ResolvedRegisterNodeOptions;
  readonly #state: RegisterState;
  readonly #driver: ChannelDriver<RegisterMessage, RegisterCommand, RegisterOutput, RegisterRecord, RegisterState>;
  /** The pending calls, by command id. */
  readonly #calls: OpenCalls<number, OpenRegisterCall>;
  #lastCallId = 0;
  readonly #lifetime = new Lifetime('the node');

  /**
   * Recovers from the journal and starts the node. A node with an empty journal first fetches the data of all other
   * nodes, because it may have lost a journal with promises in it. So all nodes of a new cluster must be up once.
   *
   * @throws InvalidOptionError naming the option, the value and what is allowed
   * @throws DisjointQuorumsError when a quorum of phase 1 and one of phase 2 have no member in common
   * @throws QuorateError with code `malformed` when the journal holds records that a `RegisterNode` did not write
   * @throws QuorateError with code `journal-mismatch` when the journal was written with other `members` or `quorums`
   */
  static async open<Changes extends ChangeFunctions>(
    options: RegisterNodeOptions<Changes>,
  ): Promise<RegisterNode<Changes>> {
    const resolved = resolveRegisterNodeOptions(options);
    const { journal, group, registers } = resolved;
    const guard = guardFixedQuorums(resolved, registers);
    const state = await recoverRegisters(journal, group, registers, guard);
    if (state.admitted) guard.requireUnchanged(); // until then the node has not voted
    return new RegisterNode<Changes>(resolved, state, guard);
  }

  private constructor(options: ResolvedRegisterNodeOptions, state: RegisterState, guard: OptionGuard) {
    super();
    this.#options = options;
    this.#state = state;
    const { journal, group, registers, checkpointEveryBytes } = options;
    this.#calls = new OpenCalls(options.clock, 'the call', Infinity); // the machine enforces the timeouts
    const checkpoints = new RecordCheckpoints({
      journal,
      group,
      everyBytes: checkpointEveryBytes,
      chunks: () => encodeCheckpoint(state, guard),
      report: options.reporter.failures('a checkpoint of the registers failed'),
    });
    this.#driver = new ChannelDriver({
      ...options,
      machine: new RegisterMachine(registers, state),
      gate: guard,
      parse: parseRegisterMessage,
      store: (writes) => {
        const records = encodeRecords(group, writes, guard);
        const stored = journal.append(records);
        checkpoints.appended(records);
        return stored;
      },
      deliver: (output) => this.#deliver(output),
      peerChanged: () => this.#submitLimits(),
      ended: (reason) => this.#handleClosed(reason),
      failed: (error) => emitFailure(error, () => this.emit('failed', error), options.onError, options),
    });
    this.#submitLimits();
  }

  /** Gives the machine the message size limit of each connected member, which may be lower than this node's limit. */
  #submitLimits(): void {
    const { channel, registers } = this.#options;
    for (const member of registers.members) {
      if (channel.maxBytesTo?.(member) === undefined) continue;
      this.#driver.command({ type: 'limit', peer: member, maxBytes: maxPayloadBytes(channel, [member]) });
    }
  }

  /**
   * Resolves when calls can succeed: this node takes part, and a quorum has answered a read. Retries until then.
   *
   * @throws NotReadyError when the wait times out or the node fails; the message gives the cause and the remedy
   * @throws ClosedError when the node is closed
   */
  ready(options?: ReadyOptions): Promise<void> {
    const { transport, clock, registers } = this.#options;
    return waitUntilReady(this.#options, options, {
      driver: this.#driver,
      probe: (signal) =>
        this.#call({ type: 'read', key: READY_KEY }, { signal }).then(
          () => true,
          () => false,
        ),
      pause: (signal) => sleepInBackground(clock, registers.repeatMs, signal),
      problems: () => {
        const { admitted, waitingFor } = this.status();
        return findQuorumProblems(transport, admitted, admitted ? this.#unreachableMembers() : waitingFor);
      },
    });
  }

  #unreachableMembers(): NodeId[] {
    const { transport, registers } = this.#options;
    const connected = transport.status().peers.flatMap(({ id, connected }) => (connected ? [id] : []));
    return registers.members.filter((id) => id !== transport.id && !connected.includes(id));
  }

  /**
   * Applies one of the functions in `changes` to a register, creating the register if needed. Resolves with the
   * function's result once it is chosen. Costs one round trip and one disk write if this node made the last change to
   * the register, otherwise two of each.
   *
   * @throws ChangeRejectedError when the function threw, or returned a value that is not plain data
   * @throws TimeoutError with outcome `failed`, or with outcome `unknown` when the change may have been applied or may
   * still be applied
   * @throws QuorateError with outcome `failed`: `too-large`, `overloaded`, `too-many-registers`, `closed`; with outcome
   * `unknown`: `superseded`, `closed`, `node-failed`
   */
  async change<Name extends string & keyof Changes>(
    key: string,
    name: Name,
    ...rest: ChangeArguments<Changes[Name]>
  ): Promise<WithPlainBytes<ReturnType<Changes[Name]>>> {
    const [argument = null, options] = rest as [unknown, ChangeOptions?];
    checkCallOptions('change', options, 'signal once', this.#options.reporter);
    const { changes } = this.#options.registers;
    if (getOwn(changes, name) === undefined) {
      throw new InvalidOptionError(
        'name',
        name,
        `the name of a function in changes: ${Object.keys(changes).join(', ')}`,
      );
    }
    if (sizeOf(argument) === Infinity) throw new InvalidOptionError('argument', argument, PLAIN_DATA_RULE);
    const once = checkOnce(options?.once);
    const command = { type: 'change', key, name, argument: deepCopy(argument), once } as const;
    return (await this.#call(command, options)) as WithPlainBytes<ReturnType<Changes[Name]>>;
  }

  /**
   * Reads the value of a register; `null` if the register does not exist. The read is linearizable: it sees every
   * change that completed before the call. Costs one round trip and no disk write, unless a change is in progress.
   *
   * @throws TimeoutError when too few nodes answer
   * @throws QuorateError with code `overloaded`, `closed` or `node-failed`
   */
  async read(key: string, options?: CallOptions): Promise<RegisterValue<Changes>> {
    checkCallOptions('read', options, 'signal', this.#options.reporter);
    return (await this.#call({ type: 'read', key }, options)) as RegisterValue<Changes>;
  }

  /**
   * Deletes a register: it reads as `null` from now on. The nodes forget it once all of them know of the deletion. Its
   * record of changes made with `once` is forgotten too.
   *
   * @throws TimeoutError with outcome `failed`, or with outcome `unknown` when the register may have been deleted or
   * may still be deleted
   * @throws QuorateError with the same codes as {@link RegisterNode.change}
   */
  async delete(key: string, options?: CallOptions): Promise<void> {
    checkCallOptions('delete', options, 'signal', this.#options.reporter);
    await this.#call({ type: 'delete', key }, options);
  }

  /** Returns the current status of this node. */
  status(): RegisterNodeStatus {
    const { admitted, recovery, registerCount } = this.#state;
    return {
      id: this.#options.registers.id,
      admitted,
      waitingFor: Object.keys(recovery?.waiting ?? {}),
      registers: registerCount,
      pending: this.#calls.size,
      ...this.#driver.status,
    };
  }

  /** Stops the node gracefully: refuses new calls and waits for pending ones, for at most `callTimeoutMs`. */
  stop(): Promise<void> {
    return this.#lifetime.stop(async () => {
      if (this.#driver.over === null) await this.#calls.drained();
      await this.close();
    });
  }

  /**
   * Closes the node at once; pending calls reject with outcome `unknown`. The transport and the journal stay open.
   * Closing twice is harmless.
   */
  async close(): Promise<void> {
    this.#driver.close();
  }

  /** Closes the node, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#lifetime.dispose(this);
  }

  #call(command: WithoutId<RegisterCommand & { readonly type: CallType }>, options?: CallOptions): Promise<unknown> {
    this.#driver.requireOpen();
    if (this.#lifetime.isStopping) throw new ClosedError('the node');
    if (!isRegisterKey(command.key)) throw new InvalidOptionError('key', command.key, KEY_RULE);
    const begin = (call: OpenCall<unknown>): void => {
      const id = ++this.#lastCallId;
      this.#calls.add(id, { ...call, type: command.type });
      this.#driver.command({ ...command, id });
    };
    return openCall(this.#calls.deadline(), options, begin, this.#options.clock);
  }

  #deliver(output: RegisterOutput): void {
    if (output.type === 'admitted') return callListeners(() => this.emit('admitted'));
    const call = this.#calls.take(output.id);
    if (output.type === 'done') call?.resolve(deepCopy(output.value));
    else
      call?.reject(
        callError(call.type, output, this.#options.registers, this.#state.limits, () => this.#unreachableMembers()),
      );
  }

  #handleClosed(reason: Error): void {
    this.#calls.rejectAll(reason);
    this.#calls.close();
  }
}

type WithoutId<Command> = Command extends { readonly id: number } ? Omit<Command, 'id'> : never;

const PLAIN_DATA_RULE =
  'plain data: null, booleans, finite numbers, well-formed strings, bytes, arrays and plain objects';
const KEY_RULE = '1 to 256 well-formed characters, and not __proto__';

function checkOnce(once: Once | undefined): Once | null {
  if (once === undefined) return null;
  const { client, sequence } = once;
  if (!isNodeId(client))
    throw new InvalidOptionError('once.client', client, '1 to 128 printable ASCII characters without spaces');
  if (!Number.isSafeInteger(sequence) || sequence < 1) {
    throw new InvalidOptionError('once.sequence', sequence, 'a whole number from 1');
  }
  return { client, sequence };
}

/** Further methods inherited from `Emitter`. */
// eslint-disable-next-line @typescript-eslint/no-unused-vars -- must match the type parameter of the class
export interface RegisterNode<Changes extends ChangeFunctions = ChangeFunctions> extends NodeEmitter {}
