import { ClosedError, InvalidOptionError } from '../../../base/core/errors.js';
import { isNodeId, type NodeId } from '../../../base/core/node-id.js';
import { checkNumber, checkOptionKeys } from '../../../base/core/options.js';
import { reporter, type ReportOptions } from '../../../base/core/report.js';
import { systemSeed } from '../../../base/core/system.js';
import type { Channel } from '../../../base/core/transport.js';
import { ChannelDriver, type NodeStatus } from '../../../io/driver/channel-driver.js';
import { Emitter, type NodeEmitter } from '../../../io/driver/emitter.js';
import { checkFits, maxPayloadBytes } from '../../../io/driver/group.js';
import { setAddresses } from '../../../io/driver/member-addresses.js';
import { tell, tellFailure } from '../../../io/driver/node-events.js';
import { checkReporting, resolveNodeOptions, type NodeOptions } from '../../../io/driver/node-options.js';
import { RecordCheckpoints } from '../../../io/driver/record-checkpoints.js';
import { checkCallOptions, type CallOptions } from '../../../io/requests/call-options.js';
import { openCall, OpenCalls, type OpenCall } from '../../../io/requests/open-calls.js';
import type { Once, RegisterCommand, RegisterOutput } from './commands.js';
import { callError, type CallType } from './errors.js';
import { checkpointOf, encodeRecords, recoverRegisters } from './journal.js';
import { RegisterMachine } from './machine.js';
import type { RegisterMessage } from './messages.js';
import {
  MAX_MS,
  resolveRegisterOptions,
  type ChangeFunctions,
  type RegisterOptions,
  type ResolvedRegisterOptions,
} from './options.js';
import { isRegisterKey, parseRegisterMessage } from './parse.js';
import type { RegisterRecord, RegisterState } from './state.js';
import { copyOf, getOwn, sizeOf } from './value.js';

/** Options of a {@link RegisterNode}. */
export interface RegisterNodeOptions<Changes extends ChangeFunctions = ChangeFunctions>
  extends NodeOptions, ReportOptions, Omit<RegisterOptions, 'id' | 'members' | 'changes' | 'changeTimeoutMs'> {
  /**
   * All nodes that hold the registers, by id, with the addresses at which the others reach them (`null` when the transport
   * knows them already). The same on each, for good.
   */
  readonly members: Readonly<Record<NodeId, string | null>>;
  /** The functions by which registers are changed, by name. Each node needs only those that it is asked for. */
  readonly changes: Changes;
  /**
   * After how long a change or read is given up: with outcome `unknown` if it was proposed, else as failed.
   * @defaultValue 10000
   */
  readonly callTimeoutMs?: number;
  /**
   * The same.
   * @deprecated Use `callTimeoutMs`, as for other nodes.
   */
  readonly changeTimeoutMs?: number;
  /**
   * After how many bytes of records the journal is replaced by a checkpoint of all registers; or after as many as the last
   * checkpoint had, if that is more. So the journal takes at most about three times what the registers do, and this.
   * @defaultValue 16 MiB: a restart reads so much in a fraction of a second
   */
  readonly checkpointEveryBytes?: number;
}

const KEYS = `transport journal clock group onError log members changes callTimeoutMs changeTimeoutMs
  checkpointEveryBytes quorums repeatMs backoffMs backOffMs collectEveryMs maxRegisters maxValueBytes maxClients
  maxPendingChanges maxMessageBytes maxUnstoredBytes seed`;

/** {@link RegisterNodeOptions}, checked and complete. */
interface ResolvedRegisterNodeOptions extends Required<NodeOptions>, ReportOptions {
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
  checkOptionKeys('RegisterNode.open', options, KEYS);
  const node = resolveNodeOptions(options, 'registers');
  const { transport, members } = node;
  const { callTimeoutMs } = options;
  if (callTimeoutMs !== undefined) checkNumber('callTimeoutMs', callTimeoutMs, { min: 1, max: MAX_MS, integer: false });
  const registers = resolveRegisterOptions({
    ...options,
    ...(callTimeoutMs !== undefined && { changeTimeoutMs: callTimeoutMs }),
    id: transport.id,
    members: members.map(({ id }) => id).sort(),
    seed: options.seed ?? systemSeed(),
  });
  const channel = transport.channel(node.group);
  const most = maxPayloadBytes(channel) - APPLIED_BYTES * (registers.maxClients + members.length);
  checkFits('maxValueBytes', registers.maxValueBytes, most);
  checkFits('maxMessageBytes', registers.maxMessageBytes, most);
  setAddresses(transport, members);
  const checkpointEveryBytes = options.checkpointEveryBytes ?? 16 * 1024 * 1024;
  checkNumber('checkpointEveryBytes', checkpointEveryBytes, { min: 1 });
  return { ...node, ...checkReporting(options), registers, channel, checkpointEveryBytes };
}

/** What the last change of a client or a member takes in a message. */
const APPLIED_BYTES = 160;

type OpenRegisterCall = OpenCall<unknown> & { readonly type: CallType };

/** What a {@link RegisterNode} tells, with the arguments of its listeners. */
export interface RegisterNodeEvents {
  /** It takes part: once in the life of its journal. Calls that were made before begin now. */
  admitted: [];
  /** The journal failed: open the node again. Without a listener or `onError` the error is uncaught. */
  failed: [error: unknown];
}

/** Options of a change. */
export interface ChangeOptions extends CallOptions {
  /**
   * For a change that may be asked for again, on this node or another, after an unknown outcome: it is made once at most. The
   * value that a repetition resolves with is the present one. @defaultValue each call is a change of its own
   */
  readonly once?: Once;
}

/**
 * What follows the name of a change function in a call: its argument, if it takes one, and options.
 *
 * @typeParam Change - the function
 */
export type ChangeArguments<Change extends (...parameters: never) => unknown> =
  Parameters<Change> extends [unknown, unknown]
    ? [argument: Parameters<Change>[1], options?: ChangeOptions]
    : [argument?: Parameters<Change>[1], options?: ChangeOptions];

/** What registers hold that are changed by these functions. */
export type RegisterValue<Changes extends ChangeFunctions> = ReturnType<Changes[keyof Changes]> | null;

/** A {@link RegisterNode} as of now. */
export interface RegisterNodeStatus extends NodeStatus {
  /** The members that must tell it what they have before it does. */
  readonly waitingFor: readonly NodeId[];
  /** Registers that it holds, deleted ones included that are not forgotten yet. */
  readonly registers: number;
  /** Calls that are open here. */
  readonly pending: number;
}

/**
 * One node of a set of linearizable registers: runs a {@link RegisterMachine} on a transport, a journal and a clock. Every
 * node takes calls for every register, and a majority of the nodes suffices. Made by {@link RegisterNode.open}.
 *
 * For values that are changed each for itself: counters, leases, settings. Not for changes of several registers at once, nor
 * for one register that many nodes change at the same time: they get into each other's way, and a log with a leader is
 * faster (`quorate/raft`).
 */
export class RegisterNode<Changes extends ChangeFunctions = ChangeFunctions>
  extends Emitter<RegisterNodeEvents>
  implements AsyncDisposable
{
  readonly #options: ResolvedRegisterNodeOptions;
  readonly #state: RegisterState;
  readonly #driver: ChannelDriver<RegisterMessage, RegisterCommand, RegisterOutput, RegisterRecord, RegisterState>;
  /** The machine answers each in time. */
  readonly #calls: OpenCalls<number, OpenRegisterCall>;
  #lastCall = 0;
  #stopping = false;

  /**
   * Brings the state back from the journal, and takes part. A node whose journal is blank first has all others tell what they
   * have: it may have lost its own, and with it promises that count. So all nodes must be up once when they are new.
   *
   * @throws InvalidOptionError naming the option, the value and what is allowed
   * @throws DisjointQuorumsError when a quorum of phase 1 and one of phase 2 have no member in common
   * @throws QuorateError with code `malformed` when the journal holds what registers did not write
   */
  static async open<Changes extends ChangeFunctions>(
    options: RegisterNodeOptions<Changes>,
  ): Promise<RegisterNode<Changes>> {
    const resolved = resolveRegisterNodeOptions(options);
    const { journal, group, registers } = resolved;
    return new RegisterNode<Changes>(resolved, await recoverRegisters(journal, group, registers));
  }

  private constructor(options: ResolvedRegisterNodeOptions, state: RegisterState) {
    super();
    this.#options = options;
    this.#state = state;
    const { journal, group, registers, checkpointEveryBytes } = options;
    this.#calls = new OpenCalls(options.clock, 'the call', Infinity); // the machine answers each in time
    const checkpoints = new RecordCheckpoints({
      journal,
      group,
      everyBytes: checkpointEveryBytes,
      chunks: () => checkpointOf(state),
      report: reporter(options, 'a checkpoint of the registers failed'),
    });
    this.#driver = new ChannelDriver({
      ...options,
      machine: new RegisterMachine(registers, state),
      parse: parseRegisterMessage,
      store: (writes) => {
        const records = encodeRecords(group, writes);
        const stored = journal.append(records);
        checkpoints.appended(records);
        return stored;
      },
      deliver: (output) => this.#deliver(output),
      peerChanged: () => this.#tellLimits(),
      ended: (reason) => this.#ended(reason),
      failed: (error) => tellFailure(error, () => this.emit('failed', error), options.onError),
    });
    this.#tellLimits();
  }

  /** Members may take smaller messages than this node. What one takes is known while it is connected. */
  #tellLimits(): void {
    const { channel, registers } = this.#options;
    for (const member of registers.members) {
      if (channel.maxBytesTo?.(member) === undefined) continue;
      this.#driver.command({ type: 'limit', peer: member, maxBytes: maxPayloadBytes(channel, [member]) });
    }
  }

  /**
   * Changes a register by one of the functions in `changes`; one that is not there is made. Resolves with the value that the
   * function returned once it is chosen. One round trip and one write to disk where this node changed the register last, else
   * two.
   *
   * @throws ChangeRejectedError when the function threw, or returned what is no plain data
   * @throws TimeoutError with outcome `failed`, or `unknown` when the change may have been made, or may yet
   * @throws QuorateError with outcome `failed`: `too-large`, `overloaded`, `too-many-registers`, `closed`; with outcome
   * `unknown`: `superseded`, `closed`, `node-failed`
   */
  async change<Name extends string & keyof Changes>(
    key: string,
    name: Name,
    ...rest: ChangeArguments<Changes[Name]>
  ): Promise<ReturnType<Changes[Name]>> {
    const [argument = null, options] = rest as [unknown, ChangeOptions?];
    checkCallOptions('change', options, 'signal once');
    const { changes } = this.#options.registers;
    if (getOwn(changes, name) === undefined) {
      throw new InvalidOptionError('name', name, `one of those in changes: ${Object.keys(changes).join(', ')}`);
    }
    if (sizeOf(argument) === Infinity) throw new InvalidOptionError('argument', argument, PLAIN);
    const once = checkOnce(options?.once);
    const command = { type: 'change', key, name, argument: copyOf(argument), once } as const;
    return (await this.#call(command, options)) as ReturnType<Changes[Name]>;
  }

  /**
   * The value of a register, `null` where there is none. Linearizable: it is no older than the last change that was done before
   * the call. One round trip and no write, unless a change is under way.
   *
   * @throws TimeoutError when too few nodes answer
   * @throws QuorateError `overloaded`, `closed`, `node-failed`
   */
  async read(key: string, options?: CallOptions): Promise<RegisterValue<Changes>> {
    checkCallOptions('read', options);
    return (await this.#call({ type: 'read', key }, options)) as RegisterValue<Changes>;
  }

  /**
   * Deletes a register: it reads as `null` from now on, and all nodes forget it once each of them knows. What is remembered of
   * changes that were to be made `once` is forgotten with it.
   *
   * @throws TimeoutError with outcome `failed`, or `unknown` when it may have been deleted, or may yet be
   * @throws QuorateError as {@link RegisterNode.change}
   */
  async delete(key: string, options?: CallOptions): Promise<void> {
    checkCallOptions('delete', options);
    await this.#call({ type: 'delete', key }, options);
  }

  /** What can be seen of the node now. */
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

  /** Closes it in good order: takes no more calls, and lets those end that are open, which is within `callTimeoutMs`. */
  async stop(): Promise<void> {
    this.#stopping = true;
    if (this.#driver.over === null) await this.#calls.drained();
    await this.close();
  }

  /** Closes it at once; open calls reject with outcome `unknown`. Transport and journal stay open. Harmless twice. */
  async close(): Promise<void> {
    this.#driver.close();
  }

  /** Closes it: for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #call(command: Unnumbered<RegisterCommand & { readonly type: CallType }>, options?: CallOptions): Promise<unknown> {
    this.#driver.requireOpen();
    if (this.#stopping) throw new ClosedError('the node');
    if (!isRegisterKey(command.key)) throw new InvalidOptionError('key', command.key, KEY);
    const begin = (call: OpenCall<unknown>): void => {
      const id = ++this.#lastCall;
      this.#calls.add(id, { ...call, type: command.type });
      this.#driver.command({ ...command, id });
    };
    return openCall(this.#calls.deadline(), options, begin, this.#options.clock);
  }

  #deliver(output: RegisterOutput): void {
    if (output.type === 'admitted') return tell(() => this.emit('admitted'));
    const open = this.#calls.take(output.id);
    if (output.type === 'done') open?.resolve(copyOf(output.value));
    else open?.reject(callError(open.type, output, this.#options.registers, this.#state.limits));
  }

  #ended(reason: Error): void {
    this.#calls.rejectAll(reason);
    this.#calls.close();
  }
}

type Unnumbered<Command> = Command extends { readonly id: number } ? Omit<Command, 'id'> : never;

const PLAIN = 'plain data: null, booleans, finite numbers, well-formed strings, bytes, arrays and plain objects';
const KEY = '1 to 256 well-formed characters, and not __proto__';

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

/** What `Emitter` has besides. */
// eslint-disable-next-line @typescript-eslint/no-unused-vars -- as the class that it belongs to
export interface RegisterNode<Changes extends ChangeFunctions = ChangeFunctions> extends NodeEmitter {}
