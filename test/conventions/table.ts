import type { Clock, ReportOptions } from '../../src/entries/core.js';

/** The per-test resources that a row uses for its setup. */
export interface Scene {
  /** Pass this to everything that accepts a clock. It runs in real time, except in the blocked event loop test. */
  readonly clock: Clock;
  /** Closes a handle after the test, and returns it. */
  readonly keep: <Handle extends { close(): unknown }>(handle: Handle) => Handle;
  /** Creates a folder that is removed after the test. */
  readonly folder: () => string;
}

/** A call that blocks until the test aborts or answers it. */
export interface Waiting {
  readonly call: (options: { signal?: AbortSignal; timeoutMs?: number }) => Promise<unknown>;
  /** Makes the call succeed within the next turn of the event loop. */
  readonly answer?: () => unknown;
}

/** Describes how to make a call block. */
export interface Wait {
  readonly prepare: (scene: Scene) => Waiting | Promise<Waiting>;
  /** The error code after `timeoutMs`. Omit it if the call has no such option. */
  readonly timesOut?: string;
}

/** A check, or a string that explains why the rule does not apply. */
type Unless<Test> = Test | string;

/** The convention checks for one export. */
export interface Row {
  /**
   * Calls the export with valid options plus `extra`. If the result has `close`, the shutdown rules are checked too.
   */
  readonly make?: Unless<(more: object, scene: Scene) => unknown>;
  /** The export's security options, which `make` must not set. */
  readonly protects?: readonly string[];
  /** The methods that accept a signal, by name. Use `call` for the exported function itself. */
  readonly waits?: Readonly<Record<string, Unless<Wait>>>;
  /** Creates the export with these options, and triggers a background failure. */
  readonly fails?: Unless<(options: ReportOptions, scene: Scene) => unknown>;
}

/** The exports of one subpath. An export shared by several subpaths is listed only once. */
export interface Table {
  /** The exports to which no rule applies, separated by white space. */
  readonly plain: string;
  readonly rows: Readonly<Record<string, Row>>;
}

/** Tables by subpath, such as `quorate/raft`. */
export type Tables = Readonly<Record<string, Table>>;
