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
  /** Returns the part's health, which is shown at the top of the page. @defaultValue nothing is shown there */
  readonly verdict?: () => Verdict | null;
  /** The commands that operators can run, by name. @defaultValue those that the library has for a part of this kind */
  readonly commands?: Readonly<Record<string, PartCommand>>;
  /** Calls the listener for each event from now on. Returns a function that removes the listener. @defaultValue none */
  readonly events?: (listener: (event: PartEvent) => void) => () => void;
  /** Extra checks for the probes. @defaultValue those that the library has for a part of this kind */
  readonly checks?: PartChecks;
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
  /** What happened, in a few words for people. */
  readonly message: string;
}

/** The checks that probes run on a {@link Part}. A check fails by throwing, and the error's message is the reason. */
export interface PartChecks {
  /**
   * Throws if only a restart of this process can help. It must not depend on other members, or all would restart at
   * once.
   */
  live?(): void;
  /** Throws when this process should get no traffic now. The signal aborts when the time for an answer is up. */
  ready?(signal: AbortSignal): void | Promise<void>;
}

/** A command that operators can run on a {@link Part}. */
export interface PartCommand {
  /**
   * What will happen, in a sentence that the page shows before it asks for confirmation:
   * `Hands leadership to another member.`
   */
  readonly description: string;
  /** The arguments, by name. They are validated before `run`, and unknown ones are rejected. @defaultValue nothing */
  readonly args?: Readonly<Record<string, PartArgument>>;
  /** Whether the command can run now. Unavailable commands are hidden. @defaultValue always */
  readonly isAvailable?: () => boolean;
  /**
   * Runs the command and returns a result for the operator. If it throws a `QuorateError` with outcome `unknown`, the
   * record says that the command may have taken effect.
   *
   * @param args - already validated; optional ones may be missing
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
  /** The values that are allowed, as of now. @defaultValue any value of the type */
  readonly choices?: () => readonly string[];
  /**
   * For a `boolean` that skips a safety check: the error code of that check. The page offers the argument only after
   * the command has failed with this code.
   *
   * @defaultValue it is always offered
   */
  readonly overrides?: string;
  /** The smallest number. @defaultValue any */
  readonly min?: number;
  /** The largest number. @defaultValue any */
  readonly max?: number;
}
