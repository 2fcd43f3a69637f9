/**
 * Something that `inspect` shows, such as a cluster member or a limiter. Every object of this library that has
 * `status()` is already a part. Your own objects may also have `commands` and `events`.
 */
export interface Part {
  /**
   * The kind of part. The page has special views for the kinds that it knows, and shows others as plain values.
   *
   * @defaultValue detected from the part's methods, or else `'other'`
   */
  readonly kind?: string;
  /** Returns the current status as plain data. Called for each view of the page, so keep it cheap. */
  status(): unknown;
  /**
   * Returns the part's health, which is shown at the top of the page.
   *
   * @defaultValue none: the top of the page shows nothing for this part
   */
  readonly verdict?: () => Verdict | null;
  /**
   * The commands that operators can run, by name.
   *
   * The built-in commands:
   *
   * - A member (`openMember`, `openStore`, `RaftNode`, `ZabNode`): `snapshot`; on the leader `transfer`, `add-member`,
   *   `remove-member`. A backup also has `promote`, and a `MultiPaxosNode` has no `transfer`. The page offers to force
   *   a membership change only after it has failed with `no-live-majority`.
   * - `Membership`: `leave`.
   * - `balancedFetch`, `reverseProxy`, `tcpProxy`: `drain`, `resume`.
   * - `balancerPart(balancer)`: `set-weight`, `add-server`, `remove-server`.
   * - A transaction `Coordinator`: `retry`, `abort`, `settle`. A `CommitNode`: `settle`.
   * - `Jobs`: `pause`, `resume`, `retry`, `retry-all`, `remove`, `run-now`, `run-now-all`, `cancel`, `clear`,
   *   `unschedule`.
   * - `Streams`: `pause`, `resume`, `seek`, `retry`, `skip`, `replay-dead`. A stream consumer: `replay-dead`.
   *
   * @defaultValue the built-in commands for this kind of part
   */
  readonly commands?: Readonly<Record<string, PartCommand>>;
  /** Calls the listener for each event from now on. Returns a function that removes the listener. @defaultValue none */
  readonly events?: (listener: (event: PartEvent) => void) => () => void;
  /** Extra checks for the health probes. @defaultValue the built-in checks for this kind of part */
  readonly checks?: PartChecks;
  /** Whether `/status` omits the part, because this process does not run it. The page still shows it. @internal */
  readonly isUnlisted?: () => boolean;
}

/** A summary of health, in one sentence. */
export interface Verdict {
  /** `down`: the part is not working now. `warning`: it works, but something is wrong. */
  readonly level: 'well' | 'warning' | 'down';
  readonly verdict: string;
}

/** Something that happened to a {@link Part}. */
export interface PartEvent {
  /** What kind of event it is: a stable name in kebab case, such as `leader-changed`. */
  readonly name: string;
  /** A short, human-readable description of the event. */
  readonly message: string;
}

/** The checks that probes run on a {@link Part}. A check fails by throwing, and the error's message is the reason. */
export interface PartChecks {
  /**
   * Throws if only a restart of this process can help. The check must not depend on other members, or one failure would
   * restart all members at once.
   */
  live?(): void;
  /** Throws when this process should get no traffic now. `signal` aborts when the probe times out. */
  ready?(signal: AbortSignal): void | Promise<void>;
}

/** A command that operators can run on a {@link Part}. */
export interface PartCommand {
  /**
   * What will happen, in a sentence that the page shows before it asks for confirmation:
   * `Hands leadership to another member.`
   */
  readonly description: string;
  /**
   * The arguments, by name. They are validated before `run`, and unknown ones are rejected.
   *
   * @defaultValue no arguments
   */
  readonly args?: Readonly<Record<string, PartArgument>>;
  /** Whether the command can run now. Unavailable commands are hidden. @defaultValue always available */
  readonly isAvailable?: () => boolean;
  /**
   * Runs the command and returns a result for the operator. If it throws a `QuorateError` with outcome `unknown`, the
   * record says that the command may have taken effect.
   *
   * @param args - the validated arguments; optional ones may be missing
   */
  run(args: CommandArguments, signal: AbortSignal): unknown;
}

/** The values that a {@link PartCommand} runs with, by name. */
export type CommandArguments = Readonly<Record<string, string | number | boolean | undefined>>;

/** An argument of a {@link PartCommand}. */
export interface PartArgument {
  readonly type: 'text' | 'number' | 'boolean';
  /** What the argument means, in a few words. */
  readonly description: string;
  /** Whether the argument may be omitted. @defaultValue `false` */
  readonly optional?: boolean;
  /** Returns the values that are currently allowed. @defaultValue any value of the type */
  readonly choices?: () => readonly string[];
  /**
   * For a `boolean` that skips a safety check: the error code of that check. The page offers the argument only after
   * the command has failed with this code.
   *
   * @defaultValue none: the page always offers the argument
   */
  readonly overrides?: string;
  /** The smallest allowed value of a `number` argument. @defaultValue no limit */
  readonly min?: number;
  /** The largest allowed value of a `number` argument. @defaultValue no limit */
  readonly max?: number;
}
