import type { Machine } from '../../../core/machine.ts';
import type { NodeId } from '../../../core/node-id.ts';
import type { SimulatedDisk } from './disk.ts';

/**
 * A protocol as a `Simulation` runs it.
 *
 * @typeParam Application - the rest of a node besides the protocol's machine, such as its state machine and its clients
 * @typeParam Checkpoint - the data that replaces older records on a node's disk
 */
export interface SimulatedProtocol<Message, Command, Output, Write, State, Application, Checkpoint> {
  /** Creates the machine and the application of a node from the contents of its disk. Called at each start. */
  start(
    id: NodeId,
    disk: SimulatedDisk<Write, Checkpoint>,
  ): { machine: Machine<Message, Command, Output, Write, State>; application: Application };
  /** Handles an output of the machine. The work may finish later. Send answers back with `host.command`. */
  deliver(host: SimulatedHost<Command, Write, State, Application, Checkpoint>, output: Output): void;
  /** Called with a node's writes before they reach the disk. */
  written?(host: SimulatedHost<Command, Write, State, Application, Checkpoint>, writes: readonly Write[]): void;
  /** Runs after each step of a node; throws an {@link InvariantViolation} when something is wrong. */
  check(host: SimulatedHost<Command, Write, State, Application, Checkpoint>): void;
}

/** A node in a `Simulation`, as protocols and tests see it. */
export interface SimulatedHost<Command, Write, State, Application, Checkpoint> {
  readonly id: NodeId;
  readonly up: boolean;
  /** Whether the node's disk is lost, so that the node will never start again. */
  readonly lost: boolean;
  /** The node's application. While the node is down, the one that it ran last. */
  readonly application: Application;
  readonly disk: SimulatedDisk<Write, Checkpoint>;
  /** The machine's live state. */
  state(): State;
  /** Gives the machine a command after `delayMs`. The command is lost if the node crashes first. */
  command(command: Command, delayMs?: number): void;
}

/** Thrown by a check when an invariant does not hold. */
export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
}
