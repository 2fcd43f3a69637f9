/** The startup message for a member process. */
export interface Start {
  readonly name: string;
  readonly address: string;
  /** All member names, in the order used by `View.opinions`. */
  readonly names: readonly string[];
  /** The addresses of the seed members, by name. */
  readonly seeds: Readonly<Record<string, string>>;
}

/** A command from the parent to a running member. */
export type Order =
  /** Block the event loop for `ms`. */
  | { readonly type: 'pause'; readonly ms: number }
  /** Drop all messages to and from these members. */
  | { readonly type: 'cutOff'; readonly names: readonly string[] };

/** One member's view of another: unknown, alive, suspect, failed or left. */
export type Opinion = '.' | 'a' | 's' | 'f' | 'l';

/** A member's report to the parent, with one `Opinion` letter per member. */
export interface View {
  readonly name: string;
  readonly opinions: string;
}
