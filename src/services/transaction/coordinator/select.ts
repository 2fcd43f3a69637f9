/** The public types of `step.select` and `step.closeInbox`. */

/**
 * An event that a saga has taken from its inbox. Checking `name` narrows the type of `value`.
 *
 * @typeParam Events - maps each event name to the type of its value
 */
export type SagaEvent<Events = Record<string, unknown>> = {
  [Name in keyof Events & string]: {
    readonly name: Name;
    readonly value: Events[Name];
    /** When the event was stored, in milliseconds since the transaction started. */
    readonly ageMs: number;
  };
}[keyof Events & string];

/** Options of `step.select`. If both time limits are given, the earlier one applies. */
export interface SagaSelectOptions<Events = Record<string, unknown>> {
  /** The names of the events to wait for, from 1 to 100. Events with other names stay in the inbox. */
  readonly events: readonly (keyof Events & string)[];
  /**
   * How long to wait, in milliseconds from the first time that the transaction reaches this call. With 0, the call only
   * takes an event that is already there.
   *
   * @defaultValue no limit
   */
  readonly timeoutMs?: number | undefined;
  /**
   * A deadline, in milliseconds since the transaction started. Unlike `timeoutMs`, it does not restart with each round
   * of a loop. Events stored before the deadline are taken, however late the saga reaches them; later ones are not.
   *
   * @defaultValue no limit
   */
  readonly untilAgeMs?: number | undefined;
}
