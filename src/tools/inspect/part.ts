/**
 * Something that `inspect` shows, such as a member of a cluster or a limiter. Everything of this library that has a `status()` is one as it
 * is; give an object of your own `commands` and `events` too, if it has any.
 */
export interface Part {
  /**
   * What it is, for the page: it shows the kinds that it knows in their own way, and others as plain values.
   *
   * @defaultValue found by what the part can do; `'other'` where that says nothing
   */
  readonly kind?: string;
  /** Where it stands, as of now: plain data. Called for each look at the page, so it should cost little. */
  status(): unknown;
  /** Whether all is well with it: said at the top of the page. @defaultValue nothing is said there */
  readonly verdict?: () => Verdict | null;
  /** What operators can have it do, by name. @defaultValue those that the library has for a part of this kind */
  readonly commands?: Readonly<Record<string, PartCommand>>;
  /** Calls the listener for each event from now on. Returns a function that ends it. @defaultValue none */
  readonly events?: (listener: (event: PartEvent) => void) => () => void;
  /** What the probes ask besides. @defaultValue those that the library has for a part of this kind */
  readonly checks?: PartChecks;
}

/** Whether all is well, in one sentence. */
export interface Verdict {
  /** `down`: it does not do its work now. `warning`: it does, and something is wrong. */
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

/** What probes ask a {@link Part}. A check that throws has failed, and its message says why. */
export interface PartChecks {
  /** Throws when only a restart of this process helps. It must not ask other members: all would restart at once. */
  live?(): void;
  /** Throws when this process should get no traffic now. The signal aborts when the time for an answer is up. */
  ready?(signal: AbortSignal): void | Promise<void>;
}

/** Something that operators can have a {@link Part} do. */
export interface PartCommand {
  /** What will happen, in a sentence that the page shows before it asks: `Hands leadership to another member.` */
  readonly description: string;
  /** What it takes, by name. Checked before `run`: others are refused. @defaultValue nothing */
  readonly args?: Readonly<Record<string, PartArgument>>;
  /** Whether it can be given now: others are not shown. @defaultValue always */
  readonly isAvailable?: () => boolean;
  /**
   * Does it, and returns what is worth telling. A thrown `QuorateError` with outcome `unknown` is recorded as such: it may have happened.
   *
   * @param args - checked; those that are optional may be missing
   */
  run(args: CommandArguments, signal: AbortSignal): unknown;
}

/** The values that a {@link PartCommand} runs with, by name. */
export type CommandArguments = Readonly<Record<string, string | number | boolean | undefined>>;

/** What a {@link PartCommand} takes. */
export interface PartArgument {
  readonly type: 'text' | 'number' | 'boolean';
  /** What it is, in a few words. */
  readonly description: string;
  /** Whether it may be left out. @defaultValue `false` */
  readonly optional?: boolean;
  /** The values that are allowed, as of now. @defaultValue all of the type */
  readonly choices?: () => readonly string[];
  /**
   * For a `boolean` that skips a safety check: the code of the error with which that check refuses. The page offers it only after
   * that refusal.
   *
   * @defaultValue it is always offered
   */
  readonly overrides?: string;
  /** The smallest number. @defaultValue any */
  readonly min?: number;
  /** The largest number. @defaultValue any */
  readonly max?: number;
}
