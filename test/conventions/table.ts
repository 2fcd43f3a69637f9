import type { Clock, ReportOptions } from '../../src/entries/core.ts';

/** The per-test resources that a row uses for its setup. */
export interface RowFixture {
  /** Pass this to everything that accepts a clock. It runs in real time, except in the blocked event loop test. */
  readonly clock: Clock;
  /** Closes a handle after the test, and returns it. */
  readonly keep: <Handle extends { close(): unknown }>(handle: Handle) => Handle;
  /** Creates a folder that is removed after the test. */
  readonly folder: () => string;
}

/** A call that blocks until the test aborts or answers it. */
export interface BlockedCall {
  readonly call: (options: { signal?: AbortSignal; timeoutMs?: number }) => Promise<unknown>;
  /** Makes the call succeed within the next turn of the event loop. */
  readonly answer?: () => unknown;
}

/** Describes how to make a call block. */
export interface WaitCheck {
  readonly prepare: (fixture: RowFixture) => BlockedCall | Promise<BlockedCall>;
  /** The error code after `timeoutMs`. Omit it if the call has no such option. */
  readonly timesOut?: string;
  /** Why the call does not reject with `closed` when the handles that `prepare` has kept are closed. */
  readonly outlivesClose?: string;
}

/** A check, or a string that explains why the rule does not apply. */
type OrSkipReason<Test> = Test | string;

/** The convention checks for one export. */
export interface Row {
  /**
   * Calls the export with valid options plus `extra`. If the result has `close`, the shutdown rules are checked too.
   */
  readonly make?: OrSkipReason<(extra: object, fixture: RowFixture) => unknown>;
  /** The export's security options, which `make` must not set. */
  readonly protects?: readonly string[];
  /** The methods that accept a signal, by name. Use `call` for the exported function itself. */
  readonly waits?: Readonly<Record<string, OrSkipReason<WaitCheck>>>;
  /** Creates the export with these options, and triggers a background failure. */
  readonly fails?: OrSkipReason<(options: ReportOptions, fixture: RowFixture) => unknown>;
}

/** The exports of one subpath. An export shared by several subpaths is listed only once. */
export interface Table {
  /** The exports to which no rule applies, separated by white space. */
  readonly plain: string;
  readonly rows: Readonly<Record<string, Row>>;
}

/** Tables by subpath, such as `quorate/raft`. */
export type Tables = Readonly<Record<string, Table>>;

/** A call of `ready` on a client that will never have a server. */
export function blockedReady(
  open: (options: object, fixture: RowFixture) => { ready(options: object): Promise<void>; close(): Promise<void> },
): WaitCheck {
  return {
    timesOut: 'not-ready',
    prepare(fixture) {
      const client = fixture.keep(open({ clock: fixture.clock }, fixture));
      return { call: (options) => client.ready(options) };
    },
  };
}
