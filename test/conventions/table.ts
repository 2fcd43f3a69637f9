import type { Clock, ReportOptions } from '../../src/entries/core.js';

/** What a row sets things up with. */
export interface Scene {
  /** Give it to all that takes a clock. It runs in real time, except in the test of an answer that came in time. */
  readonly clock: Clock;
  /** Closes a handle after the test, and returns it. */
  readonly keep: <Handle extends { close(): unknown }>(handle: Handle) => Handle;
  /** A new folder, which is removed after the test. */
  readonly folder: () => string;
}

/** A call that waits until the test ends it. */
export interface Waiting {
  readonly call: (options: { signal?: AbortSignal; timeoutMs?: number }) => Promise<unknown>;
  /** Makes the call succeed within the next turn of the event loop. */
  readonly answer?: () => unknown;
}

/** How to make a call wait. */
export interface Wait {
  readonly prepare: (scene: Scene) => Waiting | Promise<Waiting>;
  /** The code of its error after `timeoutMs`; left out if it has no such option. */
  readonly timesOut?: string;
}

/** A text in place of a test says why the rule does not apply. */
type Unless<Test> = Test | string;

/** The rules that apply to one export, each with the way to try it. */
export interface Row {
  /** Calls it with valid options and those of `more`. If the result has `close`, the rules for stopping are tried on it. */
  readonly make?: Unless<(more: object, scene: Scene) => unknown>;
  /** Options that protect, and that `make` leaves out. */
  readonly protects?: readonly string[];
  /** Its calls that take a signal, by the name of the method; `call` for the function itself. */
  readonly waits?: Readonly<Record<string, Unless<Wait>>>;
  /** Makes it with these options, and lets something fail in the background. */
  readonly fails?: Unless<(options: ReportOptions, scene: Scene) => unknown>;
}

/** The exports of one subpath. An export of several subpaths stands in one table. */
export interface Table {
  /** The exports to which no rule applies, separated by white space. */
  readonly plain: string;
  readonly rows: Readonly<Record<string, Row>>;
}

/** By subpath, such as `quorate/raft`. */
export type Tables = Readonly<Record<string, Table>>;
